// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunPlan
import RunVocabulary

/// The values from outside an iteration or a call on which its changes depend.
///
/// They are the largest parts of its expressions that can be evaluated without running it. If they and the runbook are
/// unchanged, it would send the same commands for the same readings of its own.
struct BlockInputs {
    private static let inner = CELValue.unknown(CELUnknown("it is computed inside"))

    /// The values by description.
    private(set) var values: [String: String] = [:]
    private var context: RunContext
    /// The targets to which each step has sent its command.
    private let targets: [StepName: Set<NodeName?>]
    /// The place from which conditions see the earlier readings, or `nil` inside a call.
    private var place: String?

    init(of block: Block, sending commands: [EarlierWork.Command], in context: RunContext) {
        self.context = context.withoutObservations
        self.context.dryRun = nil
        self.targets = Dictionary(commands.map { (StepKey($0.place).stepName, [$0.target]) }) { $0.union($1) }
        self.place = context.work?.value.place(of: block.key)
        if let element = block.element, case .forEach(let action) = block.state.action {
            self.add([action.body], in: Scope(variables: [action.name: element]))
        } else {
            self.add(verbOf: block.state)
        }
    }

    /// Describes the first value that differs; a forecast that lacks a value reports no difference.
    func difference(from earlier: [String: String]?, isForecast: Bool) -> String? {
        guard let earlier else {
            return "its values were not recorded"
        }
        let changed = earlier.filter { self.values[$0.key] != $0.value }
        guard !isForecast || changed.keys.allSatisfy({ self.values[$0] != nil }) else {
            return nil
        }
        return changed.min { $0.key < $1.key }.map {
            "\(self.words(for: $0.key)) was \"\($0.value)\", and is \(self.values[$0.key].map { "\"\($0)\"" } ?? "unknown") now"
        }
    }

    /// Names the step of a stored description, such as `parameters.release in 'copy_files'`, in words.
    private func words(for description: String) -> String {
        var parts = description.split(separator: "'", omittingEmptySubsequences: false).map(String.init)
        guard parts.count > 2 else {
            return description
        }
        let (rest, id) = (parts.removeLast(), parts.removeLast())
        let lead = parts.joined(separator: "'")
        let step = self.context.plan.states.first { $0.state.step.text == id }?.state.words
        return "\(lead)'\(step ?? id.spaced)'\(rest)"
    }

    private mutating func add(_ regions: [RegionID], in scope: Scope) {
        let states = regions.flatMap { self.context.plan[$0].states }
        var scope = scope
        for state in states {
            let record = StepRecord(
                of: state.step,
                shownAs: state.words,
                StepCompletion(.skipped),
                isSingle: false,
                declared: []
            )
            scope.keep(record.hiding(["outcome", "succeeded", "results", "items", "branches"]), isFirst: false)
        }
        self.context.scopes.append(scope)
        for state in states where state.decidesChanges(in: self.context.plan) {
            self.add(conditions: [state.when].compactMap { $0 }, of: state)
            self.add(verbOf: state)
        }
        self.context.scopes.removeLast()
    }

    private mutating func add(verbOf state: PlanState) {
        switch state.action {
        case .choose: self.add(conditions: state.choosingExpressions, of: state)
        case .set(let values):
            for value in values {
                self.add(variable: value, of: state)
            }
        case .parallel: self.add(state.action.regions, in: Scope())
        case .forEach(let action):
            self.add(action.elements.cel, of: state, in: self.context)
            self.add([action.body], in: Scope(variables: [action.name: Self.inner]))
        case .call(let action):
            self.add(action.arguments.map(\.value.cel), of: state, in: self.context)
            let frame = Frame(of: action, in: self.context) { [context] in
                Self.value(of: $0.cel, in: context) ?? Self.inner
            }
            let place = self.place.take()
            self.add([action.regions.main] + [action.regions.finally].compactMap { $0 }, in: Scope(frame: frame))
            self.place = place
        default: self.add(commandOf: state)
        }
    }

    /// A condition that the block's own changes have made false is no difference.
    private mutating func add(conditions: [Expression], of state: PlanState) {
        let context =
            self.place.map { self.context.withEarlierReadings(for: conditions.map(\.cel), at: $0) } ?? self.context
        self.add(conditions.map(\.cel), of: state, in: context)
    }

    /// A variable with one known value counts only where it is used.
    private mutating func add(variable: NamedExpression, of state: PlanState) {
        let value = Self.value(of: variable.value.cel, in: self.context)
        if let previous = self.context.variable(variable.name)?.value, previous.innerUncertainty == nil {
            self.keep(previous.text, as: "\(variable.name) before '\(state.step)'")
        }
        if value == nil {
            self.add(variable.value.cel, of: state, in: self.context)
        }
        self.context.scopes[self.context.scopes.count - 1].variables.set(variable.name, to: value ?? Self.inner)
    }

    private mutating func add(commandOf state: PlanState) {
        guard let targets = self.targets[state.step] else {
            return
        }
        self.add(state.choosingExpressions.map(\.cel), of: state, in: self.context)
        for target in targets.sorted(by: { $0?.text ?? "" < $1?.text ?? "" }) {
            var context = self.context
            context.scopes.append(
                Scope(variables: target.map { ["target": NodeValue.value(of: $0, in: context)] } ?? [:])
            )
            self.add(state.sentExpressions, of: state, in: context)
            guard case .run(let action) = state.action, let target, let node = context.inventory[target] else {
                continue
            }
            self.keep(ActionRendering.become(action, on: target, context)?.user ?? "", as: "'become' on \(target)")
            if let site = context.toolSite(of: state, on: target) {
                self.keep(site.summary, as: "'uses' of '\(state.step)' on \(target)")
            }
            if case .service(let name, let verb) = action.command {
                let words = context.inventory.command(of: name, verb, on: node) ?? []
                self.keep(words.joined(separator: " "), as: "the command to \(verb.rawValue) \(name)")
            }
        }
    }

    private mutating func add(_ expressions: [CELExpression], of state: PlanState, in context: RunContext) {
        for expression in expressions {
            self.add(expression, of: state, in: context)
        }
    }

    private mutating func add(_ expression: CELExpression, of state: PlanState, in context: RunContext) {
        if let secret = context.secretOutput(expression) {
            return self.keep(secret.text, as: "the secret \(secret.output) in '\(state.step)'")
        }
        var pending = [(node: expression.root, isInMacro: false)]
        while let (node, isInMacro) = pending.popLast() {
            let part = expression.part(node)
            guard part.freeNames.contains(where: { $0 != "run" }) else {
                continue
            }
            guard !isInMacro || !node.readsLocal, let value = Self.value(of: part, in: context) else {
                pending += node.children.map { ($0, isInMacro || node.bindsLocal) }
                continue
            }
            // Only the fields that are read count, and not the whole of `steps` or of a result.
            if case .record = value, !NodeValue.containsNodes(value) {
                continue
            }
            let source = String(
                decoding: expression.text.utf8.prefix(node.range.upperBound).dropFirst(node.range.lowerBound),
                as: UTF8.self
            )
            self.keep(value.text, as: "\(source.isEmpty ? "a value" : source.abridged) in '\(state.step)'")
        }
    }

    /// Returns `nil` for a value that is unknown, or that depends on the run's id or time.
    private static func value(of expression: CELExpression, in context: RunContext) -> CELValue? {
        let value = expression.freeNames.contains("run") ? self.inner : context.evaluate(expression)
        return value.innerUncertainty == nil ? value : nil
    }

    private mutating func keep(_ value: String, as description: String) {
        let known = self.values[description].flatMap { $0 == value.abridged ? nil : $0 + ", " }
        self.values[description] = ((known ?? "") + value).abridged
    }
}

extension PlanState {
    /// Whether it changes something, or can decide which changes follow; an `ensure` can only stop them.
    func decidesChanges(in plan: Plan) -> Bool {
        switch self.action {
        case .choose(let action): action.form != .ensure
        case .set: true
        default: self.finishesWell || plan.changesSomething(in: self)
        }
    }
}

extension CELNode {
    fileprivate var readsLocal: Bool {
        if case .local = self.kind { true } else { self.children.contains(where: \.readsLocal) }
    }

    fileprivate var bindsLocal: Bool {
        switch self.kind {
        case .macro, .bind: true
        default: false
        }
    }
}
