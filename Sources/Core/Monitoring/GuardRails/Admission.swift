// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunActions
import RunCore
package import RunPlan
package import RunVocabulary
package import WatchSettings

/// Decides whether the guard rails allow an action of one run.
///
/// The live engine, the simulator and the dry run all follow the same steps: announce the action in the
/// ``NodeClaims``, execute its ``checks(for:)``, call ``admit(_:given:records:)``, and call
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

        package static let portProbe = ProbeRequest.Question.tcp(port: "broker")

        package var isEmpty: Bool {
            self == Checks()
        }

        /// A request to a shared host can concern the quorums of several clusters.
        fileprivate mutating func add(_ voters: [NodeName], as role: RoleTraits) {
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
    package var holdRules: HoldRules
    private let isForMassFailure: Bool
    private let isAdHoc: Bool
    private let panicThreshold: Int
    /// The number of actions that changed each target, including those in progress.
    private var changed: [NodeName: Int] = [:]
    private var hasActed = false

    /// - Parameters:
    ///   - binding: The run.
    ///   - isUnattended: Whether the panic threshold and the default blast-radius limits apply.
    ///   - panicThreshold: The configured threshold, in percent.
    ///   - earlier: The changes that the run made before it was resumed.
    package init(_ binding: RunBinding, isUnattended: Bool, panicThreshold: Int, after earlier: [Action] = []) {
        self.inventory = binding.inventory
        self.isUnattended = isUnattended
        self.holdRules = HoldRules(binding, isTriggered: isUnattended)
        self.isForMassFailure = binding.plan.isForMassFailure
        self.isAdHoc = binding.plan.isAdHoc
        self.panicThreshold = panicThreshold
        self.hasActed = !earlier.isEmpty
        for target in earlier.compactMap({ $0.changedTarget(in: binding.inventory) }) {
            self.changed[target] = 1
        }
    }

    private var isJob: Bool { self.holdRules.binding.isScheduled == true }

    /// The limits that apply to this run; an ad-hoc command has had no review, so it gets those of a triggered run.
    package func limits(_ configured: BlastRadiusLimits) -> BlastRadiusLimits {
        self.isUnattended || self.isAdHoc ? configured.unattended : configured
    }

    // MARK: Checks

    private struct Rules {
        var quorums: [QuorumMargin]
        var lostQuorum: LostQuorumRule?
        var peers: PeerGroupMargin?
        var keepsPartitions: Bool
    }

    private func rules(for act: Action, on node: Node) -> Rules {
        let cluster = self.inventory.cluster(of: node)
        return Rules(
            quorums: QuorumMargin.all(taking: node, in: cluster),
            lostQuorum: self.isForMassFailure ? nil : LostQuorumRule(for: act, on: node, in: cluster),
            peers: self.isUnattended
                ? PeerGroupMargin(taking: node, in: cluster, threshold: self.panicThreshold) : nil,
            keepsPartitions: node.hasPartitionMonitor || node.isBroker && self.isUnattended
        )
    }

    package func checks(for act: Action) -> Checks {
        var checks = Checks()
        var monitored: Set<NodeName> = []
        for node in act.effectClass.takesDown ? act.changedNodes(in: self.inventory) : [] {
            let rules = self.rules(for: act, on: node)
            for margin in rules.quorums {
                checks.add(margin.voters, as: margin.role)
                monitored.formUnion(margin.voters)
            }
            if let rule = rules.lostQuorum {
                checks.add(rule.voters, as: rule.role)
                checks.ports.append(node.name)
            }
            monitored.formUnion(rules.peers?.company ?? [])
            if rules.keepsPartitions {
                checks.brokers.append(node.name)
            }
        }
        checks.monitored = monitored.sorted()
        return checks
    }

    // MARK: Decision

    /// Counts the action against the blast-radius limits and returns `nil`, or returns the reason why it must not be sent.
    package mutating func admit(
        _ ticket: inout NodeClaims.Ticket,
        given evidence: Evidence,
        records: inout NodeClaims
    ) -> String? {
        guard ticket.act.effectClass.isMutating else {
            return nil
        }
        let target = ticket.act.changedTarget(in: self.inventory)
        let refusal =
            self.holdRules.obstacle(to: ticket.act, in: records, at: evidence.now)?.text
            ?? self.leftOutRefusal(ticket.act)
            ?? evidence.observations.flatMap { self.availabilityRefusal(ticket, $0, records, at: evidence.now) }
            ?? target.flatMap { self.blastRadiusRefusal($0, evidence, records) }
            ?? evidence.freeze
            ?? self.connectivityRefusal(ticket.act.effectClass, evidence.connectivityProblem)
        if refusal == nil {
            self.count(&ticket, at: evidence.now, records: &records)
        }
        return refusal
    }

    /// Counts an action against the blast-radius limits without checking it, as for one that was already sent.
    package mutating func count(_ ticket: inout NodeClaims.Ticket, at moment: Instant, records: inout NodeClaims) {
        if let target = ticket.act.changedTarget(in: self.inventory) {
            self.changed[target, default: 0] += 1
            records.count(&ticket, changing: target, isJob: self.isJob, at: moment)
        }
    }

    /// Returns the report with which the run pauses for a hold, or `nil` if no hold is in the way or the run fails at it.
    ///
    /// A triggered run pauses only to finish work that it has begun. Otherwise its trigger decides again after the hold.
    package func deferral(of act: Action, at moment: Instant, records: inout NodeClaims) -> CommandReport? {
        let binding = self.holdRules.binding
        guard binding.followsThirdRules, self.hasActed || !self.holdRules.isTriggered,
            let obstacle = self.holdRules.obstacle(to: act, in: records, at: moment), obstacle.hold.isActive(at: moment)
        else {
            return nil
        }
        let isMutual = obstacle.hold.run.map { records.wait(binding.run, for: $0) } ?? false
        let remark = isMutual ? ", which in turn waits for this run, so one of them must be cancelled" : ""
        return CommandReport(deferredBy: .hold, reason: obstacle.text + remark)
    }

    /// Returns the report for a change that has lost its reason in a run of version 0.3.0: a question, or the end of a
    /// triggered run that has changed nothing.
    package func deferral(forLapse lapse: String) -> CommandReport {
        let isObsolete = self.holdRules.isTriggered && !self.hasActed && self.changed.isEmpty
        return CommandReport(deferredBy: isObsolete ? .obsolete : .changed, reason: lapse)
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

    /// A command for another target can still reach a node that is left out, through its machine or its URL.
    private func leftOutRefusal(_ act: Action) -> String? {
        self.holdRules.binding.leftOut.flatMap { act.concernedNodes(in: self.inventory).first(where: $0.contains) }
            .map { "the command would change \($0), which is left out of this run" }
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
        if !wasSent, let target = ticket.counted?.target {
            let left = (self.changed[target] ?? 1) - 1
            self.changed[target] = left > 0 ? left : nil
        }
    }

    private func availabilityRefusal(
        _ ticket: NodeClaims.Ticket,
        _ seen: Observations,
        _ records: NodeClaims,
        at moment: Instant
    ) -> String? {
        guard ticket.act.effectClass.takesDown else {
            return nil
        }
        let held = self.holdRules.absentNodes(under: records.holds(at: moment), at: moment)
        for node in ticket.nodes {
            let rules = self.rules(for: ticket.act, on: node)
            let absent = ticket.absent.subtracting([node.name])
            let quorumRefusals = rules.quorums.compactMap { margin in
                margin.refusal(
                    direct: seen.voters[margin.role] ?? [],
                    monitored: seen.monitored,
                    besides: absent,
                    held: held
                )
            }
            let refusal =
                quorumRefusals.first
                ?? rules.lostQuorum.flatMap { $0.refusal(voters: seen.voters[$0.role] ?? [], ports: seen.ports) }
                ?? rules.peers?.refusal(seeing: seen.monitored, besides: absent.union(held))
            if let refusal {
                return refusal
            }
            if rules.keepsPartitions,
                let refusal = self.partitionRefusal(node, kept: seen.partitionsKept[node.name], ticket.inProgress)
            {
                return refusal
            }
        }
        return nil
    }

    /// An unknown count refuses nothing: without a controller it is always unknown, and brokers may have to be stopped then.
    private func partitionRefusal(_ broker: Node, kept count: Int?, _ inProgress: Set<NodeName>) -> String? {
        let others = inProgress.sorted().compactMap { self.inventory[$0] }.filter { $0.cluster == broker.cluster }
        if count != nil || broker.hasPartitionMonitor,
            let other = others.first(where: { $0.name != broker.name && $0.isBroker })
        {
            return "\(other.name) is being stopped, so the in-sync replicas are unknown until that has finished"
        }
        guard let count, count > 0 else {
            return nil
        }
        return
            "without \(broker.name), \(count.counted("partition")) would have too few in-sync replicas to "
            + "accept writes (min.insync.replicas)"
    }

    private func blastRadiusRefusal(_ target: NodeName, _ evidence: Evidence, _ records: NodeClaims) -> String? {
        let limits = self.limits(evidence.limits)
        let changed = Set(self.changes(self.changed, inClusterOf: target).keys)
        if self.changed[target] == nil, let refusal = limits.refusal(of: target, after: changed, in: self.inventory) {
            return refusal
        }
        var recent = self.changes(records.lastChanges, inClusterOf: target)
        // Jobs do not use up the default limit of repairs.
        if !self.isJob, evidence.limits.together == nil {
            recent = recent.filter { $0.key == target || !$0.value.isByJob }
        }
        return limits.together?.refusal(of: target, after: recent.mapValues(\.at), in: self.inventory, at: evidence.now)
    }

    /// A host outside every cluster counts as part of the run's own.
    private func changes<Value>(_ all: [NodeName: Value], inClusterOf target: NodeName) -> [NodeName: Value] {
        guard self.inventory.members != nil || !self.nodesElsewhere.isEmpty else {
            return all
        }
        func cluster(of name: NodeName) -> String? {
            if let node = self.inventory[name] { node.cluster } else { self.inventory.home }
        }
        let own = cluster(of: target)
        return all.filter { !self.nodesElsewhere.contains($0.key) && cluster(of: $0.key) == own }
    }

    /// While our connectivity is suspect, an unattended run changes nothing.
    ///
    /// It may still start what it stopped, and clean up.
    private func connectivityRefusal(_ effect: EffectClass, _ connectivityProblem: String?) -> String? {
        self.dependsOnConnectivity(effect) ? connectivityProblem : nil
    }

    /// Whether ``Evidence/blindness`` can affect the decision about an action of this class.
    package func dependsOnConnectivity(_ effect: EffectClass) -> Bool {
        self.isUnattended && !(self.hasActed && (effect == .starts || effect == .changes))
    }
}

extension Node {
    fileprivate var isBroker: Bool {
        self.hasPartitionMonitor || self.has(.kafkaBroker)
    }

    /// Whether it is a broker, or a combined node, with a kafka monitor.
    fileprivate var hasPartitionMonitor: Bool {
        self.allMonitors.contains { if case .kafka = $0.probe { true } else { false } }
            && (self.has(.kafkaBroker) || !self.has(.kraftController))
    }
}

extension Freeze {
    /// The reason why an action is not sent during this freeze.
    package var refusal: String {
        "\(self.text); run '\(self.remedy)' to lift the freeze"
    }
}
