// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunCore
import RunPlan
import RunVocabulary

/// Names the key that a scenario lacks when a step fails for that reason.
extension Simulation {
    mutating func adviseOnPeople(at gate: Gate) {
        guard !self.scenario.people.contains(where: { $0.mayAnswer(gate) }) else {
            return
        }
        // The search for other assumptions must not avoid the gate.
        self.assumptionLog.recordChange()
        self.assumptionLog.recordFailure()
        let entry =
            switch gate.from.first {
            case .role(let role): "ada: { roles: [\(role)] }"
            case .person(let name): "\(name): {}"
            case nil: "ada: {}"
            }
        self.advise("no person in the scenario can answer '\(gate.step.stepName)'; add 'people: { \(entry) }'")
    }

    mutating func adviseOnMissingKey(behind reason: String) {
        guard ProblemPhrase.noServiceCommand.occurs(in: reason) else {
            return
        }
        for service in self.plan.serviceNames where reason.contains("'\(service)'") {
            self.advise(
                "the scenario has no service '\(service)'; add 'service: \(service)' to a node under 'cluster.nodes'"
            )
        }
    }

    private mutating func advise(_ text: String) {
        if !self.advice.contains(text) {
            self.advice.append(text)
        }
    }
}
