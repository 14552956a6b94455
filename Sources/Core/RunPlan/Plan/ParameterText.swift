// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVocabulary

/// Parses a parameter value from a default, a `--param` option or a label.
package enum ParameterText {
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
        }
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
        }
    }
}
