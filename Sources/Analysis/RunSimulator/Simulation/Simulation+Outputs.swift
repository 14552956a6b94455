// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunCore
import RunPlan
import RunVocabulary

/// Command output that the scenario gives, and output that the simulator has to assume.
extension Simulation {
    /// The step that runs this ssh probe, if `commands` may give its output.
    func probingStep(asking question: ProbeRequest.Question) -> StepName? {
        guard case .ssh(let words) = question, !self.scenario.commandOverrides.isEmpty else {
            return nil
        }
        let active = Set((self.machine?.runningSteps ?? []).map(\.stepName))
        let asked = Scenario.Answer.Question.ssh(Scenario.Answer.Question.named(words).compactMap { $0 })
        return self.plan.states.first { _, state in
            active.contains(state.step) && (state.action.sshProbe.map(asked.mayFit) ?? false)
        }?.state.step
    }

    /// Reports each assumed output that the step reads, once.
    mutating func reportAssumedOutputs(readBy key: StepKey) {
        guard !self.assumedFields.isEmpty else {
            return
        }
        if self.stepReads == nil {
            self.stepReads = StepReadsCache(of: self.plan)
        }
        for reads in self.stepReads?.reads(of: key.stepName) ?? [] {
            for source in reads.steps.sorted() {
                let fields = (self.assumedFields[source] ?? []).intersection(reads.words).sorted()
                guard !fields.isEmpty else {
                    continue
                }
                guard !self.scenario.assumesSuccess else {
                    self.assume(
                        "'\(source)' succeeds, with the \(fields.joined(separator: " and ")) that later steps need"
                    )
                    continue
                }
                let isRequest = !Set(fields).isDisjoint(with: ["status", "body", "json", "headers"])
                let place =
                    fields.contains("outputs")
                    ? "'outputs': { \(source): { … } }"
                    : isRequest ? "'answers'." : "'commands': { step: \(source), \(fields[0]): … }"
                let text =
                    "'\(key.stepName)' reads \(fields.joined(separator: " and ")) of '\(source)', which the scenario "
                    + "does not give, so the simulator used success and empty output. Add it under \(place)"
                if !self.assumptions.contains(text) {
                    self.assumptions.append(text)
                }
            }
        }
    }
}

extension PlanAction {
    /// The ssh probe of a `probe` or `wait` step.
    var sshProbe: ProbeSpecification? {
        let probe: ProbeSpecification? =
            switch self {
            case .probe(let action): action.probe
            case .wait(let action): action.probe
            default: nil
            }
        return if case .ssh = probe { probe } else { nil }
    }
}
