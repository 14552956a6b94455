// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import KafkaAssessment
package import RunActions
import RunCore
package import RunPlan
package import RunVocabulary
package import WatchSettings

/// Asks the ``Rules`` about the actions of one run, and counts its changes.
///
/// The live engine, the simulator and the dry run all follow the same steps: announce the action in the
/// ``NodeClaims``, execute its ``checks(for:records:)``, call ``admit(_:given:records:)``, and call
/// ``finish(_:wasSent:at:records:)`` whether or not the action was sent.
package struct Admission: Sendable {
    /// The probes that must run right before an action.
    package struct Checks: Hashable, Sendable {
        /// The voters to ask directly, by their role.
        package var voters: [RoleTraits: [NodeName]] = [:]
        /// The nodes to ask through their monitors.
        package var monitored: [NodeName] = []
        /// The brokers whose port shows whether they run.
        package var ports: [NodeName] = []
        /// The brokers for which to count the partitions that need them.
        package var brokers: [NodeName] = []
        /// The server whose Kafka cluster to assess.
        package var assessed: NodeName?
        /// Whether its assessment matters only if it is down, so that a rolling restart needs none.
        package var assessesOnlyIfDown = false
        /// Whether to read the failover's coordinator.
        package var readsCoordinator = false

        package static let portProbe = ProbeRequest.Question.tcp(port: "broker")

        package var isEmpty: Bool {
            self == Checks()
        }

        /// A request to a shared host can concern the quorums of several clusters.
        mutating func add(_ voters: [NodeName], as role: RoleTraits) {
            let known = self.voters[role] ?? []
            self.voters[role] = known + voters.filter { !known.contains($0) }
        }
    }

    /// The results of ``Checks``.
    package struct Observations: Sendable {
        package var voters: [RoleTraits: [ProbeReport]] = [:]
        package var monitored: [ProbeReport] = []
        package var ports: [ProbeReport] = []
        /// The number of partitions that would refuse writes without each broker; no entry if that is unknown.
        package var partitionsKept: [NodeName: Int] = [:]
        package var assessment: KafkaAssessment?
        package var coordinator: CoordinatorState?

        package init() {}
    }

    /// Everything outside the run that the decision depends on.
    package struct Evidence: Sendable {
        package var now: Instant
        /// The configured blast-radius limits.
        ///
        /// They may change while a run is in progress.
        package var limits: BlastRadiusLimits
        /// `nil` skips the rules that need probes.
        ///
        /// Only a preview may do that, and it must say so.
        package var observations: Observations?
        /// The refusal that a freeze causes, or `nil` without a freeze.
        package var freeze: String?
        /// The reason why the daemon's own connectivity is suspect, or `nil`.
        package var connectivityProblem: String?

        package init(now: Instant, limits: BlastRadiusLimits, observations: Observations?) {
            self.now = now
            self.limits = limits
            self.observations = observations
        }
    }

    package let inventory: Inventory
    /// A trigger started the run, and no approver agreed to heal a mass failure.
    package let isUnattended: Bool
    /// The nodes of other clusters that the inventory lacks, whose changes count against their own limits.
    package var nodesElsewhere: Set<NodeName> = []
    /// `nil` unless the site has two mirrored clusters and a coordinator.
    package var pair: MirroredPair?
    package var holdRules: HoldRules
    let panicThreshold: Int
    /// The effects of the actions that changed each target, including those in progress.
    private(set) var changed: [NodeName: [EffectClass]] = [:]
    private(set) var hasActed = false

    /// - Parameters:
    ///   - binding: The run.
    ///   - isUnattended: Whether the panic threshold and the default blast-radius limits apply.
    ///   - panicThreshold: The configured threshold, in percent.
    ///   - earlier: The changes that the run made before it was resumed.
    package init(_ binding: RunBinding, isUnattended: Bool, panicThreshold: Int, after earlier: [Action] = []) {
        self.inventory = binding.inventory
        self.isUnattended = isUnattended
        self.holdRules = HoldRules(binding, isTriggered: isUnattended)
        self.panicThreshold = panicThreshold
        self.hasActed = !earlier.isEmpty
        for act in earlier {
            if let target = act.changedTarget(in: binding.inventory) {
                self.changed[target, default: []].append(act.effectClass)
            }
        }
    }

    func applicant(for effect: EffectClass?) -> Rules.Applicant {
        Rules.Applicant(
            origin: self.holdRules.origin,
            isApprovedForMassFailure: self.holdRules.isTriggered && !self.isUnattended,
            isExec: self.holdRules.binding.plan.isAdHoc,
            effect: effect
        )
    }

    /// A host outside every cluster counts as part of the run's own.
    func isInOneCluster(_ name: NodeName, _ target: NodeName) -> Bool {
        func cluster(of name: NodeName) -> String? {
            if let node = self.inventory[name] { node.cluster } else { self.inventory.home }
        }
        return !self.nodesElsewhere.contains(name)
            && (self.inventory.members == nil || cluster(of: name) == cluster(of: target))
    }

    // MARK: The evidence that the rules need

    /// Returns the limits that can apply to this run, with their defaults.
    package func limits(_ configured: BlastRadiusLimits) -> BlastRadiusLimits {
        let rules = Rules.entries(at: .command, for: self.applicant(for: nil)).compactMap {
            $0.rule as? Rules.BlastRadius
        }
        return rules == [.written] ? configured : configured.unattended
    }

    /// Returns the nodes of a command that the run must see back, because an earlier run has left them drained.
    package func inheritedDrains(of act: Action, in records: NodeClaims) -> [NodeName] {
        records.earlierDrains(changedBy: act, of: self.holdRules.binding)
    }

    package func checks(for act: Action, records: NodeClaims) -> Checks {
        var checks = Checks()
        let peers = records.weakenedRoles(by: act, of: self.holdRules.binding).flatMap { [$0.node] + $0.others }
        checks.monitored = Set(peers).sorted().filter { self.inventory[$0]?.allMonitors.isEmpty == false }
        checks.readsCoordinator = self.pair?.redirection(by: act) != nil
        checks.assessed = self.assessedNode(of: act)?.name
        checks.assessesOnlyIfDown =
            checks.assessed != nil && act.effectClass == .restarts && act.consent?.isMissing == false
            && act.consent?.hasWaitedForLock == false
        guard act.effectClass.takesDown else {
            return checks
        }
        let nodes = act.changedNodes(in: self.inventory)
        for entry in Rules.entries(at: .command, for: self.applicant(for: act.effectClass)) {
            entry.rule.addChecks(for: nodes, act, of: self, to: &checks)
        }
        checks.monitored = Set(checks.monitored).sorted()
        return checks
    }

    /// Whether ``Evidence/connectivityProblem`` can affect the decision about an action of this class.
    package func dependsOnConnectivity(_ effect: EffectClass) -> Bool {
        Rules.Connectivity.concerns(effect, hasActed: self.hasActed)
            && Rules.entries(at: .command, for: self.applicant(for: effect)).contains { $0.rule is Rules.Connectivity }
    }

    // MARK: Decision

    private func obstacle(
        to ticket: NodeClaims.Ticket,
        at stage: Rules.Stage,
        _ evidence: Evidence,
        _ records: NodeClaims
    ) -> Rules.Obstacle? {
        Rules.obstacle(among: Rules.entries(at: stage, for: self.applicant(for: ticket.act.effectClass))) {
            $0.rule.answer(
                to: PendingCommand(ticket: ticket, run: self, evidence: evidence, records: records, entry: $0)
            )
        }
    }

    /// Counts the action against the blast-radius limits and returns `nil`, or returns what keeps it from being sent.
    package mutating func admit(
        _ ticket: inout NodeClaims.Ticket,
        given evidence: Evidence,
        records: inout NodeClaims
    ) -> Rules.Obstacle? {
        guard ticket.act.effectClass.isMutating else {
            return nil
        }
        let obstacle = self.obstacle(to: ticket, at: .command, evidence, records)
        if obstacle == nil {
            self.count(&ticket, at: evidence.now, records: &records)
        }
        return obstacle
    }

    /// Asks the rules that are checked again right before an action is sent.
    package func lastObstacle(
        to act: Action,
        freeze: Freeze?,
        records: NodeClaims,
        at moment: Instant
    ) -> Rules.Obstacle? {
        var evidence = Evidence(now: moment, limits: BlastRadiusLimits(), observations: nil)
        evidence.freeze = freeze?.refusal
        return self.obstacle(to: .unannounced(act), at: .send, evidence, records)
    }

    /// Returns the report with which the run fails at an obstacle, or pauses for it.
    package func report(of obstacle: Rules.Obstacle, records: inout NodeClaims) -> CommandReport {
        guard let wait = obstacle.wait else {
            var question = CommandReport(deferredBy: obstacle.rule.pauseCause, reason: obstacle.reason)
            question.risks = obstacle.risks
            return obstacle.isQuestion ? question : .refused(because: obstacle.reason)
        }
        let isMutual = wait.holder.map { records.wait(self.holdRules.binding.run, for: $0) } == true
        let remark = isMutual ? ", which in turn waits for this run, so one of them must be cancelled" : ""
        var report = CommandReport(deferredBy: wait.time == nil ? .hold : .limit, reason: wait.reason + remark)
        report.isHeldByRun = wait.holder != nil && self.holdRules.waitsForRuns
        return report
    }

    /// Returns the report with which the run pauses for a hold, or `nil` if no hold is in the way or the run fails at it.
    package func deferral(of act: Action, at moment: Instant, records: inout NodeClaims) -> CommandReport? {
        guard let obstacle = self.lastObstacle(to: act, freeze: nil, records: records, at: moment), obstacle.wait != nil
        else {
            return nil
        }
        return self.report(of: obstacle, records: &records)
    }

    /// Counts an action against the blast-radius limits without checking it, as for one that was already sent.
    package mutating func count(_ ticket: inout NodeClaims.Ticket, at moment: Instant, records: inout NodeClaims) {
        if let target = ticket.act.changedTarget(in: self.inventory) {
            self.changed[target, default: []].append(ticket.act.effectClass)
            records.count(&ticket, changing: target, by: self.holdRules.origin, at: moment)
        }
    }

    /// Returns the monitored nodes whose own service the action takes down, and which the run must then see back.
    package func nodesToSeeBack(after act: Action) -> [NodeName] {
        guard act.target != nil, act.effectOnNode(in: self.inventory).takesDown else {
            return []
        }
        return act.changedNodes(in: self.inventory).filter { !$0.allMonitors.isEmpty }.map(\.name)
    }

    /// Whether a run has left a node down, so that this one takes over the duty to see it back.
    ///
    /// A voter is exempt, because it may serve only once the others have been restarted too.
    package func inheritsOutage(of name: NodeName, in records: NodeClaims, at moment: Instant) -> Bool {
        self.inventory[name].map(self.inventory.quorums)?.isEmpty == true
            && records.holds(on: name, for: self.holdRules.binding, at: moment).contains {
                $0.run != nil && $0.until != nil
            }
    }

    /// Ends an announced action.
    ///
    /// An action that was never sent does not count as a change.
    package mutating func finish(
        _ ticket: NodeClaims.Ticket,
        wasSent: Bool,
        at moment: Instant,
        records: inout NodeClaims
    ) {
        records.close(ticket, wasSent: wasSent, at: moment)
        self.hasActed = self.hasActed || wasSent && ticket.act.effectClass.isMutating
        if !wasSent, let target = ticket.counted?.target, var left = self.changed[target],
            let index = left.lastIndex(of: ticket.act.effectClass)
        {
            left.remove(at: index)
            self.changed[target] = left.isEmpty ? nil : left
        }
    }
}

extension Freeze {
    /// The reason why an action is not sent during this freeze.
    package var refusal: String {
        "\(self.text); run '\(self.remedy)' to lift the freeze"
    }
}
