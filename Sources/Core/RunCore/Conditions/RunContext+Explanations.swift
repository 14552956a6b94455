// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunPlan
import RunVocabulary

/// Explains the results of conditions.
extension RunContext {
    /// Describes the values that decide a condition, or returns `nil` if the run is terse.
    func values(of condition: Expression, with extra: NamedValues = [:], isRequired: Bool = false) -> String? {
        guard !self.isTerse else {
            return nil
        }
        let variables = self.variables(of: condition.cel, with: extra)
        return ConditionValues.text(
            of: condition.cel,
            variables,
            isRequired: isRequired,
            functions: self.pinned.functions
        )
    }

    /// Says why a condition that should be true is false.
    func explanation(ofFalse condition: Expression, with extra: NamedValues = [:]) -> String {
        guard !self.isTerse else {
            return "'\(condition.text)' is false"
        }
        return self.values(of: condition, with: extra, isRequired: true) ?? "the condition is false"
    }

    /// The same for a wait, whose condition may be about each result.
    func explanation(ofFalse until: Expression, on results: [CELValue]) -> String {
        var condition = until
        if until.cel.freeNames.contains("result"),
            let forAll = CELExpression.parse("results.all(result, \(until.text)\n)").0
        {
            condition = Expression(forAll, place: until.place)
        }
        return self.explanation(ofFalse: condition, with: ["results": .list(results)])
    }

    func explanation(ofUnknown condition: Expression, because reason: String) -> String {
        "\(self.undetermined("the condition")): \(reason)"
    }

    /// Says why a `require` refuses its step; `unknown` is the reason that it is unknown, if it is.
    func explanation(ofUnmet requirement: Expression, unknown: String?) -> String {
        unknown.map { "its requirement could not be determined: \($0)" }
            ?? "its requirement is not met: \(self.explanation(ofFalse: requirement))"
    }

    /// Returns an expression in quotes after a space, or nothing if it is more than a name.
    func mention(of expression: Expression) -> String {
        let isName = expression.text.allSatisfy { $0.isLetter || $0.isNumber || $0 == "_" }
        return isName ? " '\(expression.text)'" : ""
    }
}
