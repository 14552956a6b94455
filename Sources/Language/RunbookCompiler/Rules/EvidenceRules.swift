// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunPlan
import RunVocabulary
import RunbookLanguage
import RunbookSource

private typealias Code = Diagnostic.Code

/// Lint rules about what counts as evidence that a service works.
struct EvidenceRules {
    private let rules: LintRules
    /// The selections of ZooKeeper's members, sorted.
    private let ensembles: [String]
    /// The selections of the declared quorums' members.
    private let declared: [String]

    init(_ rules: LintRules) {
        self.rules = rules
        self.ensembles = rules.selections(ofRole: RoleTraits.zookeeper.name).sorted()
        self.declared = rules.declaredQuorums.flatMap { rules.selections(ofRole: $0.name) }
    }

    func check(_ act: RuleRegion.Action) -> [Diagnostic] {
        self.ensembles.first.map { self.brokerWithoutQuorum(act, of: $0) } ?? []
    }

    func check(_ regions: [RuleRegion]) -> [Diagnostic] {
        regions.flatMap { region in
            self.unusedProbes(region) + self.readTooEarly(region)
                + region.waits.flatMap { self.portOnlyWait(region.steps[$0]) }
        }
    }

    /// Warns about a probe before an action whose result is never read.
    ///
    /// A probe succeeds whatever it sees, so it guards nothing by itself.
    private func unusedProbes(_ region: RuleRegion) -> [Diagnostic] {
        guard let lastAct = region.acts.last(where: { $0.effect.isMutating })?.index else {
            return []
        }
        return region.probes.compactMap { index in
            let step = region.steps[index]
            guard index < lastAct, !self.rules.stepUse.isRead(step.name.value) else {
                return nil
            }
            return .advice(
                Code(438),
                "the results of '\(step.name.value)' are never used, and a probe succeeds whatever it finds",
                at: step.name.span,
                help: "use steps.\(step.name.value).results in a 'choose', or make it a 'wait' with 'until'"
            )
        }
    }

    /// Warns about reading a later step that cannot have run, because no jump leads back.
    private func readTooEarly(_ region: RuleRegion) -> [Diagnostic] {
        guard !region.readingAhead.isEmpty, !region.graph.jumpsBack else {
            return []
        }
        let indices = StepIndices(region.steps).byName
        return region.readingAhead.flatMap { index in
            let step = region.steps[index]
            return step.conditions.compactMap { condition -> Diagnostic? in
                guard let late = condition.step(where: { indices[$0] ?? -1 >= index }) else {
                    return nil
                }
                return .waivableError(
                    Code(463),
                    "'\(step.name.value)' reads the results of '\(late)', which has not run yet",
                    at: condition.span,
                    help: late == step.name.value
                        ? "refer to an earlier step" : "put '\(late)' before '\(step.name.value)'"
                )
            }
        }
    }

    /// Warns about waiting only for a member's port, which says nothing about its quorum.
    private func portOnlyWait(_ step: StepSyntax) -> [Diagnostic] {
        guard case .wait(let wait) = step.verb, case .tcp? = wait.probe,
            let names = wait.targets?.nodes?.cel?.freeNames,
            let selection = (self.ensembles + self.declared).first(where: { names.contains($0) }),
            let until = wait.until, until.cel?.text.contains("!") == false
        else {
            return []
        }
        return [
            .advice(
                Code(431),
                "'\(step.name.value)' treats an open port as proof that a member is serving",
                at: step.verbSpan,
                help: self.ensembles.contains(selection)
                    ? "wait with zookeeper: { ask: [srvr] } and until: result.serving"
                    : "wait with a probe that needs the quorum, such as http: { port: main, path: /health }"
            )
        ]
    }

    /// Warns about starting a broker without a quorum, because it blocks and then exits.
    private func brokerWithoutQuorum(_ act: RuleRegion.Action, of ensemble: String) -> [Diagnostic] {
        guard let effect = act.effect(onService: "kafka"), effect == .starts || effect == .restarts,
            act.step.require == nil
        else {
            return []
        }
        let isProved = self.rules.plan.properties.contains { property in
            if case .neverStep(let step, _) = property { step.text == act.step.name.value } else { false }
        }
        guard !isProved else {
            return []
        }
        return [
            .advice(
                Code(432),
                "'\(act.step.name.value)' \(effect.rawValue) a broker without checking that ZooKeeper has a quorum",
                at: act.step.name.span,
                help: "add require: has_quorum(\(ensemble))"
            )
        ]
    }
}

extension ExpressionSyntax {
    /// Returns the first step that the expression reads and that matches the predicate.
    func step(where isWanted: (String) -> Bool) -> String? {
        self.cel?.referencedPaths.first { $0.root == "steps" && $0.path.count > 1 && isWanted($0.path[1]) }?.path[1]
    }
}

extension StepSyntax {
    /// The conditions that decide whether it runs and where it leads.
    var conditions: [ExpressionSyntax] {
        var conditions: [ExpressionSyntax] = []
        if let when = self.when { conditions.append(when) }
        if let require = self.require { conditions.append(require) }
        if case .choose(let choose) = self.verb {
            conditions += choose.branches.compactMap(\.when)
        }
        return conditions
    }
}
