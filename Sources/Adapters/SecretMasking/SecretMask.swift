// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import Synchronization

/// Masks secrets in output, in all their ``SecretForms``.
///
/// It does not recognize a secret that a program encrypts, compresses, splits or reverses.
struct SecretMask: Sendable {
    static let placeholder = Array("<secret>".utf8)
    /// Shorter secrets and parts of secrets are not masked, because they would match everywhere.
    static let shortest = 4

    let exact: PatternAutomaton
    let loose: PatternAutomaton

    init(_ secrets: [String]) {
        let forms = SecretForms(Set(secrets.filter { $0.utf8.count >= Self.shortest }))
        self.exact = PatternAutomaton(forms.exact)
        self.loose = PatternAutomaton(forms.loose)
    }

    var isEmpty: Bool {
        self.exact.patterns.isEmpty
    }

    /// Masks the secrets in a text, and the parts of secrets on both sides of each `CommandReport.gap`.
    ///
    /// `isCut` means that the text may lack its end. `mayBeKilled` means that a writer may have stopped at any place.
    func mask(_ text: String, isCut: Bool = false, mayBeKilled: Bool = false) -> String {
        guard !self.isEmpty, text.utf8.count >= Self.shortest else {
            return text
        }
        var scanner = MaskScanner(self, masksBeginnings: mayBeKilled)
        var masked: [UInt8] = []
        let (bytes, gap) = (Array(text.utf8), Array(CommandReport.gap.utf8))
        var (start, position) = (0, 0)
        while position + gap.count <= bytes.count {
            guard bytes[position] == gap[0], bytes[position + 1] == gap[1], bytes[position...].starts(with: gap) else {
                position += 1
                continue
            }
            masked += scanner.pass(bytes[start..<position]) + scanner.passGap()
            position += gap.count
            start = position
        }
        masked += scanner.pass(bytes[start...]) + scanner.finish(isCut: isCut || mayBeKilled)
        return String(decoding: masked, as: UTF8.self)
    }
}

/// Masks secrets in the two streams of a running command, where a secret may span two chunks.
package final class StreamMask: Sendable {
    /// Returns the current mask, which grows if a parallel step makes a secret.
    private let mask: @Sendable () -> SecretMask
    private let scanners = Mutex<[Bool: (scanner: MaskScanner, patterns: Int)]>([:])

    init(_ mask: @escaping @Sendable () -> SecretMask) {
        self.mask = mask
    }

    convenience init(_ mask: SecretMask) {
        self.init { mask }
    }

    /// Returns the text that is safe to show now, which is empty if all of it must wait for the next chunk.
    ///
    /// `CommandReport.gap` arrives as a separate chunk where output was omitted.
    package func pass(_ text: String, isError: Bool) -> String {
        let mask = self.mask()
        guard !mask.isEmpty else {
            return text
        }
        return self.scanners.withLock { scanners in
            let patterns = mask.exact.patterns.count
            var (scanner, known) =
                scanners.removeValue(forKey: isError) ?? (MaskScanner(mask, masksBeginnings: true), patterns)
            var masked: [UInt8] = []
            if known != patterns {
                // A secret may span the change of scanners, so both treat it as a gap.
                masked = scanner.finish(isCut: true)
                scanner = MaskScanner(mask, masksBeginnings: true)
                _ = scanner.passGap()
            }
            masked += text == CommandReport.gap ? scanner.passGap() : scanner.pass(Array(text.utf8)[...])
            scanners[isError] = (scanner, patterns)
            return String(decoding: masked, as: UTF8.self)
        }
    }

    /// Returns the text that was waiting; with `isCut`, the start of a secret at its end is masked.
    package func finish(isError: Bool, isCut: Bool = false) -> String {
        var scanner = self.scanners.withLock { $0.removeValue(forKey: isError)?.scanner }
        return String(decoding: scanner?.finish(isCut: isCut) ?? [], as: UTF8.self)
    }
}
