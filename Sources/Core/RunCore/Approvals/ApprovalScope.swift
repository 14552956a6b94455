// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunPlan
import RunVocabulary

/// What the steps behind a gate would touch, worked out when the gate opens: people agree to those nodes, and to no others.
///
/// Behind a gate are the steps of its list that can be come to from it without passing another gate, and those in lists inside them. A step
/// whose targets rest on something that is only found out there cannot be told; people see its expression instead, and it is bound by
/// nothing but the inventory. People are shown as well what they do not bind: what a called runbook does, and the lists at the run's end.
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
        /// `on_failure` or `finally`, if the step is in one of those lists.
        var ending: RegionRole?
        /// What is done to them; nothing for a called runbook, which does several things.
        let effect: EffectClass?
        var place: Place
        /// Whether people bind it by what they agree to.
        var isBound = true
        /// What must hold for it to happen, if that is only found out behind the gate.
        var condition: String?

        /// Nothing when they cannot be told yet, or when it is about no nodes.
        var nodes: [NodeName]? {
            if case .nodes(let nodes) = self.place { nodes } else { nil }
        }
    }

    private let plan: Plan
    private let behind: [StateID]
    /// The lists at the run's end that can be come to from the gate.
    private let atTheEnd: [RegionID]
    let canUndo: Bool
    let generatedText: GeneratedText
    /// What is found out behind the gate: an expression that names it cannot be told at it.
    private var laterSteps: Set<String> = []
    /// The same for values that are set there, each with the step that sets it.
    private var laterNames: [String: String] = [:]

    init(of gate: StateID, in plan: Plan) {
        self.plan = plan
        self.generatedText = GeneratedText(in: plan)
        self.behind = Self.states(behind: gate, in: plan) { $0.nextWithoutApproval }
        let isInMain = gate.region == Plan.main
        self.atTheEnd = isInMain ? [plan.onFailure, plan.finally].compactMap { $0 } : []
        self.canUndo = isInMain && plan.undoesOnFailure ?? false && plan.states.contains { $0.state.undo != nil }
        // What is behind another gate has not happened by now either.
        for id in Self.states(behind: gate, in: plan, { $0.destinations })
            + self.atTheEnd.flatMap({ self.states(of: $0) })
        {
            self.note(id)
        }
    }

    /// The states of the gate's list that can be come to once it is open, in the order of the file.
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

    // MARK: What can be told

    /// The expressions whose facts must be fresh for it.
    func expressions() -> [Expression] {
        var expressions: [Expression] = []
        self.collect(self.behind, into: &expressions)
        return expressions.filter { !$0.reads.isEmpty && self.canBeTold($0) }
    }

    private func collect(_ states: [StateID], into expressions: inout [Expression]) {
        for id in states {
            switch self.plan[id].action {
            case .run(let action) where action.fullEffect.changesTheWorld:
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

    /// Where a step stands, as far as it matters for what can be told of it.
    private struct StepContext {
        /// The elements of the loops around it that cannot be told, each with its source.
        var unknown: [String: Touch.Place] = [:]
        var isBound = true
        var condition: String?
    }

    private func canBeTold(_ expression: Expression, in surroundings: StepContext = StepContext()) -> Bool {
        !expression.cel.referencedPaths.contains { reference in
            switch reference.root {
            case "steps": reference.path.count < 2 || self.laterSteps.contains(reference.path[1])
            case "run": true
            default: self.laterNames[reference.root] != nil || surroundings.unknown[reference.root] != nil
            }
        }
    }

    /// The source of an expression's value that is determined after the gate.
    private func source(of expression: Expression, in surroundings: StepContext) -> Touch.Place {
        var finders: [String] = []
        for reference in expression.cel.referencedPaths {
            if let loop = surroundings.unknown[reference.root] {
                return loop
            }
            let step = reference.root == "steps" ? reference.path.dropFirst().first : self.laterNames[reference.root]
            if let step, self.laterSteps.contains(step), !finders.contains(step) {
                finders.append(step)
            }
        }
        return finders.isEmpty ? .expression(expression.text) : .foundBy(steps: finders)
    }

    // MARK: What is touched

    /// Every act that can follow, in the order of the file; the lists at the run's end come last.
    func touches(_ context: RunContext) -> [Touch] {
        var touches: [Touch] = []
        self.add(self.behind, context, StepContext(), to: &touches)
        for region in self.atTheEnd {
            var there: [Touch] = []
            self.add(self.states(of: region), context, StepContext(isBound: false), to: &there)
            for var touch in there {
                touch.ending = self.plan[region].role
                touches.append(touch)
            }
        }
        return touches
    }

    private func add(_ states: [StateID], _ context: RunContext, _ outside: StepContext, to touches: inout [Touch]) {
        for id in states {
            let state = self.plan[id]
            var surroundings = outside
            if let when = state.when, outside.condition == nil, !self.canBeTold(when, in: outside) {
                surroundings.condition = when.text
            }
            func touch(_ effect: EffectClass?, _ place: Touch.Place) {
                var touch = Touch(state: id, step: state.step, effect: effect, place: place)
                touch.isBound = surroundings.isBound
                touch.condition = surroundings.condition
                touches.merge(touch)
            }
            switch state.action {
            case .run(let action) where action.fullEffect.changesTheWorld:
                guard let targets = action.targets else {
                    touch(action.fullEffect, .local)
                    continue
                }
                let nodes = self.list(targets.nodes, context, surroundings).flatMap { Self.nodes($0, context) }
                touch(
                    action.fullEffect,
                    nodes.map { .nodes($0) } ?? self.source(of: targets.nodes, in: surroundings)
                )
            case .request(let action) where action.fullEffect.changesTheWorld:
                touch(action.fullEffect, .request(method: action.method))
            case .call(let action) where self.acts(action.regions):
                touch(nil, .call(runbook: action.runbook))
            case .forEach(let action): self.add(action, context, surroundings, to: &touches)
            case .parallel(let action):
                for branch in action.branches {
                    self.add(self.states(of: branch.body), context, surroundings, to: &touches)
                }
            case .run, .request, .call, .probe, .wait, .approve, .notify, .choose, .set, .pause, .finish: break
            }
        }
    }

    /// What the steps of a loop touch in all its iterations together.
    private func add(_ loop: ForEachAction, _ context: RunContext, _ outside: StepContext, to touches: inout [Touch]) {
        let body = self.states(of: loop.body)
        let elements = self.list(loop.elements, context, outside)
        var inside = outside
        guard let elements, !elements.isEmpty else {
            inside.unknown[loop.name] = self.source(of: loop.elements, in: outside)
            var later: [Touch] = []
            self.add(body, context, inside, to: &later)
            for touch in later {
                // A loop over nothing touches nothing as it stands; a step that would find something later must ask again.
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

    /// Whether anything that is done there changes the world.
    private func acts(_ regions: RunbookRegions) -> Bool {
        var waiting = [regions.main] + [regions.onFailure, regions.finally].compactMap { $0 }
        while let region = waiting.popLast() {
            for state in self.plan[region].states {
                if state.action.acting?.effect.changesTheWorld ?? false {
                    return true
                }
                if case .call(let inner) = state.action {
                    let atTheEnd = [inner.regions.onFailure, inner.regions.finally]
                    waiting += [inner.regions.main] + atTheEnd.compactMap { $0 }
                }
                waiting += state.action.regionsInside
            }
        }
        return false
    }

    /// What is not bound must not rest on how the world is now.
    private func list(_ expression: Expression, _ context: RunContext, _ surroundings: StepContext) -> [CELValue]? {
        guard self.canBeTold(expression, in: surroundings), surroundings.isBound || expression.reads.isEmpty,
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

// MARK: - For people

extension ApprovalScope {
    /// What stands below the question, each act with its nodes; nothing where no act can follow.
    func text(_ touches: [Touch], isWhole: Bool) -> String {
        let told = touches.filter { !$0.isLater }.map(\.line)
        let later = touches.filter(\.isLater).map(\.line)
        var lines: [String] = []
        if !told.isEmpty {
            let place = isWhole ? "Affected hosts" : "Affected hosts in this block"
            let isAll = later.isEmpty && !self.canUndo
            lines.append((["\(place)\(isAll ? "" : " include"):"] + told).paragraph)
        }
        if !later.isEmpty {
            lines.append((["Determined later:"] + later).paragraph)
        }
        if self.canUndo {
            lines.append("If the run fails, completed steps are undone.")
        }
        return lines.map { "\n\($0)" }.joined()
    }
}

extension [String] {
    /// A heading with its lines indented below it.
    fileprivate var paragraph: String {
        self.joined(separator: "\n  ")
    }
}

extension [ApprovalScope.Touch] {
    /// A step that is come to several times touches all of it.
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

    /// Whether it is about nodes that people can agree to; a call is not, nor what is about no nodes.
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

    /// A line for people.
    fileprivate var line: String {
        let condition = self.condition.map { ", if '\($0)'" } ?? ""
        let verb = self.effect.map { "\($0.words) " } ?? ""
        let ending = self.ending.map { " (\($0.rawValue))" } ?? ""
        return "\(self.step)\(ending): \(verb)\(self.placeText)\(condition)"
    }

    private var placeText: String {
        switch self.place {
        case .nodes(let nodes): nodes.isEmpty ? "nothing" : nodes.enumeration
        case .local: "the local machine"
        case .request(let method): "the target of a \(method) request"
        case .call(let runbook): "the targets of the runbook '\(runbook)'"
        case .expression(let text): "the result of '\(text)'"
        case .foundBy(let steps):
            "the nodes found by \(steps.map { "'\($0)'" }.joined(separator: " and "))"
        }
    }
}

extension RunContext {
    /// Takes down what people agreed to, for the steps of this list and those inside them.
    mutating func approve(_ touches: [ApprovalScope.Touch]) {
        for touch in touches where touch.isBound {
            self.scopes[self.scopes.count - 1].approved[touch.state] = touch.nodes
        }
    }

    /// Why a step must not touch these nodes: people agreed to others.
    func refusal(of nodes: [NodeName], at state: StateID) -> String? {
        guard let approved = self.scopes.last(where: { $0.approved[state] != nil })?.approved[state] else {
            return nil
        }
        let strangers = nodes.filter { !approved.contains($0) }
        guard !strangers.isEmpty else {
            return nil
        }
        let names = strangers.map(\.text).joined(separator: ", ")
        let agreed = approved.isEmpty ? "none" : approved.map(\.text).joined(separator: ", ")
        return self.wording(
            "this step was approved for \(agreed), but would now affect \(names); it needs a new approval",
            firstRelease: "people approved this step for \(agreed), and now it would touch \(names); ask again"
        )
    }
}

extension PlanAction {
    /// The lists of steps in it, called runbooks left out: they see nothing of what is around them.
    fileprivate var regionsInside: [RegionID] {
        switch self {
        case .forEach(let action): [action.body]
        case .parallel(let action): action.branches.map(\.body)
        case .probe, .wait, .run, .request, .approve, .notify, .choose, .call, .set, .pause, .finish: []
        }
    }
}

extension PlanState {
    /// The states that come after it, but for those that a gate opens; one that `when` may skip holds nobody up.
    fileprivate var nextWithoutApproval: [Int] {
        guard case .approve = self.action, self.when == nil else {
            return self.destinations
        }
        var closed = self
        closed.routes.succeeded = .end
        return closed.destinations
    }
}

extension EffectClass {
    /// `moves data`.
    fileprivate var words: String {
        let bytes = self.rawValue.utf8.map { $0 == UInt8(ascii: "_") ? UInt8(ascii: " ") : $0 }
        return String(decoding: bytes, as: UTF8.self)
    }
}
