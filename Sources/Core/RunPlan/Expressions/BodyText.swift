// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVocabulary

/// Follows the body of a request from its start, so that a value inside a JSON string stays inside it.
///
/// A body is JSON if it begins with `{` or `[`, unless its `Content-Type` names another format.
package struct BodyText {
    private enum Place {
        case start, outsideString, inString, afterBackslash, notJSON
    }

    private var place: Place

    package init(headers: [(name: String, value: String)]) {
        let type = headers.first { $0.name.lowercased() == "content-type" }?.value.lowercased()
        self.place = type.map { $0.containsBytes(of: "json") } ?? true ? .start : .notJSON
    }

    /// Moves past text that is sent as it is.
    package mutating func pass(_ text: String) {
        for byte in text.utf8 where self.place != .notJSON {
            switch (self.place, Unicode.Scalar(byte)) {
            case (.start, "{"), (.start, "["), (.inString, "\""): self.place = .outsideString
            case (.start, let other): self.place = other.properties.isWhitespace ? .start : .notJSON
            case (.outsideString, "\""), (.afterBackslash, _): self.place = .inString
            case (.inString, "\\"): self.place = .afterBackslash
            default: break
            }
        }
    }

    /// Returns the text to send for a value, and moves past it.
    package mutating func inserting(_ value: String) -> String {
        let isEscaped = self.place == .inString || self.place == .afterBackslash
        let text = isEscaped ? String(JSON.string(value).text.unicodeScalars.dropFirst().dropLast()) : value
        self.pass(text)
        return text
    }
}
