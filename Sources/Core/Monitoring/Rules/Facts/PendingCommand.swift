// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunPlan
import RunVocabulary

/// Everything that the rules know about a command that would change something.
struct PendingCommand {
    let ticket: NodeClaims.Ticket
    let run: Admission
    let evidence: Admission.Evidence
    let records: NodeClaims
    /// The entry that is being asked.
    let entry: Rules.Entry

    var act: Action { self.ticket.act }

    /// The targets that the run has changed with commands to which the entry applies.
    var changedTargets: Set<NodeName> {
        Set(self.run.changed.filter { $0.value.contains { self.entry.applies(to: self.run.applicant(for: $0)) } }.keys)
    }

    /// The nodes that count as down for the run although they may be serving.
    var heldNodes: Set<NodeName> {
        self.run.holdRules.absentNodes(under: self.records.holds(at: self.evidence.now), at: self.evidence.now)
    }

    /// Refuses a takedown with the first reason that one of its nodes gives; a preview without probes passes.
    func refusingTakedown(_ reason: (Node, Admission.Observations) -> String?) -> Rules.Answer {
        guard self.act.effectClass.takesDown, let seen = self.evidence.observations else {
            return .pass
        }
        return .refuse(if: self.ticket.nodes.compactMap { reason($0, seen) }.first)
    }
}
