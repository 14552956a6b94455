// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ProblemTracking
import RunCore
package import RunPlan
package import RunVocabulary
import WatchSettings

/// The triggers of one watched runbook, and their current state.
package struct TriggerStatus: Hashable, Sendable {
    package let runbook: String
    package let title: String
    package let autonomy: String
    /// Whether it starts without an approval if its evidence is complete, and asks otherwise.
    package let startsOnEvidence: Bool
    package let triggers: [TriggerWords]
    /// The latest decision, or `nil` before the first probe results.
    package let decision: Decision?
    package let isSilenced: Bool
    /// Whether that decision was about a start whose cause is over, or was a manual run.
    package let isPast: Bool
    package let nextTime: Instant?
    /// The holds, and whatever else affects the next start.
    package let outlook: String?
    /// The unfinished runs.
    package let runs: [RunID]
    /// The parameters for which this daemon's own probes show a condition true now.
    package var trueInstances: Set<[String: Fact]> = []
}

extension MonitorMachine {
    /// The state of each watched runbook, critical ones first.
    package var triggerStatuses: [TriggerStatus] {
        let attempted = Set(self.problems.attempting.compactMap(\.key.runbook))
        return self.runbooks.map { runbook in
            let needsApproval = runbook.plan.autonomy == .automatic && runbook.objection != nil
            let chosen = self.settings.chosenAutonomy(of: runbook.name, in: self.inventory.clusterName)
            let isTrusted = self.settings.repairsUnattended && chosen != .approve && runbook.plan.autonomy == .approve
            return TriggerStatus(
                runbook: runbook.name,
                title: runbook.plan.title,
                autonomy: needsApproval ? Autonomy.approve.rawValue : runbook.plan.autonomy.rawValue,
                startsOnEvidence: (isTrusted || runbook.plan.autonomy == .automatic) && !needsApproval
                    && (runbook.isServiceRepair || runbook.plan.triggers.contains { $0.objection != nil }),
                triggers: runbook.plan.triggerWords,
                decision: self.decision(on: runbook.name),
                isSilenced: self.silence(of: runbook.name) != nil,
                isPast: self.decisions[runbook.name].map { !$0.kind.isIdle && $0.kind != .held } == true
                    && runbook.holding.isEmpty && !attempted.contains(runbook.name),
                nextTime: self.timetable.next(of: runbook.name),
                outlook: self.outlook(of: runbook.name, namesNextTime: false),
                runs: self.unended(of: runbook.name).map(\.run),
                trueInstances: Set(runbook.conditions.evaluators.flatMap(\.trueInstances))
            )
        }
    }
}
