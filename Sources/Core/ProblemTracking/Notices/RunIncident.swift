// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Escalations
import RunActions
package import RunCore
package import RunPlan
import RunVocabulary

/// A run as a part of its incident, which reads the incident's events from the run's effects.
package struct RunIncident: Sendable {
    package let binding: RunBinding
    package var remarks: RunRemarks

    /// `remarks` are those of the events that the run has already journaled.
    package init(_ binding: RunBinding, remarks: RunRemarks = RunRemarks()) {
        (self.binding, self.remarks) = (binding, remarks)
    }

    package var isManual: Bool { NoticeSource(of: self.binding) == .manual }

    var name: String { "Run \(self.binding.run) of '\(self.binding.plan.runbook)'" }

    /// The requester, the parameters and the overrides, for the messages that report its result.
    var request: String? { RequestSummary(of: self.binding).briefForResult }

    /// Whether only operators' own freezes and requests have paused the run, which has left a node in each role.
    package func isHarmlessChoice(_ pause: PauseReport) -> Bool {
        // Each cluster has its own roles, and its nodes without a role count as one.
        func roles(of node: Node) -> [[String?]] {
            node.roles.isEmpty ? [[node.cluster, nil]] : node.roles.map { [node.cluster, $0] }
        }
        let (nodes, out) = (self.binding.inventory.nodes, Set(pause.stopped))
        let kept = Set(nodes.filter { !out.contains($0.name) }.flatMap(roles))
        return pause.pauses.allSatisfy { $0.cause == .freeze || $0.cause == .request }
            && kept.isSuperset(of: nodes.flatMap(roles))
    }

    /// Takes one of the `effects` of an event, and returns what it means for the incident.
    package mutating func follow(_ effect: RunEffect, among effects: [RunEffect], of event: RunEvent) -> [IncidentEvent]
    {
        self.remarks.add(effect)
        switch effect {
        case .notify(let notice): return [notice.reportsEnding ? .reported(self, notice) : .authored(notice)]
        case .openGate(let gate): return [.asked(self, gate)]
        case .closeGate(let step): return [self.closing(of: step, among: effects, of: event)]
        case .note(.cleanupStopped(let step, let reason, let channels)):
            return [.cleanupFailed(self, step, reason: reason, channels: channels)]
        case .note(.slow(let step, let reason, let severity)): return [.slow(self, step, reason: reason, severity)]
        case .note(.paused(let report)) where report.concernsOperators:
            return [.paused(self, report, for: event.moment.elapsed(since: report.since))]
        case .finish(let outcome, _):
            if case .refused(let reason, _) = event {
                return [.refused(self, reason: reason), .ended(self, outcome)]
            }
            let isHarmful = self.remarks.isFailure(outcome) || outcome == .cancelled && self.remarks.hasLeftDrain
            return (isHarmful ? [.failed(self, outcome)] : []) + [.ended(self, outcome)]
        case .observe, .probe, .act, .inquire, .stop, .note: return []
        }
    }

    private func closing(of gate: StepKey, among effects: [RunEffect], of event: RunEvent) -> IncidentEvent {
        let isApproval = self.binding.plan.states.contains {
            $0.state.step == gate.stepName && $0.state.action.verb == "approve"
        }
        var ending = "the request was withdrawn"
        for case .note(.left(gate, let outcome, let reason)) in effects.reversed() {
            ending = reason ?? outcome.rawValue
        }
        let isAnswered =
            if case .voted(_, let vote, _) = event { ![.denied, .abort].contains(vote.decision) } else { false }
        return .gateClosed(self, gate, isApproval: isApproval, ending: ending, isAnswered: isAnswered)
    }
}

extension PauseReport {
    /// Whether it is a reminder, or the start of a pause that is neither routine nor requested.
    fileprivate var concernsOperators: Bool {
        switch self.occasion {
        case .began where self.pauses.last?.cause.isRoutine == true: !self.stopped.isEmpty
        case .began: ![.request, .restore, .step, .obsolete].contains(self.pauses.last?.cause)
        case .reminder: true
        case .repeated: false
        }
    }
}

extension RunBinding {
    /// The key of its incident: that of its trigger or of the run that it retries, or else its own id.
    package var incidentKey: String {
        self.incident ?? self.retry?.incident ?? self.run.text
    }
}
