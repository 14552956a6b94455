// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunPlan
import RunVocabulary

/// The nodes that the steps after a gate would affect, computed when the gate opens.
///
/// An approval covers only those nodes.
///
/// The scope contains the steps of the gate's list that are reachable without passing another gate, and the steps
/// nested in them. If a step's targets depend on a later result, approvers see its expression instead, and only the
/// inventory bounds it. Approvers also see steps that their approval does not bind: called runbooks, cleanups,
/// `on_failure` and `finally`.
struct ApprovalScope {
    struct Touch: Hashable, Sendable {
        enum Place: Hashable, Sendable {
            case nodes([NodeName])
            /// The engine's own machine.
            case local
            case request(method: String)
            case call(runbook: String)
            /// Determined later, by these steps.
            case foundBy(steps: [String])
            /// Determined later, by this expression.
            case expression(String)
        }

        let state: StateID
        let step: StepName
        /// `on_failure` or `finally`, if the step is in one of those lists, or `cleanup` for the step's cleanup.
        var ending: RegionRole?
        /// The effect on the nodes, or `nil` for a called runbook, which can have several.
        var effect: EffectClass?
        var place: Place
        /// Whether the approval restricts this step to these nodes.
        var isBound = true
        /// The step's condition, if it can be evaluated only after the gate.
        var condition: String?

        /// `nil` if the nodes are determined later, or if the step has no nodes.
        var nodes: [NodeName]? {
            if case .nodes(let nodes) = self.place { nodes } else { nil }
        }
    }

    let plan: Plan
    private let gateName: String
    private let behind: [StateID]
    /// The steps of the gate's list that can precede it and have a cleanup, which runs after the gate.
    private let cleanedLater: [StateID]
    /// The `on_failure` and `finally` lists that are reachable from the gate.
    private let endingRegions: [RegionID]
    let canUndo: Bool
    let generatedText: GeneratedText
    /// The steps that run after the gate.
    ///
    /// An expression that refers to one cannot be evaluated at the gate.
    private var laterSteps: Set<String> = []
    /// The variables that are set after the gate, each with the step that sets it.
    private var laterNames: [String: String] = [:]

    init(of gate: StateID, in plan: Plan) {
        self.plan = plan
        self.gateName = plan[gate].step.text
        self.generatedText = GeneratedText(in: plan)
        self.behind = Self.states(behind: gate, in: plan) { $0.nextWithoutApproval }
        self.cleanedLater = plan[gate.region].states.indices.map { StateID(region: gate.region, index: $0) }.filter {
            [behind = self.behind] in
            plan[$0].cleanup != nil && !behind.contains($0) && Self.leads(from: $0, to: gate, in: plan)
        }
        let isInMain = gate.region == Plan.main
        self.endingRegions = isInMain ? [plan.onFailure, plan.finally].compactMap { $0 } : []
        self.canUndo = isInMain && plan.undoesOnFailure ?? false && plan.states.contains { $0.state.undo != nil }
        // Steps behind a later gate have not run yet either.
        for id in Self.states(behind: gate, in: plan, { $0.destinations })
            + self.endingRegions.flatMap({ self.states(of: $0) })
        {
            self.note(id)
        }
    }

    /// Returns the states of the gate's list that are reachable after approval, in file order.
    private static func states(behind gate: StateID, in plan: Plan, _ next: (PlanState) -> [Int]) -> [StateID] {
        var behind: Set<Int> = []
        var waiting = if case .state(let index) = plan[gate].routes.succeeded { [index] } else { [Int]() }
        while let index = waiting.popLast() {
            if index != gate.index, behind.insert(index).inserted {
                waiting += next(plan[StateID(region: gate.region, index: index)])
            }
        }
        return behind.sorted().map { StateID(region: gate.region, index: $0) }
    }

    private static func leads(from start: StateID, to gate: StateID, in plan: Plan) -> Bool {
        var seen: Set<Int> = []
        var waiting = plan[start].destinations
        while let index = waiting.popLast() {
            waiting += seen.insert(index).inserted ? plan[gate.region].states[index].destinations : []
        }
        return seen.contains(gate.index)
    }

    private mutating func note(_ id: StateID) {
        let state = self.plan[id]
        self.laterSteps.insert(state.step.text)
        if case .set(let values) = state.action {
            for value in values { self.laterNames[value.name] = state.step.text }
        }
        for region in state.action.regionsInside {
            for index in self.plan[region].states.indices {
                self.note(StateID(region: region, index: index))
            }
        }
    }

    // MARK: Values known at the gate

    /// Returns the expressions that need fresh facts to compute the scope.
    func expressions() -> [Expression] {
        var expressions: [Expression] = []
        self.collect(self.behind, into: &expressions)
        return expressions.filter { !$0.reads.isEmpty && self.isKnownAtGate($0) }
    }

    private func collect(_ states: [StateID], into expressions: inout [Expression]) {
        for id in states {
            switch self.plan[id].action {
            case .run(let action) where action.fullEffect.isMutating:
                expressions += action.targets.map { [$0.nodes] } ?? []
            case .forEach(let action): expressions.append(action.elements)
            default: break
            }
            for region in self.plan[id].action.regionsInside {
                self.collect(self.states(of: region), into: &expressions)
            }
        }
    }

    private func states(of region: RegionID) -> [StateID] {
        self.plan[region].states.indices.map { StateID(region: region, index: $0) }
    }

    /// The context of a step that determines which of its values are known at the gate.
    private struct StepContext {
        /// The unknown variables of enclosing loops, each with its source.
        var unknown: [String: Touch.Place] = [:]
        var isBound = true
        var condition: String?
    }

    private func isKnownAtGate(_ expression: Expression, in stepContext: StepContext = StepContext()) -> Bool {
        !expression.cel.referencedPaths.contains { reference in
            switch reference.root {
            case "steps":
                reference.path.count < 2 || self.laterSteps.contains(reference.path[1])
                    || self.readsVotes(reference.path)
            case "run": true
            default: self.laterNames[reference.root] != nil || stepContext.unknown[reference.root] != nil
            }
        }
    }

    /// Whether a step's result keeps the value that it has at the gate.
    func isSettled(step: String) -> Bool {
        step != self.gateName && !self.laterSteps.contains(step)
    }

    func isSettled(variable: String) -> Bool {
        self.laterNames[variable] == nil
    }

    /// Whether a path that starts with `steps` reads the inputs or the approvers of this gate.
    private func readsVotes(_ path: [String]) -> Bool {
        path.count > 2 && path[1] == self.gateName
            && [DeclaredFields.inputs, DeclaredFields.approvedBy].contains(path[2])
    }

    /// The source of an expression's value that is determined after the gate.
    private func source(of expression: Expression, in stepContext: StepContext) -> Touch.Place {
        var finders: [String] = []
        for reference in expression.cel.referencedPaths {
            if let loop = stepContext.unknown[reference.root] {
                return loop
            }
            let step = reference.root == "steps" ? reference.path.dropFirst().first : self.laterNames[reference.root]
            if let step, self.laterSteps.contains(step), !finders.contains(step) {
                finders.append(step)
            }
        }
        return finders.isEmpty ? .expression(expression.text) : .foundBy(steps: finders)
    }

    // MARK: Affected nodes

    /// Returns every action that can follow, in file order, with `on_failure` and `finally` last.
    func touches(_ context: RunContext) -> [Touch] {
        var touches: [Touch] = []
        self.add(self.behind, context, StepContext(), to: &touches)
        for id in self.cleanedLater {
            self.addCleanup(of: self.plan[id], context, StepContext(isBound: false), to: &touches)
        }
        for region in self.endingRegions {
            var there: [Touch] = []
            self.add(self.states(of: region), context, StepContext(isBound: false), to: &there)
            for var touch in there {
                touch.ending = touch.ending ?? self.plan[region].role
                touches.append(touch)
            }
        }
        return touches.map { self.resolvingGuess(of: $0, in: context.inventory) }
    }

    /// Replaces a guessed effect with the strongest one that the step has on its nodes.
    private func resolvingGuess(of touch: Touch, in inventory: Inventory) -> Touch {
        guard let guess = self.plan[touch.state].action.guess else {
            return touch
        }
        let targets: [Node?] = touch.nodes?.map { inventory[$0] } ?? [nil]
        let effects = Set(targets.map { guess.effect(on: $0, in: inventory) })
        var touch = touch
        touch.effect = [.wipes, guess.withUnits].first(where: effects.contains) ?? guess.otherwise
        return touch
    }

    /// Returns the steps whose targets are set after the gate, but are already known to be empty.
    func idleSteps(among touches: [Touch], _ context: RunContext) -> Set<StateID> {
        guard !context.isTerse, touches.contains(where: \.isLater) else {
            return []
        }
        func assignments(_ state: PlanState) -> [(name: String, value: Expression)] {
            if case .set(let values) = state.action { values.map { ($0.name, $0.value) } } else { [] }
        }
        let counts = Dictionary(
            self.plan.states.flatMap { assignments($0.state) }.map { ($0.name, 1) },
            uniquingKeysWith: +
        )
        var (context, known) = (context, Set<String>())
        func isFixed(_ expression: Expression) -> Bool {
            expression.reads.isEmpty
                && expression.cel.referencedPaths.map(\.root).allSatisfy { name in
                    name != "steps" && name != "run" && (self.laterNames[name] == nil || known.contains(name))
                }
        }
        for (name, value) in self.behind.flatMap({ assignments(self.plan[$0]) })
        where counts[name] == 1 && isFixed(value) {
            context.scopes.append(Scope(variables: [name: context.evaluate(value)]))
            known.insert(name)
        }
        let idle = touches.filter { touch in
            guard touch.isLater, case .run(let action) = self.plan[touch.state].action,
                let nodes = action.targets?.nodes, isFixed(nodes), case .list(let list) = context.evaluate(nodes)
            else {
                return false
            }
            return list.isEmpty
        }
        return Set(idle.map(\.state))
    }

    private func add(_ states: [StateID], _ context: RunContext, _ outside: StepContext, to touches: inout [Touch]) {
        for id in states {
            let state = self.plan[id]
            var stepContext = outside
            if let when = state.when, outside.condition == nil, !self.isKnownAtGate(when, in: outside) {
                stepContext.condition = when.text
            }
            func touch(_ effect: EffectClass?, _ place: Touch.Place) {
                var touch = Touch(state: id, step: state.step, effect: effect, place: place)
                touch.isBound = stepContext.isBound
                touch.condition = stepContext.condition
                touches.merge(touch)
            }
            defer { self.addCleanup(of: state, context, stepContext, to: &touches) }
            switch state.action {
            case .run(let action) where action.fullEffect.isMutating:
                guard let targets = action.targets else {
                    touch(action.fullEffect, .local)
                    continue
                }
                let nodes = self.list(targets.nodes, context, stepContext).flatMap { Self.nodes($0, context) }
                touch(
                    action.fullEffect,
                    nodes.map { .nodes($0) } ?? self.source(of: targets.nodes, in: stepContext)
                )
            case .request(let action) where action.fullEffect.isMutating:
                touch(action.fullEffect, .request(method: action.method))
            case .call(let action) where self.acts(action.regions):
                touch(nil, .call(runbook: action.runbook))
            case .forEach(let action): self.add(action, context, stepContext, to: &touches)
            case .parallel(let action):
                for branch in action.branches {
                    self.add(self.states(of: branch.body), context, stepContext, to: &touches)
                }
            case .run, .request, .call, .probe, .wait, .approve, .confirm, .notify, .choose, .set, .pause, .finish:
                break
            }
        }
    }

    /// Adds a step's cleanup, which the approval does not bind, because refusing it would leave the change in place.
    private func addCleanup(
        of state: PlanState,
        _ context: RunContext,
        _ outside: StepContext,
        to touches: inout [Touch]
    ) {
        guard let region = state.cleanup else {
            return
        }
        var (context, inside) = (context, outside)
        inside.isBound = false
        if case .run(let action) = state.action, let targets = action.targets?.nodes {
            if let nodes = self.list(targets, context, outside) {
                context.scopes.append(Scope(variables: ["undone": .list(nodes)]))
            } else {
                inside.unknown["undone"] = self.source(of: targets, in: outside)
            }
        }
        var own: [Touch] = []
        self.add(self.states(of: region), context, inside, to: &own)
        for var touch in own {
            touch.ending = .cleanup
            touches.merge(touch)
        }
    }

    /// Adds the nodes that a loop's steps affect across all iterations.
    private func add(_ loop: ForEachAction, _ context: RunContext, _ outside: StepContext, to touches: inout [Touch]) {
        let body = self.states(of: loop.body)
        let elements = self.list(loop.elements, context, outside)
        var inside = outside
        guard let elements, !elements.isEmpty else {
            inside.unknown[loop.name] = self.source(of: loop.elements, in: outside)
            var later: [Touch] = []
            self.add(body, context, inside, to: &later)
            for touch in later {
                // An empty loop affects no nodes, so a step that finds some later needs a new approval.
                touches.merge(elements != nil && touch.canBeBound ? touch.placed(.nodes([])) : touch)
            }
            return
        }
        inside.unknown[loop.name] = nil
        for element in elements {
            var iteration = context
            iteration.scopes.append(Scope(variables: [loop.name: element]))
            self.add(body, iteration, inside, to: &touches)
        }
    }

    /// Whether any step in these regions is mutating.
    private func acts(_ regions: RunbookRegions) -> Bool {
        var waiting = [regions.main] + [regions.onFailure, regions.finally].compactMap { $0 }
        while let region = waiting.popLast() {
            for state in self.plan[region].states {
                if state.action.acting?.effect.isMutating ?? false {
                    return true
                }
                if case .call(let inner) = state.action {
                    let endingRegions = [inner.regions.onFailure, inner.regions.finally]
                    waiting += [inner.regions.main] + endingRegions.compactMap { $0 }
                }
                waiting += state.action.regionsInside + [state.cleanup].compactMap { $0 }
            }
        }
        return false
    }

    /// Evaluates a list.
    ///
    /// For a step that the approval does not bind, the list must not depend on current facts.
    private func list(_ expression: Expression, _ context: RunContext, _ stepContext: StepContext) -> [CELValue]? {
        guard self.isKnownAtGate(expression, in: stepContext), stepContext.isBound || expression.reads.isEmpty,
            case .list(let list) = context.evaluate(expression)
        else {
            return nil
        }
        return list.contains { $0.uncertainty != nil } ? nil : list
    }

    private static func nodes(_ list: [CELValue], _ context: RunContext) -> [NodeName]? {
        var nodes: [NodeName] = []
        for element in list {
            guard let node = NodeValue.name(in: element) else {
                return nil
            }
            if !nodes.contains(node) {
                nodes.append(node)
            }
        }
        return nodes
    }
}

extension [ApprovalScope.Touch] {
    /// Adds an entry, merging the nodes of a step that is reached several times.
    fileprivate mutating func merge(_ touch: ApprovalScope.Touch) {
        if let index = self.firstIndex(where: { $0.state == touch.state && $0.isBound == touch.isBound }) {
            self[index] = self[index].joined(with: touch)
        } else {
            self.append(touch)
        }
    }
}

extension ApprovalScope.Touch {
    var isLater: Bool {
        switch self.place {
        case .call, .foundBy, .expression: true
        case .nodes, .local, .request: false
        }
    }

    /// Whether an approval can restrict it to specific nodes, which excludes calls and steps without nodes.
    fileprivate var canBeBound: Bool {
        switch self.place {
        case .nodes, .foundBy, .expression: true
        case .local, .request, .call: false
        }
    }

    fileprivate func placed(_ place: Place) -> Self {
        var copy = self
        copy.place = place
        return copy
    }

    fileprivate func joined(with other: Self) -> Self {
        guard let own = self.nodes, let others = other.nodes else {
            return self.isLater ? self : other
        }
        return self.placed(.nodes(own + others.filter { !own.contains($0) }))
    }
}

extension RunContext {
    /// Records the approved nodes for the steps of this list and those nested in them.
    mutating func approve(_ touches: [ApprovalScope.Touch]) {
        for touch in touches where touch.isBound {
            self.scopes[self.scopes.count - 1].approved[touch.state] = touch.nodes
        }
    }

    /// Returns the reason that a step must not act on these nodes, if they were not approved.
    func refusal(of nodes: [NodeName], at state: StateID) -> String? {
        guard let approved = self.scopes.last(where: { $0.approved[state] != nil })?.approved[state] else {
            return nil
        }
        let unexpectedOnes = nodes.filter { !approved.contains($0) && !(self.isDryRun && $0.isPlaceholder) }
        guard !unexpectedOnes.isEmpty else {
            return nil
        }
        let names = unexpectedOnes.map(\.text).joined(separator: ", ")
        let agreed = approved.isEmpty ? "none" : approved.map(\.text).joined(separator: ", ")
        return "this step was approved for \(agreed), but would now affect \(names); it needs a new approval"
    }
}

extension PlanAction {
    /// The nested step lists.
    ///
    /// Called runbooks are excluded, because they do not see the enclosing scope.
    fileprivate var regionsInside: [RegionID] {
        switch self {
        case .forEach(let action): [action.body]
        case .parallel(let action): action.branches.map(\.body)
        case .probe, .wait, .run, .request, .approve, .confirm, .notify, .choose, .call, .set, .pause, .finish: []
        }
    }
}

extension PlanState {
    /// The successor states, except those that need this gate's approval.
    ///
    /// A gate that `when` can skip excludes none.
    var nextWithoutApproval: [Int] {
        guard case .approve = self.action, self.when == nil else {
            return self.destinations
        }
        var closed = self
        closed.routes.succeeded = .end
        return closed.destinations
    }
}
