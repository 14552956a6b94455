// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunCore
import RunVocabulary
import Synchronization

/// Masks secrets in output, both verbatim and in common encodings.
///
/// It recognizes Base64, hexadecimal and percent-encoding, but not secrets that a program encrypts, splits or reverses.
struct SecretMask: Sendable {
    static let placeholder = Array("<secret>".utf8)
    /// Shorter secrets are not masked, because they would match everywhere.
    static let shortest = 4

    /// The patterns, longest first, so that a short secret does not match inside a longer one.
    private let needles: [[UInt8]]
    private let firstBytes: Set<UInt8>

    init(_ secrets: [String]) {
        var needles: Set<[UInt8]> = []
        for secret in secrets where secret.utf8.count >= Self.shortest {
            let bytes = Array(secret.utf8)
            needles.insert(bytes)
            // A long secret is often printed line by line.
            for line in bytes.split(separator: UInt8(ascii: "\n")) where line.count >= 2 * Self.shortest {
                needles.insert(Array(line))
            }
            needles.formUnion(Self.encodings(of: bytes))
        }
        self.needles = needles.sorted { $0.count > $1.count }
        self.firstBytes = Set(needles.compactMap(\.first))
    }

    var isEmpty: Bool {
        self.needles.isEmpty
    }

    func mask(_ text: String) -> String {
        guard !self.isEmpty else {
            return text
        }
        let (masked, rest) = self.mask(Array(text.utf8))
        return String(decoding: masked + rest, as: UTF8.self)
    }

    /// Masks the secrets in a text, including partial secrets next to a truncation marker.
    ///
    /// If `isCut` is set and there is no marker, the end of the text was truncated. With `isInterrupted`, the end may be
    /// missing whether or not there is a marker.
    func maskCut(_ text: String, isCut: Bool = false, isInterrupted: Bool = false) -> String {
        guard !self.isEmpty else {
            return text
        }
        guard let gap = Self.gap(in: Array(text.utf8)) else {
            let (masked, rest) = self.mask(Array(text.utf8))
            let end = isCut || isInterrupted ? Self.withoutBeginning(rest) : rest
            return String(decoding: masked + end, as: UTF8.self)
        }
        let bytes = Array(text.utf8)
        let head = self.mask(Array(bytes[..<gap.lowerBound]))
        let tail = self.mask(self.withoutEnd(Array(bytes[gap.upperBound...])))
        let end = isInterrupted ? Self.withoutBeginning(tail.rest) : tail.rest
        let masked = head.masked + Self.withoutBeginning(head.rest) + bytes[gap] + tail.masked + end
        return String(decoding: masked, as: UTF8.self)
    }

    /// Masks the possible start of a secret before a truncation.
    static func withoutBeginning(_ rest: [UInt8]) -> [UInt8] {
        rest.count < self.shortest ? rest : self.placeholder
    }

    /// Masks the possible end of a secret after a truncation.
    func withoutEnd(_ bytes: [UInt8]) -> [UInt8] {
        guard let cut = self.endOfSecret(at: bytes), cut >= Self.shortest else {
            return bytes
        }
        return Self.placeholder + bytes[cut...]
    }

    /// Returns the masked bytes, and the trailing bytes that may be the start of a secret.
    func mask(_ bytes: [UInt8]) -> (masked: [UInt8], rest: [UInt8]) {
        var masked: [UInt8] = []
        masked.reserveCapacity(bytes.count)
        var position = 0
        while position < bytes.count {
            guard self.firstBytes.contains(bytes[position]) else {
                masked.append(bytes[position])
                position += 1
                continue
            }
            let left = bytes[position...]
            if let needle = self.needles.first(where: { left.starts(with: $0) }) {
                masked += Self.placeholder
                position += needle.count
            } else if self.needles.contains(where: { $0.count > left.count && $0.starts(with: left) }) {
                return (masked, Array(left))
            } else {
                masked.append(bytes[position])
                position += 1
            }
        }
        return (masked, [])
    }

    /// Returns the number of leading bytes that match the end of a secret.
    private func endOfSecret(at bytes: [UInt8]) -> Int? {
        var longest: Int?
        for needle in self.needles {
            for start in needle.indices.dropFirst() where bytes.starts(with: needle[start...]) {
                longest = max(longest ?? 0, needle.count - start)
                break
            }
        }
        return longest
    }

    private static func gap(in bytes: [UInt8]) -> Range<Int>? {
        let gap = Array(CommandReport.gap.utf8)
        guard bytes.count >= gap.count else {
            return nil
        }
        for start in 0...(bytes.count - gap.count) where bytes[start...].starts(with: gap) {
            return start..<(start + gap.count)
        }
        return nil
    }

    // MARK: Encodings

    private static func encodings(of bytes: [UInt8]) -> [[UInt8]] {
        let lower = Array("0123456789abcdef".utf8)
        let upper = Array("0123456789ABCDEF".utf8)
        var encodings = [self.hexadecimal(bytes, lower), self.hexadecimal(bytes, upper)]
        for kept in self.unescapedCharacters {
            for digits in [lower, upper] {
                encodings += ["%20", "+"].map { self.percentEncoded(bytes, keeping: kept, blank: $0, digits) }
            }
        }
        // Whole three-byte groups encode the same in any context, so cover all three alignments.
        for skipped in 0..<3 {
            let whole = bytes.dropFirst(skipped)
            let groups = Array(whole.prefix(whole.count / 3 * 3))
            guard groups.count >= 6 else {
                continue
            }
            let standard = Array(Base64.text(groups).utf8)
            encodings.append(standard)
            encodings.append(standard.map { Self.urlSafeDigits[$0] ?? $0 })
        }
        return encodings
    }

    /// The digits that differ in the URL-safe alphabet of Base64.
    private static let urlSafeDigits: [UInt8: UInt8] = [
        UInt8(ascii: "+"): UInt8(ascii: "-"), UInt8(ascii: "/"): UInt8(ascii: "_"),
    ]

    private static func hexadecimal(_ bytes: [UInt8], _ digits: [UInt8]) -> [UInt8] {
        bytes.flatMap { [digits[Int($0 >> 4)], digits[Int($0 & 15)]] }
    }

    /// The characters besides letters and digits that encoders leave unescaped: RFC 3986, HTML forms, Python's `quote`,
    /// Go's paths and JavaScript.
    private static let unescapedCharacters = [
        "", "-._~", "-._", "-._*", "-._~/", "-._~$&+:=@", "-._~!*'()", "-._~!*'();/?:@&=+$,#",
    ]

    private static func percentEncoded(
        _ bytes: [UInt8],
        keeping kept: String,
        blank: String,
        _ digits: [UInt8]
    ) -> [UInt8] {
        bytes.flatMap { byte -> [UInt8] in
            switch byte {
            case UInt8(ascii: "a")...UInt8(ascii: "z"), UInt8(ascii: "A")...UInt8(ascii: "Z"),
                UInt8(ascii: "0")...UInt8(ascii: "9"):
                [byte]
            case UInt8(ascii: " "): Array(blank.utf8)
            default: kept.utf8.contains(byte) ? [byte] : [UInt8(ascii: "%")] + self.hexadecimal([byte], digits)
            }
        }
    }
}

/// Masks secrets in streamed output, where a secret may span two chunks.
final class StreamMask: Sendable {
    private struct Held {
        /// The trailing bytes that may be the start of a secret.
        var rest: [UInt8] = []
        /// Whether output was omitted right before the next chunk.
        var isCut = false
    }

    private let mask: SecretMask
    private let held = Mutex<[Bool: Held]>([:])

    init(_ mask: SecretMask) {
        self.mask = mask
    }

    /// Returns the text that is safe to show now, which is empty if all of it must wait for the next chunk.
    ///
    /// `CommandReport.gap` arrives as a separate chunk where output was omitted.
    func pass(_ text: String, isError: Bool) -> String {
        guard !self.mask.isEmpty else {
            return text
        }
        guard text != CommandReport.gap else {
            let before = self.held.withLock { $0.updateValue(Held(isCut: true), forKey: isError) }
            return String(decoding: SecretMask.withoutBeginning(before?.rest ?? []), as: UTF8.self) + text
        }
        return self.held.withLock { held in
            let before = held[isError] ?? Held()
            let bytes = before.rest + Array(text.utf8)
            let (masked, rest) = self.mask.mask(before.isCut ? self.mask.withoutEnd(bytes) : bytes)
            held[isError] = Held(rest: rest)
            return String(decoding: masked, as: UTF8.self)
        }
    }

    /// Drops the text that may be the start of a secret, because the rest will never arrive.
    func discardBufferedText() {
        self.held.withLock { $0.removeAll() }
    }

    /// Returns the buffered text that turned out not to be a secret.
    ///
    /// If the command was interrupted, the text may still be the start of one, and is masked.
    func finish(isError: Bool, isInterrupted: Bool = false) -> String {
        let rest = self.held.withLock { $0.removeValue(forKey: isError) }?.rest ?? []
        return String(decoding: isInterrupted ? SecretMask.withoutBeginning(rest) : rest, as: UTF8.self)
    }
}
