// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// Bytes as text of 64 characters (RFC 4648).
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

    /// Nothing for what is no base64 from its first character to its last.
    package static func bytes(_ text: some StringProtocol) -> [UInt8]? {
        var decoder = Base64Decoder()
        guard text.utf8.count.isMultiple(of: 4), decoder.add(Array(text.utf8)[...]) else { return nil }
        return decoder.bytes
    }
}

/// Turns base64 back into bytes, a line at a time.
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
