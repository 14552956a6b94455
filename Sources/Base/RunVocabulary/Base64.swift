// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// Base64 encoding and decoding (RFC 4648).
package enum Base64 {
    package static func text(_ bytes: [UInt8]) -> String {
        let alphabet = Array("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/".utf8)
        var result: [UInt8] = []
        for start in stride(from: 0, to: bytes.count, by: 3) {
            let group = bytes[start..<min(start + 3, bytes.count)]
            let bits = group.reduce(0) { $0 << 8 | UInt32($1) } << UInt32(8 * (3 - group.count))
            for place in 0..<4 {
                let isFilled = place <= group.count
                result.append(isFilled ? alphabet[Int(bits >> UInt32(18 - 6 * place)) & 63] : UInt8(ascii: "="))
            }
        }
        return String(decoding: result, as: UTF8.self)
    }

    /// Decodes text, or returns `nil` if it is not Base64; the padding may be left out.
    package static func bytes(_ text: some StringProtocol) -> [UInt8]? {
        let digits = Array(text.utf8)
        let padding = digits.reversed().prefix { $0 == UInt8(ascii: "=") }.count
        let hasValidLength = padding == 0 ? digits.count % 4 != 1 : padding <= 2 && digits.count.isMultiple(of: 4)
        var decoder = Base64Decoder()
        return hasValidLength && decoder.add(digits[...]) ? decoder.bytes : nil
    }

    /// Decodes at most `limit` bytes, and accepts only the one canonical text of those bytes.
    ///
    /// Keys are decoded this way, so that two different texts never mean the same key.
    package static func canonicalBytes(_ text: some StringProtocol, limit: Int) -> [UInt8]? {
        guard text.utf8.count / 4 * 3 <= limit + 2, let bytes = self.bytes(text), bytes.count <= limit else {
            return nil
        }
        return self.text(bytes).utf8.elementsEqual(text.utf8) ? bytes : nil
    }
}

/// Decodes Base64 one line at a time.
package struct Base64Decoder {
    package private(set) var bytes: [UInt8] = []
    private var bits: UInt32 = 0
    private var bitCount = 0
    private var isPadded = false

    package init() {}

    /// Returns false for anything outside the alphabet, and for more after the padding.
    package mutating func add(_ line: ArraySlice<UInt8>) -> Bool {
        for byte in line {
            if byte == UInt8(ascii: "=") {
                self.isPadded = true
                continue
            }
            guard !self.isPadded, let value = Self.value(of: byte) else { return false }
            self.bits = self.bits << 6 | value
            self.bitCount += 6
            if self.bitCount >= 8 {
                self.bitCount -= 8
                self.bytes.append(UInt8(truncatingIfNeeded: self.bits >> self.bitCount))
            }
        }
        return true
    }

    private static func value(of byte: UInt8) -> UInt32? {
        switch byte {
        case UInt8(ascii: "A")...UInt8(ascii: "Z"): UInt32(byte - UInt8(ascii: "A"))
        case UInt8(ascii: "a")...UInt8(ascii: "z"): UInt32(byte - UInt8(ascii: "a")) + 26
        case UInt8(ascii: "0")...UInt8(ascii: "9"): UInt32(byte - UInt8(ascii: "0")) + 52
        case UInt8(ascii: "+"): 62
        case UInt8(ascii: "/"): 63
        default: nil
        }
    }
}
