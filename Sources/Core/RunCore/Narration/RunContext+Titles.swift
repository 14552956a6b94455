// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary

/// Describes the steps that a summary names.
extension RunContext {
    /// Names steps without their iterations.
    func titles(of steps: [StepKey]) -> String {
        var seen: Set<String> = []
        let names = steps.map { key in
            let reversal = ["undo", "cleanup"].first { key.isIn("\($0)/") }
            return "\(reversal.map { "the \($0) of " } ?? "")'\(self.words(for: key) )'"
        }
        return Leftovers.limited(names.filter { seen.insert($0).inserted }).joined(separator: ", ")
    }

    /// Whether a step only evaluates conditions, as `ensure` does, so that its failure may be about any node.
    func isCheck(_ key: StepKey) -> Bool {
        let steps = self.plan.allStepPaths.filter { "/\(key.path)".hasSuffix("/" + $0.path) }
        guard let step = steps.max(by: { $0.path.count < $1.path.count }), case .choose = self.plan[step.id].action
        else {
            return false
        }
        return true
    }
}
