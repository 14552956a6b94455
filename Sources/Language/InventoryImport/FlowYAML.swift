// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// Writes values of a configuration on one line each.
enum FlowYAML {
    /// Keys with their values as YAML; a key without a value is left out.
    typealias Fields = [(key: String, value: String?)]

    static func entries(_ fields: Fields) -> [String] {
        fields.compactMap { field in field.value.map { "\(field.key): \($0)" } }
    }

    static func mapping(_ fields: Fields) -> String? {
        let entries = self.entries(fields)
        return entries.isEmpty ? nil : "{ \(entries.joined(separator: ", ")) }"
    }

    static func list(_ texts: [String]) -> String? {
        texts.isEmpty ? nil : "[\(texts.map(self.scalar).joined(separator: ", "))]"
    }

    /// Quotes text that YAML or the configuration would read as something else.
    static func scalar(_ text: String) -> String {
        let words = ["null", "true", "false", "yes", "no", "on", "off", "y", "n"]
        if text.first?.isLetter == true, text.isPlain(allowing: "._-/"), !words.contains(text.lowercased()) {
            return text
        }
        // The configuration finds references by their bytes, so a combining mark after the brace must not hide one.
        let bytes = Array(text.utf8).replacing(Array("${".utf8), with: Array("$${".utf8))
        return self.quoted(String(decoding: bytes, as: UTF8.self))
    }

    /// Quotes text in which `${…}` is a reference.
    static func quoted(_ text: String) -> String {
        let escaped = text.unicodeScalars.map { scalar -> String in
            switch scalar.value {
            case 0..<0x20, 0x7F...0x9F: (scalar.value < 0x10 ? "\\x0" : "\\x") + String(scalar.value, radix: 16)
            case 0x2028...0x202E, 0xFEFF, 0xFFFE, 0xFFFF: "\\u" + String(scalar.value, radix: 16)
            default: scalar == "\"" || scalar == "\\" ? "\\\(scalar)" : String(scalar)
            }
        }
        return "\"\(escaped.joined())\""
    }
}
