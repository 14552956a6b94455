// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunPlan
import RunVocabulary
import Synchronization

/// A step of the plan as machines read it: one reference, with what they ask of it at every event worked out once.
final class PlannedStep: Hashable, Sendable {
    let id: StateID
    let state: PlanState
    let verb: String
    /// What its first visit is called, where nothing is around it.
    let key: StepKey
    /// How its act is carried out; nothing for a step that does not act.
    let acting: ActionSpecification?
    let changesTheWorld: Bool
    /// What decides when the step begins, as far as it reads facts of nodes.
    let readsAtEntry: [Expression]
    /// How the targets of its command are shared out.
    let batch: Batch
    /// Of a `choose`: what is said when a branch is taken, in the order of the branches.
    let choices: [String]
    private let lazyReach = AtomicLazyReference<Reach>()

    private final class Reach: Sendable {
        let reach: ApprovalScope

        init(_ reach: ApprovalScope) {
            self.reach = reach
        }
    }

    init(_ state: PlanState, _ id: StateID) {
        self.id = id
        self.state = state
        self.verb = state.action.verb
        self.key = StepKey(state.step.text)
        self.acting = state.action.acting
        self.changesTheWorld = state.action.effect?.changesTheWorld ?? false
        self.readsAtEntry = state.preparedExpressions.filter { !$0.reads.isEmpty }
        if case .run(let action) = state.action { self.batch = action.batch } else { self.batch = .oneByOne }
        if case .choose(let action) = state.action {
            self.choices = action.branches.map(\.reason)
        } else {
            self.choices = []
        }
    }

    /// Of a gate: what is behind it.
    ///
    /// It is worked out when somebody first comes to the gate, since that takes a walk through the plan.
    func reach(in plan: Plan) -> ApprovalScope {
        (self.lazyReach.load() ?? self.lazyReach.storeIfNil(Reach(ApprovalScope(of: self.id, in: plan)))).reach
    }

    /// Whether an act that was done, and whose effect did not show, may be sent once more: a service can be told twice to start.
    var mayBeDoneAgain: Bool {
        if case .run(let action) = self.state.action, case .service = action.command { return true }
        return self.acting?.repeating == .safe
    }

    var isRequest: Bool {
        if case .request = self.state.action { true } else { false }
    }

    static func == (left: PlannedStep, right: PlannedStep) -> Bool {
        left === right || left.id == right.id && left.state == right.state
    }

    func hash(into hasher: inout Hasher) {
        hasher.combine(self.id)
    }
}

/// What a run is bound to, behind one reference.
final class SharedBinding: Hashable, Sendable {
    let binding: RunBinding
    /// By region and place in it.
    private let steps: [[PlannedStep]]
    /// Of the nodes of the inventory, in its order.
    let nodeNames: [NodeName]
    /// The nodes of the inventory as expressions see them before anybody has looked at them, in its order.
    let unseenNodes: [CELValue]

    init(_ binding: RunBinding) {
        self.binding = binding
        self.steps = binding.plan.regions.indices.map { region in
            binding.plan.regions[region].states.enumerated().map { index, state in
                PlannedStep(state, StateID(region: RegionID(region), index: index))
            }
        }
        let nodes = binding.inventory.nodes
        self.nodeNames = nodes.map(\.name)
        self.unseenNodes = nodes.indices.map { NodeValue.value(ofNodeAt: $0, in: nodes, seen: nil) }
    }

    subscript(id: StateID) -> PlannedStep {
        self.steps[id.region.index][id.index]
    }

    /// So many names are sooner looked through than halved.
    private static let fewNodes = 16

    /// Where a node stands in the inventory.
    func place(of node: NodeName) -> Int? {
        self.nodeNames.count > Self.fewNodes
            ? self.binding.inventory.position(of: node) : self.nodeNames.firstIndex(of: node)
    }

    func isEmpty(_ region: RegionID) -> Bool {
        self.steps[region.index].isEmpty
    }

    static func == (left: SharedBinding, right: SharedBinding) -> Bool {
        left === right || left.binding == right.binding
    }

    func hash(into hasher: inout Hasher) {
        hasher.combine(self.binding.run)
    }
}
