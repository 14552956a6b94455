// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
package import RunCore
import RunPlan
package import RunVocabulary
import RunbookSource

/// A step's probes of one target, which `probe_results` counts.
package struct ProbeSite: Hashable, Sendable {
    package let step: StepName
    package let target: NodeName?
    package let isObservation: Bool

    package init(step: StepName, target: NodeName?, isObservation: Bool) {
        self.step = step
        self.target = target
        self.isObservation = isObservation
    }
}

extension RunMachine {
    /// Returns the step to which a pending probe or observation counts.
    package func stepName(awaiting request: RequestID) -> StepName? {
        guard !self.checksObligations(with: request) else {
            return nil
        }
        return self.state(awaiting: request)?.step ?? self.runningSteps.last?.stepName
    }
}

/// Applies the scenario's `probe_results`.
extension Simulation {
    mutating func applyingProbeResults(to reports: [ProbeReport], of check: HealthCheck) -> [ProbeReport] {
        guard let step = check.resultStep else {
            return reports
        }
        var reports = reports
        for index in reports.indices {
            let target = reports[index].target
            let site = ProbeSite(step: step, target: target, isObservation: check.isObservation)
            let attempt = self.probeCounts[site, default: 0] + 1
            self.probeCounts[site] = attempt
            let given = self.scenario.probeResults.filter { entry in
                entry.step.value == step.text && entry.isObservation == check.isObservation && entry.attempt <= attempt
                    && (entry.nodes.isEmpty || entry.nodes.contains { $0 == target })
            }.max { $0.attempt < $1.attempt }
            self.clusterState.markUsed(given?.step.span)
            var facts = given?.facts
            if check.isObservation, let target {
                // Whether a step observes at all depends on timing, so a node keeps its last given facts.
                facts = facts ?? self.givenObservations[target]
                self.givenObservations[target] = facts
            }
            reports[index].facts = facts ?? reports[index].facts
        }
        return reports
    }

    /// Returns the earlier answer for a guard's repeated probe, unless the simulated cluster alone decides it.
    func repeatedReports(_ request: RequestID, _ order: ProbeRequest) -> [ProbeReport]? {
        guard let (step, reports) = self.machine?.repeatedProbe(in: request) else {
            return nil
        }
        switch order.question {
        case .tcp, .zookeeper, .kafka:
            return self.scenario.probeResults.contains { $0.step.value == step.text } ? reports : nil
        case .http, .ssh, .generic: return reports
        }
    }

    /// Returns the step whose `probe_results` apply to a request that has just been made.
    func resultStep(for request: RequestID) -> StepName? {
        self.scenario.probeResults.isEmpty ? nil : self.machine?.stepName(awaiting: request)
    }

    /// Reports the steps of `probe_results` and of people's `at_gates` that the runbook does not have.
    func strayResultSteps() -> [Diagnostic] {
        let steps = self.scenario.probeResults.map(\.step) + self.scenario.people.flatMap { $0.atGates.map(\.step) }
        guard !steps.isEmpty else {
            return []
        }
        let names = self.plan.states.map(\.state.step.text)
        return steps.filter { !names.contains($0.value) }.map { step in
            let help = DidYouMean.help(for: step.value, among: names) ?? "available: \(names.joined(separator: ", "))"
            return .scenarioContradiction("the runbook has no step '\(step.value)'", at: step.span, help: help)
        }
    }
}
