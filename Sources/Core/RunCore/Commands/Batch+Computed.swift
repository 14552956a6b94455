// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunPlan
import RunVocabulary

/// The reason that a computed key of `batch` or `for_each` refuses its step.
struct ComputedKeyProblem: Error {
    /// The reason for the author, which quotes the expression.
    let reason: String
    /// The reason in a run.
    let plainReason: String

    fileprivate init(_ key: String, _ expression: Expression, _ value: CELValue, needed: String) {
        let found = value.uncertainty.map { "unknown: \($0)" } ?? "\(value.text.prefix(60)), but must be \(needed)"
        self.reason = "'\(key)' ('\(expression.text)') is \(found)"
        self.plainReason = "'\(key)' is \(found)"
    }

}

extension TargetCount {
    /// Converts the value of an expression, which is a number or a text such as `25%`.
    init(_ value: CELValue, of expression: Expression, key: String, least: Int) throws(ComputedKeyProblem) {
        guard value.uncertainty == nil, let count = TargetCount(text: value.text, least: least) else {
            let needed = "a number from \(least) to \(Self.limit) or a percentage"
            throw ComputedKeyProblem(key, expression, value, needed: needed)
        }
        self = count
    }
}

extension Batch {
    /// Replaces each expression with its value; one for which `value` returns `nil` stays.
    func resolved(by value: (Expression) -> CELValue?) throws(ComputedKeyProblem) -> Batch {
        var batch = self
        if let expression = self.computedSize, let size = value(expression) {
            batch.size = try TargetCount(size, of: expression, key: "size", least: 1)
            batch.computedSize = nil
        }
        if let expression = self.computedMaxFailures, let count = value(expression) {
            batch.maxFailures = try TargetCount(count, of: expression, key: "max_failures", least: 0)
            batch.computedMaxFailures = nil
        }
        if let expression = self.computedPause, let pause = value(expression) {
            guard case .duration(let length) = pause, length.nanoseconds >= 0 else {
                throw ComputedKeyProblem("pause", expression, pause, needed: "a duration of 0s or more")
            }
            (batch.pause, batch.computedPause) = (Milliseconds(nanoseconds: length.nanoseconds), nil)
        }
        return batch
    }
}

extension ForEachAction {
    /// Returns the number of concurrent iterations, or `nil` if `value` does not know it.
    func serial(by value: (Expression) -> CELValue?) throws(ComputedKeyProblem) -> TargetCount? {
        guard let expression = self.computedSerial else {
            return self.serial
        }
        guard let count = value(expression) else {
            return nil
        }
        return try TargetCount(count, of: expression, key: "serial", least: 1)
    }
}
