// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary
import RunbookSource

/// Finds the entries of a scenario that do not fit the runbook's steps.
extension Simulation {
    func strayMishaps() -> [Diagnostic] {
        let states = self.plan.states.map { id, state in
            var named = state
            if self.plan[id.region].role == .cleanup {
                named.step = StepName(StepKey.cleanupPrefix + state.step.text)
            }
            return named
        }
        let names = states.filter { $0.action.acting != nil }.map(\.step.text)
        let commands = states.filter { if case .run = $0.action { true } else { false } }.map(\.step.text)
        let probes = states.filter { $0.action.sshProbe != nil }.map(\.step.text)
        let commandOverrides = self.scenario.commandOverrides.compactMap { commandOverride -> Diagnostic? in
            let known = commandOverride.exit == nil ? commands : commands + probes
            guard let step = commandOverride.step, !known.contains(step.value) else {
                return nil
            }
            return .overrideOfUnknownStep(step.value, self.plan.runbook, at: step.span, known: known)
        }
        let scripts = self.scenario.scripts.map(\.step).filter { !names.contains($0.value) }
        return commandOverrides + self.strayOutputs() + self.strayInputs() + self.strayResultSteps()
            + scripts.map { .scriptOfNoStep($0.value, self.plan.runbook, at: $0.span, known: names) }
    }

    private func strayOutputs() -> [Diagnostic] {
        let states = self.plan.states.map(\.state).filter { $0.outputs != nil }
        return self.scenario.outputs.flatMap { entry -> [Diagnostic] in
            let step = entry.step.value
            guard let outputs = states.first(where: { $0.step.text == step })?.outputs else {
                let help =
                    states.isEmpty
                    ? "declare them in the runbook"
                    : "these steps have outputs: \(states.map(\.step.text).joined(separator: ", "))"
                return [
                    .scenarioContradiction(
                        "the runbook has no step '\(step)' with outputs",
                        at: entry.step.span,
                        help: help
                    )
                ]
            }
            return entry.values.compactMap {
                $0.mismatch(with: outputs.map { ($0.name, $0.type) }, "output of '\(step)'")
            }
        }
    }

    /// Computed choices are checked when the person votes.
    private func strayInputs() -> [Diagnostic] {
        let inputs = self.plan.states.flatMap { entry -> [ApprovalInput] in
            entry.state.action.gate?.inputs ?? []
        }
        let types = inputs.map { ($0.name, $0.valuesFrom == nil ? $0.type : DeclaredType(.string)) }
        return self.scenario.people.flatMap(\.inputs).compactMap { $0.mismatch(with: types, "input") }
    }
}

extension Scenario.GivenValue {
    fileprivate func mismatch(with declared: [(name: String, type: DeclaredType)], _ what: String) -> Diagnostic? {
        let types = declared.filter { $0.name == self.name }.map(\.type)
        guard let first = types.first else {
            let known =
                declared.isEmpty
                ? "the runbook declares none" : "available: \(declared.map(\.name).joined(separator: ", "))"
            return .scenarioContradiction("'\(self.name)' is not an \(what)", at: self.span, help: known)
        }
        guard !types.contains(where: { $0.fact(self.text) != nil }) else {
            return nil
        }
        return .scenarioContradiction(
            "'\(self.text)' is not a value of '\(self.name)'",
            at: self.span,
            help: "write \(first.expectation)"
        )
    }
}
