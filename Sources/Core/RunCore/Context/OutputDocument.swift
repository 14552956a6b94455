// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVocabulary

/// The text from which outputs are read: one JSON document, or `name=value` lines.
struct OutputDocument {
    private let text: String
    private let json: JSON?

    init(_ text: String) {
        self.text = text
        self.json = try? JSON(parsing: text)
    }

    var isJSON: Bool {
        self.json != nil
    }

    /// Returns the text at a key or a path, or `nil` if there is none.
    subscript(source: String) -> String? {
        self.json.map { Self.text(at: source, in: $0) } ?? Self.line(source, in: self.text).map(Self.unquoted)
    }

    /// Looks for the whole path as one key first, because keys may contain dots.
    private static func text(at path: String, in document: JSON) -> String? {
        let found =
            document[path]
            ?? path.split(separator: ".").reduce(Optional(document)) { json, key in
                json?[String(key)] ?? Int(key).flatMap { json?[$0] }
            }
        return found.flatMap { $0.isNull ? nil : $0.stringValue ?? $0.text }
    }

    /// Returns the value of the last line for a key, without surrounding blanks.
    private static func line(_ key: String, in text: String) -> String? {
        guard let line = text.split(whereSeparator: \.isNewline).last(where: { $0.hasPrefix("\(key)=") }) else {
            return nil
        }
        var value = line.dropFirst(key.count + 1).drop(while: \.isWhitespace)
        while value.last?.isWhitespace == true {
            value.removeLast()
        }
        return String(value)
    }

    /// Removes one pair of quotes that encloses a whole value, and a comment after them; escapes stay as they are.
    private static func unquoted(_ value: String) -> String {
        guard let quote = value.first, quote == "\"" || quote == "'" else {
            return value
        }
        let inside = value.dropFirst()
        var isEscaped = false
        let end = inside.firstIndex { character in
            defer { isEscaped = !isEscaped && character == "\\" && quote == "\"" }
            return character == quote && !isEscaped
        }
        guard let end, case let rest = inside[end...].dropFirst(),
            rest.isEmpty || rest.first?.isWhitespace == true && rest.drop(while: \.isWhitespace).first == "#"
        else {
            return value
        }
        return String(inside[..<end])
    }
}
