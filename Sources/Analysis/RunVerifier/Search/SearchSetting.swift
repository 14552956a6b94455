// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunCore
import RunPlan
import RunVocabulary

/// The immutable data of a search, behind one reference so that passing it is cheap.
final class SearchSetting: Sendable {
    /// The nodes that an `at_most` property covers.
    struct Limited: Sendable {
        var property: Property
        var most: Int
        var nodes: [Int]
    }

    let binding: RunBinding
    let assumptions: Assumptions
    let rules: ClusterModel
    /// A bit for each member.
    let membersMask: UInt16
    let properties: PropertyRules
    let oracle: Oracle
    let harm: KafkaHarm
    let view: PlanRelevance
    let limited: [Limited]
    let deadlinePolicy: DeadlinePolicy
    /// The node bit mask of each selection, by name.
    private let selections: [String: UInt16]
    /// The states that probe partition replication or may wipe a replica.
    private let asksReplication: Set<StateID>
    /// Those states, and all states that probe a broker.
    private let asksMetadata: Set<StateID>
    /// Brokers and quorum nodes, a bit each: Kafka's metadata depends on the order in which they change.
    let kafkaNodes: UInt16
    /// States that start, stop or wipe members.
    private let touchesMembers: Set<StateID>
    /// Whether any property is checked on the true cluster state instead of the run's knowledge.
    let checksTrueState: Bool
    /// The packed fault budget.
    let limits: UInt16

    init(_ binding: RunBinding, _ assumptions: Assumptions, deadlinePolicy: DeadlinePolicy) {
        let rules = ClusterModel(binding.inventory, kafka: assumptions.kafkaWithDisks)
        let plain = PropertyRules(binding.plan)
        var runState = RunSearchState(binding)
        _ = try? runState.handle(.started, plain)
        var limited: [Limited] = []
        for (index, property) in binding.plan.properties.enumerated() {
            if case .atMost(let most, let selection) = property {
                let nodes = runState.machine.nodes(selectedBy: selection).compactMap { rules.index(of: $0) }
                limited.append(Limited(property: .own(index), most: most, nodes: nodes))
            }
        }
        let names = binding.plan.selections.map {
            ($0.name, rules.mask(runState.machine.nodes(selectedBy: $0.name).compactMap { rules.index(of: $0) }))
        }
        self.selections = Dictionary(names) { first, _ in first }
        let outages = OutageRules(
            plain.places,
            PlanPreview(of: binding),
            rules,
            selections: self.selections,
            batches: RollingBatches(binding, roleSizes: assumptions.roleSizes),
            waivers: assumptions.waivers
        )
        let properties = PropertyRules(binding.plan, outages: outages, assumptions)
        let asksReplication = Self.touching(rules.brokers.map(rules.name), by: [.wipes], binding)
            .union(
                binding.plan.states.filter { $0.state.action.kafkaQuestions?.contains(.replication) == true }.map(\.id)
            )
        self.asksReplication = asksReplication
        self.asksMetadata = asksReplication.union(
            binding.plan.states.filter { $0.state.action.kafkaQuestions.map { $0 != [.quorum] } ?? false }.map(\.id)
        )
        self.kafkaNodes = rules.brokers.isEmpty ? 0 : rules.mask(rules.brokers + rules.members + rules.controllers)
        self.touchesMembers = Self.touching(
            rules.members.map(rules.name),
            by: [.starts, .stops, .restarts, .wipes],
            binding
        )
        self.deadlinePolicy = deadlinePolicy
        self.binding = binding
        self.assumptions = assumptions
        self.rules = rules
        self.membersMask = rules.mask(rules.members)
        self.properties = properties
        self.oracle = Oracle(binding, assumptions)
        self.harm = KafkaHarm(binding, rules)
        self.view = PlanRelevance(of: binding.plan, guessesTime: assumptions.guesses)
        self.limited = limited
        self.limits = assumptions.packed
        self.checksTrueState = properties.nevers.contains(where: \.isAboutTruth)
    }

    /// The run before its first event.
    var firstRunState: RunSearchState {
        RunSearchState(self.binding, isTerse: self.view.allowsTerseReasons)
    }

    private static func touching(_ nodes: [NodeName], by effects: [EffectClass], _ binding: RunBinding) -> Set<StateID>
    {
        let steps = PlanPreview(of: binding).steps.filter { step in
            let effect = step.state.action.acting?.effect ?? .reads
            return effects.contains(effect)
                && step.targets?.candidates.contains { nodes.contains($0) } ?? false
        }
        let places = Set(steps.map(\.state.place))
        return Set(binding.plan.states.filter { places.contains($0.state.place) }.map(\.id))
    }

    /// The fields that reveal a member's data or the leader.
    private static let dataFields = ClusterModel.leaderFields.union([
        "data", "epoch", "zxid", "first_record_time", "last_record_time", "node_count", "cluster_id", "mode",
    ])

    /// Returns the nodes whose changes can affect an action.
    ///
    /// The replica that stays in an ISR depends on the order of failures.
    func neighbours(of act: Action) -> UInt16 {
        let target = act.target.flatMap(self.rules.index).map { [$0] } ?? []
        let nodes = self.rules.neighbours(of: target, asksCluster: false)
        return act.effectClass.takesDown && !self.asksReplication.isEmpty ? self.rules.everything(behind: nodes) : nodes
    }

    /// Whether a step ahead depends on which brokers are listed or in sync.
    func readsMetadata(from live: PlanRelevance.Live) -> Bool {
        !self.asksMetadata.isDisjoint(with: live.states)
    }

    func fingerprint(of runState: RunSearchState) -> StateFingerprint {
        runState.fingerprint(self.view, self.properties)
    }

    /// Returns the relevant part of the cluster state from this position in the plan.
    ///
    /// `nil` stands for an ended run.
    func keeping(_ live: PlanRelevance.Live?) -> RelevanceMask {
        let all = self.rules.mask(self.rules.kinds.indices)
        guard self.assumptions.isReduced, !self.checksTrueState else {
            return .everything
        }
        var nodes: UInt16 = 0
        if let live {
            nodes = live.selections.map { $0.reduce(0) { $0 | (self.selections[$1] ?? 0) } } ?? all
        }
        for limit in self.limited where nodes & self.rules.mask(limit.nodes) != 0 {
            nodes |= self.rules.mask(limit.nodes)
        }
        nodes = self.rules.everything(behind: nodes)
        let isReplicationRead = live.map { !self.asksReplication.isDisjoint(with: $0.states) } ?? false
        let isDataRead =
            live.map { live in
                !self.touchesMembers.isDisjoint(with: live.states)
                    || self.view.reads(anyOf: Self.dataFields, from: live)
            } ?? false
        var keeping = RelevanceMask(bits: SIMD16(repeating: 0), whileOursAreEmpty: SIMD16(repeating: 0))
        for (index, kind) in self.rules.kinds.enumerated() {
            let isLimited = self.limited.contains { $0.nodes.contains(index) }
            var bits: UInt16 = isLimited ? .max : ~NodeState.downByUsBit
            if kind == .broker, !isReplicationRead {
                bits &= ~NodeState.replicaBits
            }
            let isKept = nodes & 1 << UInt16(index) != 0
            keeping.bits[index] = isKept ? bits : 0
            if kind == .member, isKept, !isDataRead {
                keeping.bits[index] &= ~NodeState.diskBits
                keeping.marks[index] = NodeState.abstractedBit
            }
            keeping.whileOursAreEmpty[index] = kind == .member ? bits : 0
        }
        return keeping
    }

    /// Returns the violations in a transition between two cluster states, regardless of the run's knowledge.
    func findings(_ before: AbstractCluster, _ after: AbstractCluster) -> [Finding] {
        guard before != after else {
            return []
        }
        var findings: [Finding] = []
        for limit in self.limited {
            let down = limit.nodes.filter { after[$0].isDownByUs }
            if down.count > limit.most {
                let names = down.map { self.rules.name($0).text }.joined(separator: ", ")
                findings.append(Finding(property: limit.property, text: "the run has taken down \(names)"))
            }
        }
        for index in self.rules.kinds.indices where after[index].isHarmedByUs && !before[index].isHarmedByUs {
            if self.rules.keepsLog(index), after[index].phase == .up {
                let text = "controllers without the metadata log elect a leader, after the run started an empty one"
                findings.append(Finding(property: .noDataIsLostByUs, text: text))
                continue
            }
            guard after[index].holdsData, self.rules.kinds[index] != .broker else {
                let name = self.rules.name(index)
                let text = "the run wiped \(name), which had the last copy of the data"
                findings.append(Finding(property: .noDataIsLostByUs, text: text))
                continue
            }
            guard after[index].isForked else {
                let text =
                    "\(self.rules.name(index)) is truncated to older data, after the run let an empty member vote"
                findings.append(Finding(property: .noDataIsLostByUs, text: text))
                continue
            }
            let what =
                before[index].holdsData
                ? "\(self.rules.name(index)) is truncated to a history that other members started from empty"
                : "\(self.rules.name(index)) starts an empty history while another member holds the data"
            findings.append(
                Finding(property: .noDataIsLostByUs, text: "\(what), after the run started an empty member")
            )
        }
        return findings
    }
}

extension PlanAction {
    fileprivate var kafkaQuestions: [KafkaProbeSpec]? {
        let probe: ProbeSpecification? =
            switch self {
            case .probe(let action): action.probe
            case .wait(let action): action.probe
            case .run(let action): action.verify?.probe
            case .request(let action): action.verify?.probe
            case .approve, .confirm, .notify, .choose, .parallel, .forEach, .call, .set, .pause, .finish: nil
            }
        return if case .kafka(let ask) = probe { ask } else { nil }
    }
}
