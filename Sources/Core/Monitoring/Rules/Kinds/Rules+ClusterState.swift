// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunPlan
import RunVocabulary
import WatchSettings

/// The rules that read the monitors' view of the whole cluster.
extension Rules {
    struct Connectivity: Rule {
        let name = "connectivity"
        let text =
            "While more than half of the nodes do not answer, the daemon's own network may be at fault. A "
            + "trigger waits, and a command is refused. A run that is half done may still send `starts` and "
            + "`changes`."

        /// Whether our own connectivity is suspect: there are at least two nodes, and more than half are unreachable.
        static func isSuspect(_ nodes: (unseen: Int, all: Int)) -> Bool {
            nodes.all > 1 && nodes.unseen * 2 > nodes.all
        }

        /// A run may still start what it has stopped, and clean up.
        static func concerns(_ effect: EffectClass, hasActed: Bool) -> Bool {
            !(hasActed && (effect == .starts || effect == .changes))
        }

        func answer(to start: TriggeredStart) -> Answer {
            guard let problem = start.nodes.connectivityProblem else { return .pass }
            guard start.nodes.massHang != nil, start.outageStart != nil,
                !start.namedNodes.contains(where: { start.nodes.state(of: $0) == .down })
            else {
                return .wait(problem + start.manualRepair, until: .unknown)
            }
            // A restart does not help a node that waits for another, and may harm that other one.
            return .wait(Wait(reason: problem, end: .unknown, isForSubject: false, isAnnounced: true))
        }

        func answer(to command: PendingCommand) -> Answer {
            Self.concerns(command.act.effectClass, hasActed: command.run.hasActed)
                ? .refuse(if: command.evidence.connectivityProblem) : .pass
        }
    }

    struct Flapping: Rule {
        let name = "flapping"
        let text = "A trigger that names a flapping node waits until it is stable."

        func answer(to start: TriggeredStart) -> Answer {
            guard let node = start.namedNode(in: .flapping), let end = start.nodes[node].stableAt(start.settings) else {
                return .pass
            }
            return .wait(start.nodes.flappingText(of: node), until: .at(end), isForSubject: true)
        }
    }

    struct PanicThreshold: Rule {
        private static let severalName = "several down"

        let name = "panic threshold"
        let otherNames = [Self.severalName]
        let text =
            "While several nodes, and more than `panic_threshold` percent of those with the roles that it may change, have "
            + "failed, a repair [asks once for all](starts.md#several-failures-at-once), and a job waits. Below that, "
            + "`ask_if_several_down` makes a condition with `for_each` ask for each node."

        func answer(to start: TriggeredStart) -> Answer {
            let (failed, size) = start.unexplainedFailures
            // A single failure is never a mass failure, however small the group.
            guard failed.count > 1, !start.isCovered else { return .pass }
            let (threshold, plan) = (start.settings.panicThreshold, start.runbook.plan)
            let state = failed.allSatisfy { start.nodes.state(of: $0) == .down } ? "down" : "down or hung"
            let count = "\(failed.count) of its \(size.counted("node")) are \(state)"
            guard failed.count * 100 > size * threshold else {
                let asks = start.cause.isForEachNode && start.settings.asksIfSeveralDown && !start.isTrusted
                return asks && !start.startsCrashedServiceAlone
                    ? Answer.ask("\(count), which may have a common cause").named(Self.severalName) : .pass
            }
            let share = "\(count), above the panic threshold of \(threshold) %"
            guard !plan.isForMassFailure else {
                return start.isTrusted ? .pass : .ask(share)
            }
            guard !start.startsCrashedServiceAlone else { return .pass }
            guard start.cause.origin == .repair else {
                return .wait(share + ", and the runbook does not set 'mass_failure: true'", until: .unknown)
            }
            guard !start.settings.entryApprovers.isEmpty else {
                let remedy = ". If they have no common cause, repair each manually, beginning with: \(start.command)"
                return .wait(share + remedy, until: .unknown)
            }
            guard start.isApproved || !start.openQuestions.contains(where: { !$0.covered.isEmpty }) else {
                let reason = share + ", and an approver has been asked"
                return .wait(Wait(reason: reason, end: .soon, isForSubject: false, isAnnounced: true))
            }
            return .ask(share)
        }
    }

    struct Load: Rule {
        let name = "load"
        let text =
            "A trigger waits while the cluster is under the configured load, and needs an approval if the "
            + "load is unknown."

        func answer(to start: TriggeredStart) -> Answer {
            switch start.settings.load?.judge(start.load, staleAfter: start.settings.staleAfter, at: start.now) {
            case .calm, nil: .pass
            case .busy(let text): .wait(text + start.manualRepair, until: .unknown)
            case .unknown(let text): .ask(text)
            }
        }
    }
}
