// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunVocabulary

/// Output in which a secret was masked.
///
/// As a whole it is unknown, because it is not what was printed. Its values without a placeholder are known.
enum MaskedText {
    static let flaw = "had a secret, which was masked; read its other values with 'outputs', or keep it in a file"

    private static let placeholders = ["<secret>", "***"]
    private static let unknown = CELValue.unknown(CELUnknown("the value had a secret, which was masked"))

    /// Whether a part of a masked text may differ from what was printed.
    static func affects(_ part: String) -> Bool {
        self.placeholders.contains { part.utf8.contains($0.utf8) }
    }

    /// Returns a masked JSON document as expressions see it, or `nil` if the text is not JSON.
    static func document(_ text: String) -> CELValue? {
        (try? JSON(parsing: text)).map(self.value)
    }

    private static func value(of json: JSON) -> CELValue {
        switch json {
        case .string(let text) where self.affects(text): self.unknown
        case .array(let elements): .list(elements.map(self.value))
        case .object(let members) where members.contains(where: { self.affects($0.name) }): self.unknown
        case .object(let members): .map(CELMap(strings: members.map { ($0.name, self.value(of: $0.value)) }))
        default: CELValue(json)
        }
    }
}
