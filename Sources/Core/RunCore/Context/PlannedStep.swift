// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunPlan
import RunVocabulary
import Synchronization

/// A plan step with precomputed properties that the machines need on every event, behind one reference.
final class PlannedStep: Hashable, Sendable {
    let id: StateID
    let state: PlanState
    let verb: String
    /// Its name in the reasons of unknown values.
    let name: String
    /// The key of its first visit at the top level.
    let key: StepKey
    /// The specification of its action, or `nil` for a step without one.
    let acting: ActionSpecification?
    let isMutating: Bool
    /// Whether it is a change, or has one in its lists.
    let containsChange: Bool
    /// The expressions that are evaluated on entry and read node facts.
    let readsAtEntry: [Expression]
    /// The batching of its command's targets.
    let batch: Batch
    /// For a `choose`, the description of each branch, in order.
    let choices: [String]
    /// Whether its record has ``DeclaredFields``.
    let hasDeclaredFields: Bool
    private let guess: EffectGuess?
    private let lazyReach = AtomicLazyReference<Reach>()

    private final class Reach: Sendable {
        let reach: ApprovalScope

        init(_ reach: ApprovalScope) {
            self.reach = reach
        }
    }

    init(_ state: PlanState, _ id: StateID, in binding: RunBinding) {
        self.name = state.words
        self.id = id
        self.state = state
        self.verb = state.action.verb
        self.key = StepKey(state.step.text)
        self.acting = state.action.acting
        self.isMutating = state.action.effect?.isMutating ?? false
        self.containsChange = binding.plan.holds(in: state) { $0.action.effect?.isMutating ?? false }
        self.readsAtEntry = state.preparedExpressions.filter { !$0.reads.isEmpty }
        if case .run(let action) = state.action { self.batch = action.batch } else { self.batch = .oneByOne }
        self.guess = state.action.guess
        self.hasDeclaredFields = state.action.gate != nil || state.outputs != nil || state.action.callOutputs != nil
        if case .choose(let action) = state.action {
            self.choices = action.branches.map(\.reason)
        } else {
            self.choices = []
        }
    }

    /// Returns a gate's approval scope.
    ///
    /// It is computed on first use, because that requires a traversal of the plan.
    func reach(in plan: Plan) -> ApprovalScope {
        (self.lazyReach.load() ?? self.lazyReach.storeIfNil(Reach(ApprovalScope(of: self.id, in: plan)))).reach
    }

    /// Whether a completed action whose effect was not verified may be sent again.
    ///
    /// Service commands always may.
    var mayBeResent: Bool {
        if case .run(let action) = self.state.action, case .service = action.command { return true }
        return self.acting?.repeating == .safe
    }

    /// Returns its action's effect on a target.
    ///
    /// No wipe or takedown is inferred from a path or a unit that no node uses.
    func effect(on target: NodeName?, _ context: RunContext) -> EffectClass? {
        if let guess = self.guess {
            return guess.effect(on: target.flatMap { context.inventory[$0] }, in: context.inventory)
        }
        return self.acting?.effect
    }

    /// The service that its command controls, if it names one.
    var service: String? {
        if case .run(let action) = self.state.action, case .service(let name, _) = action.command { name } else { nil }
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

/// A run's immutable binding and derived data, behind one reference.
final class SharedBinding: Hashable, Sendable {
    let binding: RunBinding
    /// The steps by region and index.
    private let steps: [[PlannedStep]]
    /// The node names in inventory order.
    let nodeNames: [NodeName]
    /// The values of the nodes before any probe, in inventory order.
    let unobservedNodes: [CELValue]
    /// The cost limit of one evaluation, far above any reasonable condition and far below a noticeable pause.
    ///
    /// It grows with `max_output`, so that expressions can read what the run keeps.
    let costLimit: Int
    /// The functions of the plan's expressions, with its time zones and the names that hold output.
    let functions: CELHostFunctions
    /// Whether a called runbook returns nodes.
    let hasNodeOutputs: Bool
    /// The steps whose results an undo reads; empty if undos see no later steps.
    let stepsReadByUndos: Set<StepName>
    /// The lists that have a handler after whose steps they fail.
    let listsFailedByHandlers: Set<RegionID>

    init(_ binding: RunBinding) {
        self.binding = binding
        self.steps = binding.plan.regions.indices.map { region in
            binding.plan.regions[region].states.enumerated().map { index, state in
                PlannedStep(state, StateID(region: RegionID(region), index: index), in: binding)
            }
        }
        self.costLimit = 1_000_000 + (self.steps.joined().compactMap(\.state.maxOutput).max() ?? 0)
        self.functions = HostFunctions.table.with(zonesOf: binding.plan).with(outputNames: binding.plan.outputNames)
        self.hasNodeOutputs = self.steps.joined().contains { step in
            step.state.action.callOutputs?.declared.contains { $0.kind == .node || $0.kind == .nodes } ?? false
        }
        let undos = binding.plan.regions.filter { $0.role == .undo }
        let paths = undos.flatMap(\.states).flatMap { $0.decidingExpressions.map(\.cel) + $0.commandExpressions }
            .flatMap(\.referencedPaths).map(\.path)
        self.stepsReadByUndos = Set(paths.filter { $0.count > 1 && $0[0] == "steps" }.map { StepName($0[1]) })
        self.listsFailedByHandlers = Set(
            self.steps.joined().filter { $0.state.routes.succeeded == .fail && $0.verb != "finish" }.map(\.id.region)
        )
        let nodes = binding.inventory.nodes
        self.nodeNames = nodes.map(\.name)
        self.unobservedNodes = nodes.indices.map { NodeValue.value(ofNodeAt: $0, in: nodes, seen: nil) }
    }

    subscript(id: StateID) -> PlannedStep {
        self.steps[id.region.index][id.index]
    }

    /// Up to this many nodes, linear search is faster than binary search.
    private static let linearSearchLimit = 16

    /// Returns a node's index in the inventory.
    func place(of node: NodeName) -> Int? {
        self.nodeNames.count > Self.linearSearchLimit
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
