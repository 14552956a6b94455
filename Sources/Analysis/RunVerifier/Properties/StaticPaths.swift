// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunPlan
import RunVocabulary

/// The parts of a plan that a run can enter when some parameters and settings are known and nothing else is.
///
/// Conditions are evaluated with every probe result unknown. The plan is walked twice, the second time with many more
/// nodes in each role, so that a branch is not ruled out only because the simulated cluster is small.
struct StaticPaths {
    enum Part: Hashable {
        /// The step does its work: its `when` and its `require` hold.
        case work(StateID)
        case skip(StateID)
        /// A `choose` leads to the state at this index of its region.
        case branch(StateID, Int)
    }

    private typealias Scope = [String: CELValue]

    private static let extraNodes = 64
    private static let unknown = CELValue.unknown(CELUnknown("known only during a run"))

    private(set) var parts: Set<Part> = []
    /// The indices of the `never` properties whose condition can be false at their step.
    private(set) var openConditions: Set<Int> = []
    private(set) var openConditionsWithMoreNodes: Set<Int> = []
    private let plan: Plan
    /// `nil` if the nodes are unknown.
    private let binding: RunBinding?
    private let assumptions: Assumptions
    private let known: Set<String>?
    /// Variables with more than one `set`, whose value depends on the path.
    private var reassigned: Set<String> = []
    private var extraNames: [String] = []

    /// Walks the plan with the values in `known`, named `parameters.NAME` and `settings.NAME`.
    ///
    /// If `known` is `nil`, the arguments of calls and the Kafka mode are unknown too.
    init(_ plan: Plan, _ verification: Verification, knowing known: Set<String>?) {
        self.init(plan, verification.binding, verification.assumptions, knowing: known)
    }

    /// Walks the plan with only the arguments of its calls known.
    init(_ plan: Plan) {
        self.init(plan, nil, Assumptions(), knowing: [])
    }

    private init(_ plan: Plan, _ binding: RunBinding?, _ assumptions: Assumptions, knowing known: Set<String>?) {
        self.plan = plan
        self.binding = binding
        self.assumptions = assumptions
        self.known = known
        var assigned: Set<String> = []
        for case .set(let values) in plan.states.map(\.state.action) {
            self.reassigned.formUnion(values.map(\.name).filter { !assigned.insert($0).inserted })
        }
        let parameters = plan.parameters.map { parameter in
            let value =
                known?.contains("parameters.\(parameter.name)") == true ? binding?.parameters[parameter.name] : nil
            return CELRecord.Field(
                parameter.name,
                parameter.kind.holdsNodes ? Self.unknown : value?.value ?? Self.unknown
            )
        }
        // A parameter may name a node that only the real cluster has.
        let named = binding?.parameters.values.map(\.text).filter { binding?.inventory[NodeName($0)] == nil } ?? []
        for extraNames in [[], named + (1...Self.extraNodes).map { "extra-\($0)" }] {
            self.extraNames = extraNames
            var scope = self.scope(parameters, plan.settings, plan.selections)
            for region in [Plan.main, plan.onFailure, plan.finally].compactMap({ $0 }) {
                self.walk(region, &scope)
            }
        }
    }

    // MARK: Traversal

    private mutating func walk(_ region: RegionID, _ scope: inout Scope) {
        let states = self.plan[region].states
        var (open, seen): (Set<Int>, Set<Int>) = (states.isEmpty ? [] : [0], [])
        // The order of the file puts a `set` before the steps that read it.
        while let index = open.min() {
            seen.insert(index)
            open.formUnion(self.enter(StateID(region: region, index: index), &scope))
            open.subtract(seen)
        }
    }

    /// Returns the states of the same region that can follow.
    private mutating func enter(_ id: StateID, _ scope: inout Scope) -> [Int] {
        let state = self.plan[id]
        let when = state.when.map { Self.value(of: $0.cel, scope) } ?? .bool(true)
        if when != .bool(true) {
            self.parts.insert(.skip(id))
        }
        let skipping = when == .bool(true) ? [] : [state.routes.succeeded]
        guard when != .bool(false) else {
            return Self.indices(skipping)
        }
        let failing = [state.routes.failed, state.routes.timedOut, state.routes.refused]
        guard state.require.map({ Self.value(of: $0.cel, scope) }) != .bool(false) else {
            return Self.indices(skipping + failing)
        }
        self.parts.insert(.work(id))
        self.noteConditions(at: state, scope)
        self.walk(inside: state, &scope)
        switch state.action {
        case .choose(let action):
            let next = Self.indices(Self.branches(of: action, scope))
            self.parts.formUnion(next.map { Part.branch(id, $0) })
            return next + Self.indices(skipping + failing)
        case .finish: return Self.indices(skipping + failing)
        default: return Self.indices(failing + [state.routes.succeeded, state.routes.inDoubt ?? .fail])
        }
    }

    private mutating func noteConditions(at state: PlanState, _ scope: Scope) {
        for (index, property) in self.plan.properties.enumerated() {
            switch property {
            case .neverStep(state.step, let condition), .neverInTruth(state.step, let condition):
                guard Self.value(of: condition.cel, scope) != .bool(true) else { break }
                if self.extraNames.isEmpty {
                    self.openConditions.insert(index)
                } else {
                    self.openConditionsWithMoreNodes.insert(index)
                }
            default: break
            }
        }
    }

    private mutating func walk(inside state: PlanState, _ scope: inout Scope) {
        var inner = scope
        switch state.action {
        case .set(let values):
            for value in values where !self.reassigned.contains(value.name) {
                scope[value.name] = Self.value(of: value.value.cel, inner)
            }
        case .forEach(let loop):
            if case .list(let elements) = Self.value(of: loop.elements.cel, scope), elements.isEmpty {
                return
            }
            inner[loop.name] = nil
        case .call(let call):
            let parameters = call.parameters.map { parameter in
                let given = call.arguments.first { $0.name == parameter.name }.map {
                    Self.value(of: $0.value.cel, scope)
                }
                let value =
                    self.known == nil || parameter.kind.holdsNodes ? nil : given ?? parameter.defaultValue?.value
                return CELRecord.Field(parameter.name, value ?? Self.unknown)
            }
            inner = self.scope(parameters, call.settings, call.selections)
        default: break
        }
        for region in state.action.regions {
            self.walk(region, &inner)
        }
        if let undo = state.undo {
            self.walk(undo, &scope)
        }
        if let cleanup = state.cleanup {
            self.walk(cleanup, &scope)
        }
    }

    private static func branches(of action: ChooseAction, _ scope: Scope) -> [Destination] {
        var next: [Destination] = []
        for branch in action.branches {
            switch self.value(of: branch.when.cel, scope) {
            case .bool(true): return next + [branch.next]
            case .bool(false): break
            default: next += [branch.next, action.ifUnknown ?? .fail]
            }
        }
        return next + [action.otherwise]
    }

    private static func indices(_ destinations: [Destination]) -> [Int] {
        destinations.compactMap { if case .state(let index) = $0 { index } else { nil } }
    }

    // MARK: Values

    private static func value(of expression: CELExpression, _ scope: Scope) -> CELValue {
        let variables = Dictionary(expression.freeNames.map { ($0, scope[$0] ?? Self.unknown) }) { first, _ in first }
        return (try? expression.evaluate(CELActivation(variables), hostFunctions: HostFunctions.table)) ?? Self.unknown
    }

    private func scope(_ parameters: [CELRecord.Field], _ settings: [PlanSetting]?, _ selections: [Selection]) -> Scope
    {
        let settings = (settings ?? []).map { setting in
            let isKnown = self.known?.contains("settings.\(setting.name)") == true
            return CELRecord.Field(setting.name, isKnown ? setting.value.value : Self.unknown)
        }
        var scope: Scope = [
            "parameters": .record(CELRecord("parameters", fields: parameters)),
            "settings": .record(CELRecord("settings", fields: settings)),
        ]
        for selection in selections {
            let nodes = self.nodes(of: selection)
            scope[selection.name] = nodes.map { .list($0) }
        }
        return scope
    }

    /// The nodes of a selection by role; `nil` for other selections, and for a quorum that depends on an unknown mode.
    private func nodes(of selection: Selection) -> [CELValue]? {
        guard let inventory = self.binding?.inventory, let role = selection.role, selection.nodes == nil,
            selection.datacenter == nil,
            selection.cluster == nil, selection.labels == nil, selection.hasService == nil
        else {
            return nil
        }
        let hasMode = self.assumptions.kafka.mode != nil || self.assumptions.isConfigured
        let dependsOnMode = hasMode && RoleTraits.quorumNames.contains(role)
        guard self.known != nil || !dependsOnMode else {
            return nil
        }
        let nodes = inventory.nodes.filter {
            $0.roles.contains(role) && $0.cluster == inventory.home
        }
        let extra = dependsOnMode && nodes.isEmpty ? [] : self.extraNames
        return nodes.map { Self.node($0.name.text, $0.roles, self.assumptions.isConfigured ? $0.labels : nil) }
            + extra.map { Self.node($0, [role], nil) }
    }

    private static func node(_ name: String, _ roles: [String], _ labels: [String: String]?) -> CELValue {
        var known: [String: CELValue] = ["name": .string(name), "roles": .list(roles.map { .string($0) })]
        known["labels"] = labels.map { labels in
            .map(CELMap(strings: labels.sorted { $0.key < $1.key }.map { ($0.key, .string($0.value)) }))
        }
        let fields = ResultTypes.node.fields.map { CELRecord.Field($0.name, known[$0.name] ?? Self.unknown) }
        return .record(CELRecord(ResultTypes.node.name, identity: name, fields: fields))
    }
}
