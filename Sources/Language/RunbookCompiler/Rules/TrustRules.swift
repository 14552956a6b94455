// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunPlan
import RunVocabulary
import RunbookLanguage
import RunbookSource

private typealias Code = Diagnostic.Code

/// What is taken for granted: that a broker which is silent is dead, that clients do not mind, that it is the right cluster, that a message
/// arrives, that it has been tried.
enum TrustRules {
    /// Reading logs after an unclean end takes as long as this, and longer on large disks.
    private static let recovery = Milliseconds.minutes(30)
    /// Of one list of steps; what more there are is not looked at.
    private static let mostMessages = 50

    static func check(_ regions: [RuleRegion], _ rules: LintRules) -> [Diagnostic] {
        let brokers = rules.selections(ofRole: RoleTraits.kafkaBroker.name)
        return regions.flatMap { region in
            self.cutRecovery(region, brokers) + self.rollWithoutClients(region, brokers, rules)
                + self.hostageOfMail(region)
        } + self.strangeCluster(regions, rules) + self.untried(regions, rules)
    }

    // MARK: Recovery

    /// A wait for a broker whose end leads to another restart: the recovery of its logs begins anew each time, and never ends.
    private static func cutRecovery(_ region: RuleRegion, _ brokers: Set<String>) -> [Diagnostic] {
        // Where nothing is done twice, nothing is cut short again and again.
        guard !brokers.isEmpty, region.graph.jumpsBack else {
            return []
        }
        let restarts = region.acts.filter { act in
            (act.effect == .restarts || act.effect == .stops) && act.isOver(brokers, in: region)
        }
        guard !restarts.isEmpty else {
            return []
        }
        // Two states of one number come to each other.
        let cycles = region.graph.cycles()
        for index in region.waits {
            let step = region.steps[index]
            guard case .wait(let wait) = step.verb, let timeout = step.timeout, timeout.value < self.recovery,
                wait.targets?.isOver(brokers, in: region) == true,
                case .state(let next) = region.states[index].routes.timedOut, cycles[next] == cycles[index],
                let again = restarts.first(where: { cycles[$0.index] == cycles[index] })
            else {
                continue
            }
            return [
                .advice(
                    Code(447),
                    "a broker that is not back after \(timeout.value.description) is restarted, although it "
                        + "may be recovering its logs",
                    at: timeout.span,
                    notes: [Diagnostic.Note(message: "it is restarted here", span: again.step.name.span)],
                    help: "allow 30m or more, and notify an operator after the timeout"
                )
            ]
        }
        return []
    }

    // MARK: Clients

    /// Brokers are rolled, and nobody looks at those whom it is for.
    private static func rollWithoutClients(
        _ region: RuleRegion,
        _ brokers: Set<String>,
        _ rules: LintRules
    ) -> [Diagnostic] {
        guard let loop = region.loop, !rules.hasWarned(of: loop.step),
            let act = region.acts.first(where: {
                $0.effect == .restarts && $0.isOver(brokers, in: region)
                    && !rules.hasWarned(of: $0.step)
            }),
            !region.steps.contains(where: \.asksSomethingOfTheSite)
        else {
            return []
        }
        return [
            .advice(
                Code(448),
                "'\(loop.step.name.value)' restarts brokers without checking the health of clients",
                at: loop.step.name.span,
                notes: [Diagnostic.Note(message: "a broker is restarted here", span: act.step.name.span)],
                help: "add a 'wait' to the loop that checks a canary or a client monitor, with http or ssh"
            )
        ]
    }

    // MARK: Messages

    /// A message that cannot be delivered keeps a repair from being made.
    private static func hostageOfMail(_ region: RuleRegion) -> [Diagnostic] {
        // Each asks where it leads, and a list may have ten thousand.
        region.routedMessages.prefix(self.mostMessages).compactMap { index in
            let step = region.steps[index]
            guard let route = step.routes.first(where: { $0.outcome == .failed }),
                case .state(let told) = region.states[index].routes.succeeded
            else {
                return nil
            }
            let untold: StateSet? =
                if case .state(let other) = region.states[index].routes.failed {
                    region.graph.reachable(from: other)
                } else {
                    nil
                }
            let afterwards = region.graph.reachable(from: told)
            guard
                let act = region.acts.first(where: {
                    $0.effect.changesTheWorld && afterwards.contains($0.index)
                        && untold?.contains($0.index) != true
                })
            else {
                return nil
            }
            return .advice(
                Code(437),
                "if the notification of '\(step.name.value)' cannot be delivered, '\(act.step.name.value)' "
                    + "does not run",
                at: route.key,
                help:
                    "remove 'if_\(route.outcome.rawValue)': a failed delivery is recorded in the journal, "
                    + "and the run continues"
            )
        }
    }

    // MARK: Identity

    /// Epochs are compared, and those of two clusters have nothing to do with one another.
    private static func strangeCluster(_ regions: [RuleRegion], _ rules: LintRules) -> [Diagnostic] {
        let members = rules.selections(ofRole: RoleTraits.zookeeper.name)
        guard !members.isEmpty else {
            return []
        }
        for region in regions {
            let wipe = region.acts.first { act in
                act.effect == .wipes && act.isOver(members, in: region)
                    && !rules.hasWarned(of: act.step)
            }
            guard let wipe, regions.contains(where: { $0.steps.contains { $0.asks("disk_epoch") } }),
                !regions.contains(where: { $0.steps.contains { $0.asks("cluster_id") } })
            else {
                continue
            }
            return [
                .advice(
                    Code(429),
                    "'\(wipe.step.name.value)' destroys data without checking that the other members belong "
                        + "to the same cluster",
                    at: wipe.step.name.span,
                    help: "add cluster_id to 'ask', and continue only if it equals cluster.id"
                )
            ]
        }
        return []
    }

    // MARK: Rehearsal

    /// What acts by itself, and of which nothing has been proved.
    private static func untried(_ regions: [RuleRegion], _ rules: LintRules) -> [Diagnostic] {
        guard rules.plan.autonomy == .automatic, rules.syntax.properties.isEmpty, rules.startsByItself,
            let autonomy = rules.syntax.autonomy, rules.acts(regions)
        else {
            return []
        }
        return [
            .advice(
                Code(449),
                "the runbook acts without approval, and has no properties to verify",
                at: autonomy.span,
                help: "add 'properties:' (invariants) and check them with selfheal verify, or write autonomy: approve"
            )
        ]
    }
}

extension TargetsSyntax {
    /// Whether they come from one of the selections, by name or through the loop around it.
    fileprivate func isOver(_ selections: Set<String>, in region: RuleRegion) -> Bool {
        let names = self.nodes?.cel?.freeNames ?? []
        if names.contains(where: { selections.contains($0) }) {
            return true
        }
        guard let loop = region.loop, let variable = loop.syntax.name?.value, names.contains(variable) else {
            return false
        }
        return loop.syntax.elements?.cel?.freeNames.contains { selections.contains($0) } ?? false
    }
}

extension StepSyntax {
    private var question: ProbeKindSyntax? {
        switch self.verb {
        case .probe(let probe): probe.probe
        case .wait(let wait): wait.probe
        default: nil
        }
    }

    /// Whether it looks with a program or an address of the site: what the product itself says of its health is not meant.
    fileprivate var asksSomethingOfTheSite: Bool {
        switch self.question {
        case .ssh, .http: return true
        default: break
        }
        if case .call = self.verb {
            return true
        }
        return false
    }

    fileprivate func asks(_ question: String) -> Bool {
        guard case .zookeeper(let questions)? = self.question else {
            return false
        }
        return questions.contains { $0.value == question }
    }
}
