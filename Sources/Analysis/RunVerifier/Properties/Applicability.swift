// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunCore
import RunPlan
import RunVocabulary
import RunbookCompiler

/// Withdraws the proof of a property that the model could not have violated.
///
/// ``Vacuity`` finds steps that the search did not exercise. This type finds properties for which the exercised steps,
/// the nodes or the fault budget allow no counterexample.
struct Applicability {
    typealias Verdict = VerificationReport.Verdict

    private let verification: Verification
    private let exploration: Exploration
    private let plan: Plan
    private let paths: StaticPaths

    init(_ verification: Verification, _ vacuity: Vacuity, _ exemptions: Exemptions) {
        self.verification = verification
        self.exploration = vacuity.exploration
        self.plan = vacuity.plan
        self.paths = exemptions.pathsWithDefaults
    }

    private var rules: ClusterModel { self.verification.rules }
    private var sent: Set<Decisions.SentAction> { self.exploration.decisions.sent }

    /// Returns the verdict on a property for which a complete search found no counterexample.
    func verdict(on property: Property) -> Verdict {
        switch property {
        case .own(let index): return self.verdict(on: self.plan.properties[index], at: index)
        case .everyPathEnds, .everyStepCanBeReached, .warning: return .holds
        case .nothingIsRepeatedBlindly:
            return self.exploration.decisions.hasUnsafeDoubt
                ? .holds : .notApplicable(reason: "no path leaves a command in doubt that is unsafe to repeat")
        case .dataLossIsApproved:
            let allowed = StepLocations(self.verification.binding.plan).steps(
                waiving: .approvalFirst,
                self.verification.assumptions.waivers
            )
            if let steps = self.steps(where: { $0.effect.endangersData && !allowed.isDisjoint(with: $0.enclosingSteps) }
            ) {
                return .narrowed(reason: "\(steps), for which a comment allows RB0401")
            }
            return self.sent.contains { $0.effect.endangersData }
                ? .holds : .notApplicable(reason: "no path sends a command whose effect can lose data")
        case .quorumIsNotBrokenByUs: return self.quorumVerdict
        case .noDataIsLostByUs: return self.dataVerdict
        case .operatorIsNotified:
            return self.exploration.outcomes.isDisjoint(with: [.failed, .escalated])
                ? .notApplicable(reason: "no path fails or escalates") : .holds
        case .writesAreNotStoppedByUs:
            return self.verification.clusterStates.allSatisfy(self.rules.hasLeaders) && !self.takesVoterDown
                ? .notApplicable(reason: "every initial state has a quorum; allow others with '--begin'") : .holds
        case .committedRecordsAreKept:
            return self.sent.contains { $0.effect == .starts || $0.effect == .restarts }
                ? .holds : .notApplicable(reason: "no path starts a node")
        case .retentionFreesSpace:
            return self.sent.contains(where: \.shortensRetention)
                ? .holds : .notApplicable(reason: "no path shortens a retention")
        }
    }

    /// Returns the verdict after an incomplete search, which only the plan and the nodes can settle.
    func verdict(onUndecided property: Property) -> Verdict {
        let endangersData = self.plan.states.contains { $0.state.action.acting?.effect.endangersData == true }
        let mayApply =
            switch property {
            case .quorumIsNotBrokenByUs: self.rules.kinds.indices.contains { self.isVoter($0) }
            case .dataLossIsApproved: endangersData
            case .noDataIsLostByUs: endangersData || !self.rules.members.isEmpty
            default: true
            }
        guard !mayApply, case .notApplicable(let reason) = self.verdict(on: property) else {
            return .open
        }
        return .notApplicable(reason: reason)
    }

    // MARK: Quorums and data

    private func isVoter(_ node: Int?) -> Bool {
        node.map { !self.rules.inventory.quorums(of: self.rules.inventory.nodes[$0]).isEmpty } ?? false
    }

    private var takesVoterDown: Bool {
        self.sent.contains { $0.stopsNode && self.isVoter($0.node) }
    }

    private var quorumVerdict: Verdict {
        guard self.rules.kinds.indices.contains(where: { self.isVoter($0) }) else {
            return .notApplicable(reason: "no node of the model votes in a quorum")
        }
        let unseen = self.unseenOutages { self.isVoter($0) }
        guard self.takesVoterDown else {
            return .notApplicable(reason: unseen.map(Self.unseenReason) ?? "no path takes a voter down")
        }
        return unseen.map { .narrowed(reason: "\($0), whose effect on nodes is not modelled") } ?? .holds
    }

    private var dataVerdict: Verdict {
        let members = self.rules.members
        let holders = members + self.rules.brokers + self.rules.controllers
        func wipesData(_ action: Decisions.SentAction) -> Bool {
            action.effect == .wipes && action.node.map(holders.contains) == true
        }
        // A start forks the data only if that member is empty and another one is not.
        let mayBeEmpty =
            self.verification.assumptions.faults > 0
            || self.verification.clusterStates.contains { state in members.contains { !state[$0].holdsData } }
        let startsMember = self.sent.contains {
            [.starts, .restarts].contains($0.effect) && $0.node.map(members.contains) == true
        }
        let unseen = self.steps { $0.effect.endangersData && !wipesData($0) }
        guard self.sent.contains(where: wipesData) || startsMember && mayBeEmpty && members.count > 1 else {
            return .notApplicable(
                reason: unseen.map { "the model cannot judge what \($0) can do to data" }
                    ?? "no path wipes a node or starts an empty ZooKeeper member"
            )
        }
        return unseen.map { .narrowed(reason: "\($0), whose effect on data is not modelled") } ?? .holds
    }

    /// The steps that may take one of these nodes down although it stays up in the model: fences, and commands without
    /// a target.
    private func unseenOutages(among isMeant: (Int) -> Bool) -> String? {
        self.steps { $0.effect.takesDown && !$0.stopsNode && $0.node.map(isMeant) ?? true }
    }

    private static func unseenReason(_ steps: String) -> String {
        "the model cannot judge which nodes \(steps) can take down"
    }

    /// The names of the steps that sent a matching action, or `nil` if none did.
    private func steps(where isMeant: (Decisions.SentAction) -> Bool) -> String? {
        let names = Set(self.sent.filter(isMeant).map { "'\($0.step)'" })
        return names.isEmpty ? nil : names.sorted().firstFew
    }

    // MARK: Declared properties

    private func verdict(on property: PlanProperty, at index: Int) -> Verdict {
        switch property {
        case .atMost(let most, let selection): return self.verdict(atMost: most, of: selection)
        case .neverStep, .neverInTruth:
            guard !self.paths.openConditions.contains(index) else {
                return .holds
            }
            guard self.paths.openConditionsWithMoreNodes.contains(index), !self.verification.assumptions.isConfigured
            else {
                return .vacuous(reason: "the condition is always true with these nodes and values")
            }
            return .notChecked(reason: "the condition is always true with so few nodes; assume more with '--nodes'")
        case .neverTogether(let steps) where Set(steps).count == 1: return self.verdict(oneAtATime: steps[0])
        case .afterInDoubt(let step, _):
            return self.exploration.decisions.leftInDoubt.contains(step)
                ? .holds : .notChecked(reason: "no path leaves '\(step)' in doubt; allow a fault with '--faults'")
        case .everyPathNotifies(_, let unless?), .everyPathPasses(_, let unless?):
            return self.exploration.outcomes.isSubset(of: [unless, .cancelled])
                ? .vacuous(reason: "every path ends as \(unless.rawValue)") : .holds
        case .everyChange(let after, let until):
            return self.steps { $0.effect.isMutating && !(after + until).contains($0.step) } == nil
                ? .vacuous(reason: "no path changes anything") : .holds
        case .exclusive, .neverTogether, .before, .everyPathNotifies, .everyPathPasses, .everyPathEndsWithin, .possible:
            return .holds
        }
    }

    private func verdict(atMost most: Int, of selection: String) -> Verdict {
        let nodes = Verification.nodes(named: selection, self.verification.binding, self.rules)
        guard !nodes.isEmpty else {
            return .vacuous(reason: "'\(selection)' has no nodes")
        }
        let size = "'\(selection)' has only \(nodes.count.counted("node")) in the model"
        guard nodes.count > most else {
            return .notChecked(reason: "\(size), so the limit cannot be exceeded; it needs \(most + 1) or more")
        }
        if !self.verification.assumptions.isConfigured,
            let step = self.widening(on: selection, of: nodes.count, beyond: most)
        {
            return .notChecked(
                reason: "\(size), and '\(step)' takes down a percentage of them; pass '--config FILE'"
            )
        }
        let unseen = self.unseenOutages(among: nodes.contains)
        if self.sent.contains(where: { $0.stopsNode && $0.node.map(nodes.contains) == true }) {
            return unseen.map { .narrowed(reason: "\($0), whose effect on nodes is not modelled") } ?? .holds
        }
        // A limit of zero says exactly that no path takes a node down.
        return unseen.map { .notChecked(reason: Self.unseenReason($0)) }
            ?? (most == 0 ? .holds : .vacuous(reason: "no path takes down a node of '\(selection)'"))
    }

    /// Returns a step that keeps the limit only because a percentage of the simulated nodes is so few.
    private func widening(on selection: String, of few: Int, beyond most: Int) -> StepName? {
        let many = 1_000
        return self.verification.preview.steps.first { step in
            let (list, width, computed): (Expression?, TargetCount?, Expression?) =
                switch step.state.action {
                case .run(let run): (run.targets?.nodes, step.batch?.size, run.batch.computedSize)
                case .forEach(let loop): (loop.elements, step.serial, loop.computedSerial)
                default: (nil, nil, nil)
                }
            // A width that is computed from anything but a value of the user may grow with the cluster too.
            let mayGrow =
                computed?.cel.referencedPaths.contains {
                    !["parameters", "settings"].contains($0.root) || $0.path.joined(separator: ".") == selection
                } ?? false
            return list?.mentions(selection) == true
                && (mayGrow || width.map { $0.resolved(of: few) <= most && $0.resolved(of: many) > most } ?? false)
                && self.plan.holds(in: step.state) { $0.action.acting?.effect.takesDown ?? false }
        }?.state.step
    }

    private func verdict(oneAtATime step: StepName) -> Verdict {
        let all = self.rules.inventory.nodes
        let targets = Set(self.sent.filter { $0.enclosingSteps.contains(step) }.map(\.node))
        guard targets.count == 1, let node = targets.first ?? nil,
            all.count(where: { $0.roles == all[node].roles }) == 1
        else {
            return .holds
        }
        return .notChecked(reason: "'\(step)' has only one node to act on in the model; it needs 2 or more")
    }
}
