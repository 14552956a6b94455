// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunPlan
import RunVocabulary
import WatchSettings

/// The rules for what operators and runs have frozen, silenced or held.
extension Rules {
    struct Frozen: Rule {
        let name = "freeze"
        let text = "During a freeze, a trigger waits, and a run pauses before its next change."

        func answer(to start: TriggeredStart) -> Answer {
            guard let freeze = start.freeze else { return .pass }
            let remedy = start.outageStart == nil ? "" : ". To lift the freeze: \(freeze.remedy)"
            return .wait(freeze.text + remedy, until: .unknown)
        }

        func answer(to command: PendingCommand) -> Answer {
            .refuse(if: command.evidence.freeze)
        }
    }

    struct Window: Rule {
        let name = "window"
        let text = "A trigger waits while its runbook is silenced, or a maintenance window is open for it."

        func answer(to start: TriggeredStart) -> Answer {
            if let silence = start.holds.silence(of: start.runbook.name, in: start.inventory, at: start.now) {
                return .wait(silence.text(at: start.now) + start.manualRepair, until: .unknown)
            }
            guard let window = start.maintenance.opening(for: start.runbook.name, at: start.now) else { return .pass }
            return .wait(window.text(at: start.now), until: .at(window.until))
        }
    }

    struct Holds: Rule {
        let name = "holds"
        let text =
            "If a run may change a node that another holds, its trigger waits, and a manual start is refused."
            + " A run under way pauses before the command. After a lapsed hold, a trigger needs an approval,"
            + " but a schedule leaves out the nodes that were stopped on purpose. A job starts despite another run's hold,"
            + " and pauses."

        func answer(to start: TriggeredStart) -> Answer {
            // A job waits for another run's hold once it has started, where its deadline limits the wait.
            let isJob = start.cause.origin == .job
            if let hold = start.namedNode(in: .held).flatMap({ start.nodes[$0].hold }), !isJob || hold.claim == nil {
                return .wait(
                    hold.text,
                    until: hold.claim == nil && hold.graceEnd == nil ? .unknown : .soon,
                    isForSubject: true
                )
            }
            let plan = start.runbook.plan
            guard !start.holds.isEmpty, !start.skipsHeld, plan.skipsHeld != true, plan.autonomy != .observe else {
                return .pass
            }
            let conflicts = HoldRules(start.binding, isTriggered: true).conflicts(
                atStartUnder: start.holds,
                at: start.now
            )
            .filter { !isJob || $0.hold.run == nil || !$0.hold.isActive(at: start.now) }
            let active = conflicts.filter { $0.hold.isActive(at: start.now) }
            if let first = active.first(where: { $0.hold.run == nil }) ?? active.first {
                // Without the objection, it would start and leave the node out.
                let objection = plan.isForMassFailure && start.settings.repairsUnattended ? start.objection : nil
                let detail = objection.map { ". It cannot start without that node, because \($0)" } ?? ""
                return .wait(
                    "it may change a held node: \(first.text)\(detail)",
                    until: first.hold.run == nil ? .unknown : .soon,
                    isForSubject: true
                )
            }
            // A standby, such as the idle mirror of a pair, is not the reason for an approval that is needed anyway.
            let asksAnyway = plan.autonomy == .approve && !start.isTrusted
            let lapsed = conflicts.first { conflict in
                let isMonitored = conflict.hold.nodes.contains {
                    start.binding.inventory[$0]?.allMonitors.isEmpty != true
                }
                return !asksAnyway || conflict.hold.isIntended != true || isMonitored && conflict.hold.isStandby != true
            }
            guard let lapsed else { return .pass }
            let text = lapsed.hold.text(for: lapsed.node, at: start.now)
            // The question replaces the page about the run's failure, and a repair does not finish that run.
            let retry =
                lapsed.hold.isIntended == true
                ? nil : lapsed.hold.run.map { "; 'selfheal retry \($0)' continues that run" }
            let remedies = "'\(Hold.release(of: lapsed.node))' releases it\(retry ?? "")"
            return .ask("\(text), and may be half upgraded or fenced (\(remedies))")
        }

        func answer(to start: RunStart) -> Answer {
            guard let (holds, rules, now) = start.holds else { return .pass }
            let conflict = rules.conflicts(atStartUnder: holds, at: now).first { !rules.overrides($0.hold) }
            return .refuse(if: conflict.map { "the runbook may change a node that is out of service: \($0.text)" })
        }

        /// A repair pauses only to finish work that it has begun; otherwise its trigger decides again after the hold.
        func answer(to command: PendingCommand) -> Answer {
            let (rules, now) = (command.run.holdRules, command.evidence.now)
            guard let conflict = rules.conflict(with: command.act, in: command.records, at: now) else { return .pass }
            let mayWait = command.run.hasActed || !rules.isTriggered || rules.waitsForRuns && conflict.hold.run != nil
            guard mayWait, conflict.hold.isActive(at: now) else {
                return .refuse(conflict.text)
            }
            return .wait(Wait(reason: conflict.text, end: .unknown, isForSubject: true, holder: conflict.hold.run))
        }
    }

    struct FreshHealth: Rule {
        let name = "fresh health"
        let text =
            "A condition waits until its nodes have been probed again: after a hold, a window or a run that changed "
            + "them, and if those that are down have passed their latest probe. `repair_service` also waits for a process "
            + "that is still starting."

        func answer(to start: TriggeredStart) -> Answer {
            if let node = start.justChangedNode {
                return .wait("\(node) is being probed again after a run or a hold", until: .soon, isForSubject: true)
            }
            if start.cause.isCondition, let node = start.recoveringNode {
                return .wait("\(node) has passed its latest probe", until: .soon, isForSubject: true)
            }
            if case .waiting(let reason)? = ServiceRepair(start)?.verdict {
                return .wait(reason, until: .soon, isForSubject: true)
            }
            let (planned, plan) = (start.nodes.all(.underWork), start.runbook.plan)
            guard start.cause.isCondition, !planned.isEmpty else { return .pass }
            // A held node cannot fire a condition, but in a window any node may have.
            var work = planned.intersection(start.runbook.scope).sorted().lazy.compactMap { start.nodes[$0].window }
                .first
            if work == nil, !start.skipsHeld, plan.skipsHeld != true, plan.autonomy != .observe {
                work = planned.intersection(start.binding.nodesThatMayChange).min().flatMap { start.nodes[$0].hold }
            }
            guard let work else { return .pass }
            return .wait(work.text, until: .soon, isForSubject: true)
        }
    }

    struct LeftOut: Rule {
        let name = "left out"
        let text =
            "A command is refused if it reaches a node that is left out of the run, through its machine or "
            + "its URL."

        func answer(to command: PendingCommand) -> Answer {
            guard let leftOut = command.run.holdRules.binding.leftOut else { return .pass }
            let node = command.act.concernedNodes(in: command.run.holdRules.binding).first(where: leftOut.contains)
            return .refuse(if: node.map { "the command would change \($0), which is left out of this run" })
        }
    }
}

extension [Hold] {
    /// Returns the active hold that silences a runbook in a cluster.
    func silence(of runbook: String, in cluster: Inventory, at moment: Instant) -> Hold? {
        self.last {
            $0.runbook == runbook && $0.isActive(at: moment) && [nil, cluster.clusterName].contains($0.cluster)
        }
    }
}
