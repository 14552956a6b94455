// Selfheal
// SPDX-License-Identifier: Apache-2.0

extension String {
    /// The text with `***` for each value of `password=` and for the credentials in each URL.
    ///
    /// It hides the secrets of other programs, which Selfheal knows only by their form.
    package var maskingCredentials: String {
        var (masked, rest) = ([UInt8](), Array(self.utf8)[...])
        while let byte = rest.popFirst() {
            masked.append(byte)
            var secret: Range<Int>?
            if byte == UInt8(ascii: "="), masked.suffix(9).map({ $0 | 0x20 }).elementsEqual("password=".utf8) {
                secret = Self.password(atStartOf: rest)
            } else if byte == UInt8(ascii: "/"), masked.suffix(3).elementsEqual("://".utf8) {
                secret = Self.credentials(atStartOf: rest)
            }
            if let secret, !secret.isEmpty, !rest[secret].elementsEqual("<secret>".utf8) {
                masked += rest[..<secret.lowerBound]
                masked += "***".utf8
                rest = rest[secret.upperBound...]
            }
        }
        return String(decoding: masked, as: UTF8.self)
    }

    private static func password(atStartOf text: ArraySlice<UInt8>) -> Range<Int> {
        // Inside JSON, the quotes are escaped.
        let start = text.dropFirst(text.first == UInt8(ascii: "\\") ? 1 : 0)
        guard let quote = start.first, "\"'".utf8.contains(quote) else {
            return text.prefix { $0 > UInt8(ascii: " ") && $0 != UInt8(ascii: "\"") }.indices
        }
        let value = start.dropFirst().prefix { $0 != quote && $0 != UInt8(ascii: "\n") }
        return value.dropLast(value.last == UInt8(ascii: "\\") ? 1 : 0).indices
    }

    /// Returns the password, or else the user, which may be a token.
    private static func credentials(atStartOf text: ArraySlice<UInt8>) -> Range<Int>? {
        let authority = text.prefix { $0 > UInt8(ascii: " ") && !"/\"".utf8.contains($0) }
        return authority.lastIndex(of: UInt8(ascii: "@")).map { end in
            (authority[..<end].firstIndex(of: UInt8(ascii: ":")).map { $0 + 1 } ?? authority.startIndex)..<end
        }
    }
}
