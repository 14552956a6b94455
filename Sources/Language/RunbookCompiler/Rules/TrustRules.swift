// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunPlan
import RunVocabulary
import RunbookLanguage
import RunbookSource

private typealias Code = Diagnostic.Code

/// Lint rules about unchecked assumptions: that a silent broker is dead, that clients are unaffected, that this is the
/// right cluster, that a notification arrives, and that the runbook was verified.
enum TrustRules {
    /// The time that log recovery takes after an unclean shutdown.
    ///
    /// It is longer on large disks.
    private static let recovery = Milliseconds.minutes(30)
    /// The maximum number of notifications to check in one step list.
    private static let maxMessages = 50

    static func check(_ regions: [RuleRegion], _ rules: LintRules) -> [Diagnostic] {
        let brokers = rules.selections(ofRole: RoleTraits.kafkaBroker.name)
        return regions.flatMap { region in
            self.interruptedRecovery(region, brokers) + self.rollWithoutClients(region, brokers, rules)
                + self.repairBlockedByNotification(region)
        } + self.uncheckedClusterID(regions, rules) + self.untried(regions, rules)
    }

    // MARK: Recovery

    /// Warns about a wait for a broker whose timeout leads to another restart.
    ///
    /// Each restart begins log recovery again, so it never finishes.
    private static func interruptedRecovery(_ region: RuleRegion, _ brokers: Set<String>) -> [Diagnostic] {
        // Without a backward jump, nothing is repeated.
        guard !brokers.isEmpty, region.graph.jumpsBack else {
            return []
        }
        let restarts = region.acts.filter { act in
            (act.effect == .restarts || act.effect == .stops) && act.isOver(brokers, in: region)
        }
        guard !restarts.isEmpty else {
            return []
        }
        // Two states with the same cycle number can reach each other.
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

    /// Warns about a rolling restart of brokers that never checks the effect on clients.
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
            !region.steps.contains(where: \.hasSiteProbe)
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

    // MARK: Notifications

    /// Warns if a failed notification prevents a repair.
    private static func repairBlockedByNotification(_ region: RuleRegion) -> [Diagnostic] {
        // Each check traverses the graph, and a list may have ten thousand steps.
        region.routedMessages.prefix(self.maxMessages).compactMap { index in
            let step = region.steps[index]
            guard let route = step.routes.first(where: { $0.outcome == .failed }),
                case .state(let reported) = region.states[index].routes.succeeded
            else {
                return nil
            }
            let untold: StateSet? =
                if case .state(let other) = region.states[index].routes.failed {
                    region.graph.reachable(from: other)
                } else {
                    nil
                }
            let afterwards = region.graph.reachable(from: reported)
            guard
                let act = region.acts.first(where: {
                    $0.effect.isMutating && afterwards.contains($0.index)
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

    /// Warns about comparing epochs without checking the cluster id, because the epochs of different clusters are
    /// unrelated.
    private static func uncheckedClusterID(_ regions: [RuleRegion], _ rules: LintRules) -> [Diagnostic] {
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

    // MARK: Verification

    /// Warns about an automatic runbook that declares no properties.
    private static func untried(_ regions: [RuleRegion], _ rules: LintRules) -> [Diagnostic] {
        guard rules.plan.autonomy == .automatic, rules.syntax.properties.isEmpty, rules.isTriggered,
            let autonomy = rules.syntax.autonomy, rules.acts(regions), !rules.isOrdinaryJob(regions),
            !rules.isOneStepRepair
        else {
            return []
        }
        return [
            .advice(
                Code(449),
                "the runbook acts without approval, and has no properties to verify",
                at: autonomy.span,
                help: "add 'properties:' (invariants) and check them with 'selfheal verify', or write autonomy: approve"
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

    /// Whether it probes a site-specific program or URL, as opposed to the product's own health check.
    fileprivate var hasSiteProbe: Bool {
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
