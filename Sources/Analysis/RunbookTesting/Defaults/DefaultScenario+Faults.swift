// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunSimulator
import RunVerifier
import RunVocabulary

/// Finds the default scenario's fault by simulating candidates.
///
/// The first fault that makes the runbook act is taken whatever the outcome, so the search cannot hide a broken repair.
extension DefaultScenario {
    /// No fault, and then the nodes that parameters name, one node, a majority and all nodes of each group.
    ///
    /// Last, one group is down while another is unreachable.
    private var candidates: [[Fault]] {
        let names = Set(self.parameters.values.map(\.text))
        let named = self.cluster.inventory.nodes.map(\.name).filter { names.contains($0.text) }
        let groups = self.cluster.groups
        let sets =
            [named] + groups.map { Array($0.prefix(1)) } + groups.map { Array($0.prefix($0.count / 2 + 1)) } + groups
        var faults: [[Fault]] = [[]]
        for kind in [Scenario.FaultKind.kill, .cut] {
            for nodes in sets where !nodes.isEmpty && !faults.contains([Fault(kind: kind, nodes: nodes)]) {
                faults.append([Fault(kind: kind, nodes: nodes)])
            }
        }
        for down in groups.prefix(2) {
            for cut in groups.prefix(2) where cut != down {
                faults.append([Fault(kind: .kill, nodes: down), Fault(kind: .cut, nodes: cut)])
            }
        }
        return faults
    }

    /// Returns the scenario with a fault that fires a trigger, or `nil` if there is none.
    func withTriggeringFault() -> DefaultScenario? {
        guard !self.plan.triggers.isEmpty, self.plan.autonomy != .observe else {
            return nil
        }
        var first: DefaultScenario?
        for faults in self.candidates {
            let scenario = self.with(faults, isTriggered: true, because: "so that the trigger fires")
            guard let result = scenario.trial(), !result.runs.isEmpty else {
                continue
            }
            if result.hasActed || result.outcome == .succeeded {
                return scenario
            }
            first = first ?? scenario
        }
        return first
    }

    /// Returns the scenario with another node for a parameter, if the run acts only on that one, as on a replica.
    func withSuitableNodes() -> DefaultScenario {
        let inventory = self.cluster.inventory
        let others = self.plan.parameters.flatMap { parameter -> [DefaultScenario] in
            guard case .node = parameter.kind, let first = self.chosen[parameter.name] else {
                return []
            }
            // A probe can tell apart nodes that have the same labels.
            let next = parameter.candidates(in: inventory).prefix(2)
            return Set(self.plan.kinds(of: parameter, in: inventory) + next).sorted().filter { $0.text != first.text }
                .map { node in
                    var scenario = self
                    scenario.chosen[parameter.name] = .string(node.text)
                    scenario.parameters[parameter.name] = .string(node.text)
                    return scenario
                }
        }
        return others.isEmpty ? self : ([self] + others).first { $0.trial()?.hasActed == true } ?? self
    }

    /// Returns the scenario of a manual start, with a fault only if the runbook does nothing without one.
    func withMotivatingFault() -> DefaultScenario {
        var fallback: (scenario: DefaultScenario, outcome: RunOutcome?)?
        for faults in self.candidates {
            let scenario = self.with(faults, isTriggered: false, because: "to make the runbook act")
            guard let result = scenario.trial(), !result.hasActed, !faults.isEmpty || result.outcome != .succeeded
            else {
                return scenario
            }
            if fallback == nil || fallback?.outcome == .notNeeded && [.failed, .succeeded].contains(result.outcome) {
                fallback = (scenario, result.outcome)
            }
        }
        var scenario = fallback?.scenario ?? self
        if scenario.faults.isEmpty, !self.cluster.inventory.nodes.isEmpty {
            scenario.faultChoice =
                "no node fails in this scenario; killing or disconnecting nodes does not make the runbook act"
        }
        return scenario
    }

    private func with(_ faults: [Fault], isTriggered: Bool, because purpose: String) -> DefaultScenario {
        var scenario = self
        (scenario.faults, scenario.isTriggered) = (faults, isTriggered)
        let events = faults.map { "\($0.kind == .kill ? "kills" : "disconnects") \($0.nodes.abbreviatedList)" }
        let event = events.isEmpty ? nil : "this scenario \(events.joined(separator: " and ")) \(purpose)"
        let hasTrigger = !self.plan.triggers.isEmpty || self.plan.alerts != nil
        let start = hasTrigger && !isTriggered ? "; the run is started manually, without its trigger" : ""
        scenario.faultChoice = (event ?? "no node fails in this scenario") + start
        return scenario
    }

    private func trial() -> SimulationResult? {
        self.read().scenario.flatMap { Simulation.run(self.plan, in: $0, seed: 1, given: self.given).result }
    }
}
