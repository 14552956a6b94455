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

        /// Describes the suspected connectivity problem, or returns `nil` if there is none.
        static func problem(_ nodes: (unseen: Int, all: Int)) -> String? {
            self.isSuspect(nodes)
                ? "\(nodes.unseen) of \(nodes.all) nodes are unreachable; Selfheal's own network connection may be the cause"
                : nil
        }

        /// A run may still start what it has stopped, and clean up.
        static func concerns(_ effect: EffectClass, hasActed: Bool) -> Bool {
            !(hasActed && (effect == .starts || effect == .changes))
        }

        func answer(to start: TriggeredStart) -> Answer {
            guard let problem = Self.problem(start.nodes.reachability) else { return .pass }
            return .wait(problem, until: .unknown)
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
        let name = "panic threshold"
        let text =
            "A trigger waits while several nodes, and more than `panic_threshold` percent of those with the "
            + "roles that it may change, are down. With `mass_failure: true` it needs an approval instead, "
            + "unless it starts on evidence."

        func answer(to start: TriggeredStart) -> Answer {
            let (down, size) = start.worstCluster(among: start.runbook.company(given: start.cause.given))
            let threshold = start.settings.panicThreshold
            // A single failure is never a mass failure, however small the group.
            guard down > 1, down * 100 > size * threshold else { return .pass }
            let share = "\(down) of its \(size.counted("node")) are down, above the panic threshold of \(threshold) %"
            guard start.runbook.plan.isForMassFailure else {
                let remedy =
                    start.cause.isCondition
                    ? ". If they have no common cause, repair each manually, beginning with: \(start.command)"
                    : ", and the runbook does not set 'mass_failure: true'"
                return .wait(share + remedy, until: .unknown)
            }
            return start.isTrusted ? .pass : .ask(share)
        }
    }

    struct SeveralDown: Rule {
        let name = "several down"
        let text =
            "With `ask_if_several_down`, a condition with `for_each` needs an approval while several of its "
            + "nodes are down, unless it starts on evidence."

        func answer(to start: TriggeredStart) -> Answer {
            guard start.cause.isForEachNode, start.settings.asksIfSeveralDown, !start.isTrusted else { return .pass }
            let company = start.runbook.company(given: start.cause.given)
            // The cause of a held node's failure is known.
            guard start.worstCluster(among: company.subtracting(start.nodes.all(.held))).down > 1 else { return .pass }
            let (down, size) = start.worstCluster(among: company)
            return .ask("\(down) of its \(size.counted("node")) are down, which may have a common cause")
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
            case .busy(let text): .wait(text, until: .unknown)
            case .unknown(let text): .ask(text)
            }
        }
    }
}
