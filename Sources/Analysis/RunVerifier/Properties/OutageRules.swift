// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunCore
import RunPlan
import RunVocabulary
import RunbookCompiler

/// The nodes and steps that the warnings concern, with sets of nodes as bit masks.
struct OutageRules: Sendable {
    struct Group: Sendable {
        let role: String
        let nodes: UInt16
        /// Whether the model has all nodes of the role, because the runbook selects them all.
        let isWhole: Bool
    }

    let model: ClusterModel
    let groups: [Group]
    let batches: RollingBatches
    /// The nodes that may be down together, because the runbook says so or limits them with `at_most`.
    let mayOverlap: UInt16
    let mayStayStopped: UInt16
    /// The nodes that a step may wipe, and those that may run while it does.
    let wiped: UInt16
    let mayBeWipedLive: UInt16
    /// The steps that delete records through a Kafka tool, which needs a running broker.
    let toolSteps: Set<StepName>
    /// The nodes that a step may fence, and so keep down on purpose.
    let fenced: UInt16
    let places: StepLocations
    let oversights: OversightRules
    /// Whether a step drains or returns nodes.
    let hasTraffic: Bool
    let evidence: [StepName: ReturnEvidence]
    /// The steps at which a comment waives each rule.
    private let waived: [SharedRule: Set<StepName>]
    /// The states that can take a node down or return it to service.
    let takingDown: [StateID]
    /// The states whose `wait` or `verify` may or may not show a node to be back.
    let waiting: [StateID]
    /// The batch sizes or `serial` of each step that has them; a computed one counts as all nodes.
    private let widths: [StepName: [TargetCount]]
    private let selections: [(name: String, nodes: UInt16)]

    init(
        _ places: StepLocations,
        _ preview: PlanPreview,
        _ model: ClusterModel,
        selections: [String: UInt16],
        batches: RollingBatches,
        waivers: Waivers
    ) {
        self.batches = batches
        self.waived = SharedRule.allCases.reduce(into: [:]) { $0[$1] = places.steps(waiving: $1, waivers) }
        let plan = places.plan
        func targets(of effect: EffectClass) -> UInt16 {
            let steps = preview.steps.filter {
                $0.state.action.acting?.effect == effect && !$0.state.needsRunningBroker
            }
            return model.mask(steps.flatMap { $0.targets?.candidates ?? [] }.compactMap(model.index))
        }
        func nodes(of names: [String]?) -> UInt16 {
            names?.reduce(0) { $0 | selections[$1, default: 0] } ?? 0
        }
        let all = model.inventory.nodes
        self.model = model
        self.selections = selections.sorted { $0.key < $1.key }.map { ($0.key, $0.value) }
        self.groups = Set(all.flatMap(\.roles)).sorted().map { role in
            Group(
                role: role,
                nodes: model.mask(all.indices.filter { all[$0].roles.contains(role) }),
                isWhole: plan.allSelections.contains { $0.role == role && $0.isWholeRole }
            )
        }
        let limited = plan.properties.compactMap { if case .atMost(_, let name) = $0 { name } else { nil } }
        self.mayOverlap = plan.isForMassFailure ? .max : nodes(of: plan.assumptions?.fullStop) | nodes(of: limited)
        self.mayStayStopped = nodes(of: plan.assumptions?.leftStopped)
        self.mayBeWipedLive = nodes(of: plan.assumptions?.liveWipes)
        (self.wiped, self.fenced) = (targets(of: .wipes) & ~self.mayBeWipedLive, targets(of: .fences))
        self.toolSteps = Set(plan.states.filter(\.state.needsRunningBroker).map(\.state.step))
        (self.places, self.oversights) = (places, OversightRules(plan))
        self.hasTraffic = plan.states.contains { $0.state.drains != nil || $0.state.returns != nil }
        self.takingDown = plan.states.filter {
            $0.state.action.acting?.effect.takesDown == true || $0.state.returns != nil
        }.map(\.id)
        self.waiting = plan.states.filter(\.state.waitsForOneServer).map(\.id)
        var (evidence, widths): ([StepName: ReturnEvidence], [StepName: [TargetCount]]) = ([:], [:])
        for (_, state) in plan.states {
            switch state.action {
            case .run(let action):
                widths[state.step] =
                    (action.batch.ramp ?? []) + [action.batch.computedSize == nil ? action.batch.size : .percent(100)]
            case .forEach(let action):
                widths[state.step] = [action.computedSerial == nil ? action.serial : .percent(100)]
            default: break
            }
            evidence[state.step] = state.returnEvidence ?? evidence[state.step]
        }
        (self.evidence, self.widths) = (evidence, widths)
    }

    /// Whether a wipe is one `find` for old files, on a node that is neither a broker nor a voter.
    func onlyPrunes(_ act: Action) -> Bool {
        guard case .arguments(let words) = act.command, let node = act.target.flatMap({ self.model.inventory[$0] })
        else {
            return false
        }
        return !node.has(.kafkaBroker) && self.model.inventory.quorums(of: node).isEmpty && SharedRule.onlyPrunes(words)
    }

    func waives(_ rule: SharedRule, in steps: [StepName]) -> Bool {
        self.waived[rule]?.isDisjoint(with: steps) == false
    }

    func bit(of node: NodeName?) -> UInt16 {
        node.flatMap(self.model.index).map { 1 << UInt16($0) } ?? 0
    }

    func bits(of nodes: [NodeName]) -> UInt16 {
        nodes.reduce(0) { $0 | self.bit(of: $1) }
    }

    func list(_ nodes: UInt16) -> String {
        self.names(nodes).map(\.text).joined(separator: ", ")
    }

    func finding(_ kind: VerificationReport.Warning.Kind, at step: StepKey?, _ text: String, help: String) -> Finding {
        Finding(property: .warning(kind), text: text, help: help, spot: step.flatMap { self.places[$0] })
    }

    func names(_ nodes: UInt16) -> [NodeName] {
        self.model.kinds.indices.filter { nodes & 1 << UInt16($0) != 0 }.map(self.model.name)
    }

    /// Returns the number of nodes of a group that a step, inside these steps, is written to take down at once.
    func width(of steps: [StepName], in group: Group) -> Int {
        let size = group.nodes.nonzeroBitCount
        let widest = steps.compactMap { step in self.widths[step]?.map { $0.resolved(of: size) }.max() }
        return widest.reduce(1) { min(size, $0 * $1) }
    }

    static let smallerBatch =
        "set 'batch' or 'serial' to 1 or a share such as 50%; if the role has more nodes than this model, "
        + "write 'assume: { nodes: { SELECTION: N } }' with one more than the batch"

    /// Says how to declare that an outage of these nodes is intended.
    func declaration(_ key: String, for nodes: UInt16) -> String {
        let written =
            self.selections.filter { !$0.name.contains(".") } + self.selections.filter { $0.name.contains(".") }
        let names =
            written.first { $0.nodes & nodes == nodes }.map { [$0.name] }
            ?? written.filter { $0.nodes & nodes != 0 }.map(\.name)
        return names.isEmpty
            ? "if that is intended, select the nodes in 'targets' and name them in 'assume: { \(key): […] }'"
            : "if that is intended, write 'assume: { \(key): [\(names.joined(separator: ", "))] }'"
    }
}

extension PlanState {
    fileprivate var needsRunningBroker: Bool {
        self.uses.map { !$0.contains(KafkaTools.filesEntry) && !$0.contains("kafka-storage") } ?? false
    }

    /// Whether it has a `wait` or a `verify` that does not ask Kafka or ZooKeeper about the cluster.
    fileprivate var waitsForOneServer: Bool {
        self.action.verb != "probe" && self.action.probe.map { ![.kafka, .zookeeper].contains($0.descriptor) } == true
    }
}
