// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// Bytes as text, by RFC 4648: what `base64.encode` and `base64.decode` do.
package enum CELBase64 {
    private static let alphabet = Array("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/".utf8)

    package static func text(_ bytes: [UInt8]) -> String {
        var result: [UInt8] = []
        for start in stride(from: 0, to: bytes.count, by: 3) {
            let group = bytes[start..<min(start + 3, bytes.count)]
            let padded = Array(group) + [0, 0]
            let bits = UInt32(padded[0]) << 16 | UInt32(padded[1]) << 8 | UInt32(padded[2])
            for place in 0..<4 {
                let isPadding = place > group.count
                result.append(isPadding ? UInt8(ascii: "=") : self.alphabet[Int(bits >> (18 - 6 * place)) & 63])
            }
        }
        return String(decoding: result, as: UTF8.self)
    }

    /// `nil` for what is not exactly base64; the `=` at the end may be left out.
    package static func bytes(_ text: String) -> [UInt8]? {
        var digits = Array(text.utf8)
        if digits.count % 4 == 0 {
            let padding = digits.suffix(2).reversed().prefix { $0 == UInt8(ascii: "=") }.count
            digits.removeLast(padding)
        }
        guard digits.count % 4 != 1 else {
            return nil
        }
        var result: [UInt8] = []
        var bits: UInt32 = 0
        var count = 0
        for digit in digits {
            guard let value = self.alphabet.firstIndex(of: digit) else {
                return nil
            }
            bits = bits << 6 | UInt32(value)
            count += 6
            if count >= 8 {
                count -= 8
                result.append(UInt8(truncatingIfNeeded: bits >> UInt32(count)))
            }
        }
        return result
    }
}
