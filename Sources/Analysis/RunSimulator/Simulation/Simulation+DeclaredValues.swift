// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunCore
import RunPlan
import RunVocabulary
import RunbookSource

/// Supplies the declared outputs of steps and the inputs of approvers.
extension Simulation {
    /// Returns the program output that gives a step the scenario's `outputs`, or `nil` if the scenario has none for it.
    mutating func scriptedOutput(of state: (RunMachine) -> PlanState?) -> String? {
        guard !self.scenario.outputs.isEmpty, let state = self.machine.flatMap(state),
            let given = self.scenario.outputs.first(where: { $0.step.value == state.step.text })
        else {
            return nil
        }
        self.clusterState.markUsed(given.step.span)
        return state.outputs?.text(giving: given.values.texts)
    }

    /// A successful ssh, http or plugin probe; expressions see only the fields of their own kind.
    private static let emptySuccess: [String: Fact] = [
        "answered": .bool(true), "problem": .string(""), "latency": .span(Milliseconds(5)), "exit_status": .int(0),
        "stdout": .string(""), "stderr": .string(""), "status": .int(200), "body": .string(""),
        "healthy": .bool(true), "message": .string(""),
    ]

    /// Puts the scenario's `outputs` into the answers to a step's probe.
    mutating func addingScriptedOutput(to reports: [ProbeReport], answering request: RequestID) -> [ProbeReport] {
        guard let text = self.scriptedOutput(of: { $0.state(awaiting: request) }) else {
            return reports
        }
        return reports.map { report in
            var facts = report.facts
            if facts["problem"] == SimulatedCluster.unscripted {
                facts = Self.emptySuccess
            }
            for name in ["stdout", "body"] where facts[name] == .string("") {
                facts[name] = .string(text)
            }
            return ProbeReport(target: report.target, facts: facts)
        }
    }

    /// Returns a person's inputs: their own, else those of earlier approvers, else the defaults, else assumed ones.
    mutating func inputs(of person: Scenario.Person, at gate: Gate) -> [String: String] {
        guard !gate.inputs.isEmpty, person.answer == .grant else {
            return [:]
        }
        let agreed = self.machine?.openGates.first { $0.gate.step == gate.step }?.agreed.texts ?? [:]
        let own = person.inputs.texts
        var inputs: [String: String] = [:]
        for input in gate.inputs {
            inputs[input.name] =
                own[input.name] ?? agreed[input.name] ?? input.defaultText ?? self.assume(input, of: person, at: gate)
        }
        do throws(InputProblem) {
            _ = try gate.values(of: inputs)
        } catch {
            self.assumptions.append("the approval of \(person.name) does not count: \(error.message)")
        }
        return inputs
    }

    private mutating func assume(_ input: ApprovalInput, of person: Scenario.Person, at gate: Gate) -> String {
        let text =
            switch input.type.kind {
            case .choice: input.type.values.first ?? ""
            case .int, .number: "1"
            case .bool: "false"
            case .string, .list, .secret: "example"
            }
        let note =
            "the scenario does not give the input '\(input.name)' of '\(gate.step.stepName)', so the simulator used "
            + "'\(text)'. Add it under 'people': { \(person.name): { inputs: { \(input.name): … } } }"
        if !self.assumptions.contains(note) {
            self.assumptions.append(note)
        }
        return text
    }
}
