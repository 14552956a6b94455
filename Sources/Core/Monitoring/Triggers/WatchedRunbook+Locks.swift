// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunCore
import RunPlan
import RunVocabulary

extension WatchedRunbook {
    /// Returns the locks that a run would take, under their final names; the values from an alert may still be texts.
    func locks(given: [String: Fact], in inventory: Inventory) -> [PlanLock] {
        guard self.plan.hasComputedLocks else {
            return self.plan.locks
        }
        var values = self.parameters.merging(given) { $1 }
        for parameter in self.plan.parameters {
            if case .string(let text)? = values[parameter.name] {
                values[parameter.name] = ParameterText.fact(text, of: parameter.kind)
            }
        }
        return RunBinding(
            run: "triggered",
            plan: self.plan,
            parameters: values,
            inventory: inventory,
            requestedBy: "selfheal"
        ).locks
    }
}
