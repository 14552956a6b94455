// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVocabulary

/// The forms in which shells and common tools print secrets.
struct SecretForms {
    /// The minimum length of a form that is matched across blanks, and of a single line of a secret.
    private static let shortestPart = 7
    /// A text of this length is found even if it is wrapped.
    private static let shortestWrapped = 16

    /// The forms that must match byte for byte.
    private(set) var exact: Set<[UInt8]> = []
    /// The forms that match whatever line breaks, blanks and quoting they contain; they have passed a ``LayoutFilter``.
    private(set) var loose: Set<[UInt8]> = []

    init(_ secrets: some Sequence<String>) {
        for secret in secrets {
            let bytes = Array(secret.utf8)
            for text in Self.escapes(of: secret) {
                self.add(text: Array(text.utf8))
            }
            // A long secret is often printed line by line.
            for line in bytes.split(whereSeparator: "\r\n".utf8.contains) where line.count > Self.shortestPart {
                self.exact.insert(Array(line))
            }
            self.exact.formUnion(Self.percentEncodings(of: bytes))
            for digits in Self.hexadecimalDigits {
                self.loose.insert(Self.hexadecimal(bytes, digits))
            }
            for form in Self.base64(of: bytes) where form.count >= Self.shortestPart {
                self.loose.formUnion([form, form.map { Self.urlSafeDigits[$0] ?? $0 }])
            }
        }
    }

    private mutating func add(text: [UInt8]) {
        self.exact.insert(text)
        // Shells quote only texts with special characters. A short word could match across unrelated words.
        let bare = LayoutFilter.apply(to: text)
        let shortest =
            if !bare.allSatisfy(Self.isAlphanumeric) {
                SecretMask.shortest
            } else if bare.count < text.count {
                SecretMask.shortest + 1
            } else {
                Self.shortestWrapped
            }
        if bare.count >= shortest {
            self.loose.insert(bare)
        }
    }

    private static func isAlphanumeric(_ byte: UInt8) -> Bool {
        switch byte {
        case UInt8(ascii: "a")...UInt8(ascii: "z"), UInt8(ascii: "A")...UInt8(ascii: "Z"),
            UInt8(ascii: "0")...UInt8(ascii: "9"):
            true
        default: false
        }
    }

    // MARK: Escapes

    /// Returns the secret itself, and its forms in JSON, in HTML and in a shell's `$'…'`.
    private static func escapes(of secret: String) -> Set<String> {
        guard !secret.utf8.allSatisfy(self.isAlphanumeric) else {
            return [secret]
        }
        func escaping(_ text: String, _ escape: (Unicode.Scalar) -> String?) -> String {
            text.unicodeScalars.map { escape($0) ?? String($0) }.joined()
        }
        let json = String(JSON.string(secret).text.unicodeScalars.dropFirst().dropLast())
        var forms: Set = [secret, json, json.replacing("/", with: "\\/")]
        // The characters that Python, Go, Gson and .NET write as `\uXXXX`.
        for (special, escapesUnicode) in [("", true), ("<>&", false), ("<>&='", false), ("<>&'+`", true)] {
            for isUppercase in [false, true] {
                let form = escaping(json) { scalar in
                    guard special.unicodeScalars.contains(scalar) || escapesUnicode && !scalar.isASCII else {
                        return nil
                    }
                    let units = scalar.utf16.map { ("000" + String($0, radix: 16, uppercase: isUppercase)).suffix(4) }
                    return units.map { "\\u\($0)" }.joined()
                }
                forms.insert(form)
            }
        }
        for (double, single) in [
            ("\"", "'"), ("&quot;", "&#39;"), ("&quot;", "&#x27;"), ("&quot;", "&apos;"), ("&#34;", "&#39;"),
        ] {
            let entities: [Unicode.Scalar: String] = [
                "&": "&amp;", "<": "&lt;", ">": "&gt;", "\"": double, "'": single,
            ]
            forms.insert(escaping(secret) { entities[$0] })
        }
        forms.insert(
            escaping(secret) { $0.isASCII ? nil : String($0).utf8.map { "\\" + String($0, radix: 8) }.joined() }
        )
        return forms
    }

    // MARK: Encodings

    /// Returns the Base64 text of the secret alone, and the characters that depend only on it at each alignment.
    private static func base64(of bytes: [UInt8]) -> [[UInt8]] {
        let alone = [bytes, bytes + [UInt8(ascii: "\n")]].map { Array(Base64.text($0).utf8) }
        return alone
            + (0..<3).map { before in
                let text = Base64.text([UInt8](repeating: 0, count: before) + bytes).utf8
                return Array(text.prefix((before + bytes.count) * 8 / 6).dropFirst((before * 8 + 5) / 6))
            }
    }

    /// The digits that differ in the URL-safe alphabet of Base64.
    private static let urlSafeDigits: [UInt8: UInt8] = [
        UInt8(ascii: "+"): UInt8(ascii: "-"), UInt8(ascii: "/"): UInt8(ascii: "_"),
    ]

    private static let hexadecimalDigits = [Array("0123456789abcdef".utf8), Array("0123456789ABCDEF".utf8)]

    private static func hexadecimal(_ bytes: [UInt8], _ digits: [UInt8]) -> [UInt8] {
        bytes.flatMap { [digits[Int($0 >> 4)], digits[Int($0 & 15)]] }
    }

    /// The characters besides letters and digits that encoders leave unescaped: RFC 3986, HTML forms, Python's `quote`,
    /// Go's paths and JavaScript.
    private static let unescapedCharacters = [
        "", "-._~", "-._", "-._*", "-._~/", "-._~$&+:=@", "-._~!*'()", "-._~!*'();/?:@&=+$,#",
    ]

    private static func percentEncodings(of bytes: [UInt8]) -> [[UInt8]] {
        let special = Set(bytes.filter { !self.isAlphanumeric($0) })
        var forms: [[UInt8]] = []
        for kept in Set(self.unescapedCharacters.map { special.intersection($0.utf8) }) {
            for digits in self.hexadecimalDigits {
                for blank in special.contains(UInt8(ascii: " ")) ? ["%20", "+"] : ["%20"] {
                    let form = bytes.flatMap { byte -> [UInt8] in
                        if self.isAlphanumeric(byte) || kept.contains(byte) { return [byte] }
                        if byte == UInt8(ascii: " ") { return Array(blank.utf8) }
                        return [UInt8(ascii: "%")] + self.hexadecimal([byte], digits)
                    }
                    forms.append(form)
                }
            }
        }
        return forms
    }
}

/// Drops the bytes that wrapping, indenting and quoting add to a text.
///
/// These are blanks, line breaks, quotes, backslashes, and the letters of `\n`, `\r`, `\t` and `\x`.
struct LayoutFilter {
    private var followsBackslash = false

    mutating func keeps(_ byte: UInt8) -> Bool {
        let followsBackslash = self.followsBackslash
        self.followsBackslash = byte == 0x5C
        if byte <= 0x20 || byte == 0x22 || byte == 0x27 || byte == 0x5C {
            return false
        }
        return !followsBackslash || !"nrtx".utf8.contains(byte)
    }

    static func apply(to bytes: some Sequence<UInt8>) -> [UInt8] {
        var filter = LayoutFilter()
        return bytes.filter { filter.keeps($0) }
    }
}
