// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunPlan

/// Evaluates `abort_if`, which ends a wait or a verification whose goal can no longer be reached.
extension RunContext {
    /// Returns the reason to stop probing, from the first result for which the condition is known to be true.
    func abortReason(_ condition: Expression?, on results: [CELValue]) -> String? {
        guard let condition,
            let result = results.first(where: { self.verdict(on: condition, with: ["result": $0]) == .holds })
        else {
            return nil
        }
        guard case .record(let record) = result, case .string(let problem)? = record["problem"], !problem.isEmpty else {
            return self.values(of: condition, with: ["result": result]) ?? "'abort_if' is true"
        }
        return (record["target"].flatMap(NodeValue.name).map { "\($0): " } ?? "") + problem
    }
}
