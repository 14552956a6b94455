// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunVocabulary

extension PlanParameter {
    private static let test = CELExpression.parse("text.matches(pattern)").0

    /// Returns whether a whole text matches a pattern, or `nil` if the pattern is not valid.
    package static func matches(_ text: String, _ pattern: String) -> Bool? {
        func matches(_ pattern: String) -> Bool? {
            let result = try? self.test?.evaluate(CELActivation(["text": .string(text), "pattern": .string(pattern)]))
            return if case .bool(let isMatch)? = result { isMatch } else { nil }
        }
        // Alone, a pattern such as `a)|(b` is not valid, and so cannot break out of the anchors.
        return matches(pattern).flatMap { _ in matches("^(?:\(pattern))$") }
    }

    /// Returns the reason that a value is an empty required text or does not match the pattern, or `nil`.
    package func textProblem(with value: Fact) -> String? {
        guard self.kind != .string || self.defaultValue != nil || value != .string("") else {
            return "the parameter '\(self.name)' is required, and must not be empty"
        }
        guard let pattern = self.pattern else {
            return nil
        }
        let texts = if case .strings(let all) = value { all } else { [value.text] }
        return texts.first { Self.matches($0, pattern) != true }.map {
            "'\(String($0.prefix(100)).printable)' is not a valid value for '\(self.name)'; it must match \(pattern)"
        }
    }
}
