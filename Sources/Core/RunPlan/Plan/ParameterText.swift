// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVocabulary

/// Parses a parameter value from a default, a `--param` option or a label.
package enum ParameterText {
    /// The maximum number of elements of a list.
    package static let listLimit = 1_000

    /// Returns `nil` if the text is not a valid value of that kind.
    package static func fact(_ text: String, of kind: PlanParameter.Kind) -> Fact? {
        switch kind {
        case .string: .string(text)
        case .int: Int64(text).map { .int($0) }
        case .bool: text == "true" ? .bool(true) : text == "false" ? .bool(false) : nil
        case .duration: Milliseconds(text: text).map { .span($0) }
        case .choice(let values): values.contains(text) ? .string(text) : nil
        // A secret is given by reference, never by value.
        case .secret: nil
        case .node: text.isEmpty ? nil : .string(text)
        case .list, .nodes: self.elements(of: text).map { .strings($0) }
        }
    }

    /// Parses `a, b` or a JSON array of strings.
    package static func elements(of text: String) -> [String]? {
        let text = self.trimmed(text[...])
        var elements: [String] = []
        if text.hasPrefix("[") {
            guard let values = (try? JSON(parsing: text))?.arrayValue, values.allSatisfy({ $0.stringValue != nil })
            else {
                return nil
            }
            elements = values.compactMap(\.stringValue)
        } else if !text.isEmpty {
            elements = text.split(separator: ",", omittingEmptySubsequences: false).map(self.trimmed)
            guard !elements.contains("") else {
                return nil
            }
        }
        return elements.count <= self.listLimit ? elements : nil
    }

    /// Returns a text that is parsed as this value again.
    package static func text(of fact: Fact) -> String {
        guard case .strings(let elements) = fact, elements.isEmpty || self.elements(of: fact.text) != elements else {
            return fact.text
        }
        return JSON.array(elements.map(JSON.string)).text
    }

    private static func trimmed(_ text: Substring) -> String {
        String(text.drop(while: \.isWhitespace).reversed().drop(while: \.isWhitespace).reversed())
    }
}

extension PlanParameter.Kind {
    /// An example value for messages.
    package var example: String {
        switch self {
        case .string: "text"
        case .int: "a whole number"
        case .bool: "true or false"
        case .duration: "a duration such as 30s"
        case .choice(let values): "one of \(values.joined(separator: ", "))"
        case .secret: "a reference to a secret: ${VARIABLE}, ${file:PATH} or ${vault:PATH#KEY}"
        case .list: "a list of at most \(ParameterText.listLimit) texts, such as a,b or [\"a\", \"b\"]"
        case .node(let role): "the name of a node\(role.map { " with the role \($0)" } ?? "")"
        case .nodes(let role):
            "at most \(ParameterText.listLimit) names of nodes\(role.map { " with the role \($0)" } ?? ""), such as a,b"
        }
    }
}
