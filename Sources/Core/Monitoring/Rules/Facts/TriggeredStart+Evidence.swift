// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary
import WatchSettings

/// Applies a trigger's `objection`, and `watch.unattended_repairs`.
extension TriggeredStart {
    enum Evidence: Hashable, Sendable {
        case complete
        case objection(String)
    }

    /// Returns `nil` if the trigger has no `objection`.
    ///
    /// A node that fails again needs an operator, whichever runbook or service manager started it the last time.
    func evidence(for firing: WatchedRunbook.Firing) -> Evidence? {
        guard let objection = ServiceRepair(self)?.objection ?? self.runbook.objection(to: firing) else {
            return nil
        }
        guard objection.isEmpty else {
            return .objection(objection)
        }
        // The health monitors may not have seen the failure yet, so the trigger's symptoms name the nodes too.
        for node in firing.node.map({ [$0] }) ?? self.runbook.nodesInTrouble(for: firing) {
            let record = self.nodes[node]
            if let exit = record.stored.exits.ofPort.last(where: { $0 < record.failureStart(at: self.now) }),
                self.now < exit + self.settings.breakerWindow
            {
                return .objection("\(node) also failed \(self.now.elapsed(since: exit).rounded) ago")
            }
            if let run = self.failedRepair(since: record.stored.failingSince) {
                return .objection("\(node) was already failing when run \(run) did not succeed")
            }
        }
        return .complete
    }

    /// Returns a triggered run that has changed something and ended badly since a node began to fail.
    private func failedRepair(since failure: Instant?) -> RunID? {
        failure.flatMap { failure in
            self.runs.last { run in
                run.isForCondition && run.hasActed && run.outcome != .succeeded && run.outcome != .notNeeded
                    && run.ended.map { $0 > failure } == true
            }?.run
        }
    }

    /// The evidence on which it starts if no rule asks, and which the run checks again.
    var onEvidence: RunBinding.EvidenceStart? {
        if self.isTrusted {
            return .unattendedRepairs
        }
        return self.cause.evidence == .complete
            && (self.inventory.isAssessed || self.runbook.isServiceRepair)
            ? .automatic : nil
    }

    var objection: String? {
        if case .objection(let reason) = self.cause.evidence { reason } else { nil }
    }

    /// Whether it is the built-in start of a crashed service in a stateless role, and the site lets that run alone.
    var startsCrashedServiceAlone: Bool {
        self.cause.evidence == .complete && (self.isTrusted || self.runbook.plan.autonomy == .automatic)
            && ServiceRepair(self)?.isCrash == true
    }

    /// Whether the evidence is complete and the site lets the runbook start on it; an explicit choice of approvals takes precedence.
    var isTrusted: Bool {
        self.cause.evidence == .complete && self.settings.repairsUnattended
            && self.settings.chosenAutonomy(of: self.runbook.name, in: self.inventory.clusterName) != .approve
    }
}

extension Inventory {
    /// Whether a monitor assesses a Kafka cluster, and so gives the triggers their evidence.
    var isAssessed: Bool {
        self.nodes.contains { $0.symptomMonitors?.contains { $0.probe == .kafka(ask: [.assessment]) } == true }
    }
}
