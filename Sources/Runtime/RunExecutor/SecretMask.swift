// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunCore
import RunVocabulary
import Synchronization

/// Takes secrets out of text that came back: as they are, and in the forms in which programs like to print them.
///
/// Base64, hexadecimal digits and percent-encoding are known; what a program encrypts, cuts up or turns round is not.
struct SecretMask: Sendable {
    static let placeholder = Array("<secret>".utf8)
    /// Shorter ones are not taken out: they would be found everywhere.
    static let shortest = 4

    /// Longest first, so that no secret is found inside another.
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

    /// The text without the secrets in it; beside a place where something was left out, half a secret is taken out, too.
    ///
    /// Of a text that is cut and has no mark of that, the end was left out.
    func maskCut(_ text: String, isCut: Bool = false) -> String {
        guard !self.isEmpty else {
            return text
        }
        guard let gap = Self.gap(in: Array(text.utf8)) else {
            let (masked, rest) = self.mask(Array(text.utf8))
            return String(decoding: masked + (isCut ? Self.withoutBeginning(rest) : rest), as: UTF8.self)
        }
        let bytes = Array(text.utf8)
        let head = self.mask(Array(bytes[..<gap.lowerBound]))
        let tail = self.mask(self.withoutEnd(Array(bytes[gap.upperBound...])))
        let masked = head.masked + Self.withoutBeginning(head.rest) + bytes[gap] + tail.masked + tail.rest
        return String(decoding: masked, as: UTF8.self)
    }

    /// What may be the beginning of a secret, before a place where something was left out.
    static func withoutBeginning(_ rest: [UInt8]) -> [UInt8] {
        rest.count < self.shortest ? rest : self.placeholder
    }

    /// The bytes behind a place where something was left out, without the end of a secret that they may begin with.
    func withoutEnd(_ bytes: [UInt8]) -> [UInt8] {
        guard let cut = self.endOfSecret(at: bytes), cut >= Self.shortest else {
            return bytes
        }
        return Self.placeholder + bytes[cut...]
    }

    /// The bytes without the secrets in them, and from their end what may be the beginning of one.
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

    /// How many bytes of the beginning are the end of a secret.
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
        for kept in self.keptSigns {
            for digits in [lower, upper] {
                encodings += ["%20", "+"].map { self.percentEncoded(bytes, keeping: kept, blank: $0, digits) }
            }
        }
        // Whatever comes before or after it, whole groups of three bytes look the same; the first may be cut off.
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

    /// What libraries leave as it is besides letters and digits: by RFC 3986, in forms, in Python's `quote`, in Go's paths, and in JavaScript.
    private static let keptSigns = [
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

/// Takes secrets out of output that comes in pieces: a secret may be cut by two of them.
final class StreamMask: Sendable {
    private struct Held {
        /// What may be the beginning of a secret.
        var rest: [UInt8] = []
        /// Whether something was left out right before what comes next.
        var isCut = false
    }

    private let mask: SecretMask
    private let held = Mutex<[Bool: Held]>([:])

    init(_ mask: SecretMask) {
        self.mask = mask
    }

    /// What may be shown now; empty when all of it must wait for what comes next.
    ///
    /// `CommandReport.gap` comes by itself where something was left out.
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

    /// What was held back and turned out to be no secret.
    func finish(isError: Bool) -> String {
        let held = self.held.withLock { $0.removeValue(forKey: isError) }
        return String(decoding: held?.rest ?? [], as: UTF8.self)
    }
}
