// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunPlan
import RunVocabulary

extension Plan {
    /// The steps with whose results a `verify` or a `wait` compares, to see that something such as a boot id has changed.
    var comparedSteps: Set<StepName> {
        var variables: [String: [Expression]] = [:]
        var pending: [Expression] = []
        for (_, state) in self.states {
            switch state.action {
            case .set(let values):
                for named in values {
                    variables[named.name, default: []].append(named.value)
                }
            case .wait(let action): pending.append(action.until)
            default: pending += state.action.acting?.verify.map { [$0.expect] } ?? []
            }
        }
        pending.removeAll { !$0.expectsChange }
        var steps: Set<StepName> = []
        while let expression = pending.popLast() {
            for path in expression.cel.referencedPaths.map(\.path) {
                if path.first == "steps", path.count > 1 {
                    steps.insert(StepName(path[1]))
                }
                pending += path.first.flatMap { variables.removeValue(forKey: $0) } ?? []
            }
        }
        return steps
    }
}
