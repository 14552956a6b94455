// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunPlan
import RunVocabulary
import RunbookLanguage
import RunbookSource
import ShellSyntax

/// A step list with its compiled states, for the lint rules.
struct RuleRegion {
    struct Loop {
        let step: StepSyntax
        let syntax: ForEachSyntax
        /// Whether a failure inside it has a route.
        let isHandled: Bool
    }

    /// The parallel branch that contains the list.
    struct Branch {
        let step: StepSyntax
        let number: Int
        /// Whether a failure inside it has a route.
        let isHandled: Bool
    }

    /// A step that runs a command.
    ///
    /// It is a class with pre-parsed commands, because every rule visits every action and a runbook may have ten
    /// thousand.
    final class Action {
        let index: Int
        let step: StepSyntax
        let syntax: RunSyntax
        let effect: EffectClass
        let commands: [Command]
        /// Its targets.
        ///
        /// An undo without targets has those of the step that it undoes.
        var nodes: ExpressionSyntax?
        let known: StepTypes
        /// Whether the commands may contain a substring that some rule searches for.
        let isMarked: Bool
        /// Whether one of the commands runs a program that some rule knows.
        let isKnownProgram: Bool

        init(
            index: Int,
            step: StepSyntax,
            syntax: RunSyntax,
            effect: EffectClass,
            commands: [Command],
            known: StepTypes
        ) {
            self.nodes = syntax.targets?.nodes
            self.known = known
            self.index = index
            self.step = step
            self.syntax = syntax
            self.effect = effect
            self.commands = commands
            self.isMarked = self.commands.contains { SubstringPrefilter.rules.mayHold($0.words) }
            self.isKnownProgram = self.commands.contains(where: \.isKnownProgram)
        }

        /// The commands as text, one per line.
        var typed: String {
            self.commands.map { $0.words.text }.joined(separator: "\n")
        }

        /// Returns its effect on a service, through `service:` or a service manager command.
        func effect(onService name: String) -> EffectClass? {
            if case .service(let service, _)? = self.syntax.command {
                return service.value == name ? self.effect : nil
            }
            let index = self.commands.indices.first { self.commands[$0].known?.service == name }
            return index.flatMap { self.commands[$0].known?.effect }
        }

        /// Whether the commands contain a substring, which must be registered in ``SubstringPrefilter/rules``.
        func holds(_ mark: StaticString) -> Bool {
            self.isMarked && self.typed.holds(mark)
        }
    }

    /// A simple command and its known effect.
    struct Command {
        let call: ShellCall
        let span: SourceSpan
        fileprivate(set) var known: KnownCommand?

        init(_ call: ShellCall, span: SourceSpan) {
            (self.call, self.span, self.known) = (call, span, KnownCommand(call))
        }

        /// All its words, followed by the files and texts of its redirections.
        var words: [ShellWord] { self.call.written + self.call.redirections.map(\.target) }
        /// The program's name after prefixes such as `sudo`, or `nil` if there is none.
        var program: String? { self.call.program }
        /// The program and its arguments.
        var bare: ArraySlice<ShellWord> { self.call.words }
        /// Whether a rule may know the program by its name.
        var isKnownProgram: Bool { self.program.map(KnownCommand.isKnownProgram) ?? false }
    }

    /// A step that calls another runbook, with a summary of that runbook.
    struct Call {
        let index: Int
        let step: StepSyntax
        let effects: Set<EffectClass>
        /// Whether it contains any probe.
        let probing: Bool
        /// The roles of its own selections of which it takes nodes down.
        let rolesTakenDown: Set<String>

        init(index: Int, step: StepSyntax, _ action: CallAction, among regions: [PlanRegion]) {
            self.index = index
            self.step = step
            var open = PlanAction.call(action).regions
            var effects: Set<EffectClass> = []
            var probing = false
            var selections = action.selections
            var takenDown: Set<String> = []
            while let region = open.popLast() {
                for state in regions[region.index].states {
                    open += state.regions
                    switch state.action {
                    case .probe, .wait: probing = true
                    case .run(let action):
                        probing = probing || action.verify != nil
                        if action.effect.takesDown {
                            takenDown.formUnion(action.targets?.nodes.cel.freeNames ?? [])
                        }
                    case .call(let action):
                        selections += action.selections
                    default: break
                    }
                    if let effect = state.action.effect {
                        effects.insert(effect)
                    }
                }
            }
            self.effects = effects
            self.probing = probing
            self.rolesTakenDown = Set(selections.filter { takenDown.contains($0.name) }.compactMap(\.role))
        }
    }

    let steps: [StepSyntax]
    var states: [PlanState] = []
    var graph = StateGraph(capacity: 0)
    var loop: Loop?
    var branch: Branch?
    /// Whether it is a part of `on_failure` or `finally`.
    var isInHandler = false

    // Steps are indexed by kind during compilation, because most rules concern few of up to ten thousand steps.

    private(set) var acts: [Action] = []
    /// The effects of all actions.
    private(set) var effects: Set<EffectClass> = []
    /// The indices of the waits, the gates, the `notify` steps with failure routes, and the compound steps.
    private(set) var waits: [Int] = []
    private(set) var gates: [Int] = []
    private(set) var routedMessages: [Int] = []
    private(set) var groups: [Int] = []
    private(set) var calls: [Call] = []
    private(set) var requests: [(step: StepSyntax, syntax: RequestSyntax)] = []
    /// The steps that probe with a command or an HTTP request.
    private(set) var probing: [StepSyntax] = []
    /// The indices of the probes, and of the steps that choose, notify or have explicit routes.
    private(set) var probes: [Int] = []
    private(set) var junctions: [Int] = []
    /// The steps with a deadline, and those with an undo.
    private(set) var stepsWithDeadline: [StepSyntax] = []
    private(set) var undoable: [StepSyntax] = []
    /// The steps with a condition that reads a step that does not precede them.
    private(set) var readingAhead: [Int] = []

    init(steps: [StepSyntax]) {
        self.steps = steps
    }

    /// Indexes the step that was just compiled.
    ///
    /// `regions` includes those of a runbook that it calls.
    mutating func add(_ action: PlanAction, _ scope: RegionScope, known: StepTypes, regions: [PlanRegion]) {
        let index = scope.current
        let step = self.steps[index]
        var isJunction = !step.routes.isEmpty
        switch step.verb {
        case .run(let syntax):
            guard let effect = action.effect else { break }
            if self.acts.last?.effect != effect {
                self.effects.insert(effect)
            }
            self.acts.append(
                Action(index: index, step: step, syntax: syntax, effect: effect, commands: scope.commands, known: known)
            )
        case .request(let syntax): self.requests.append((step, syntax))
        case .probe: self.probes.append(index)
        case .wait: self.waits.append(index)
        case .approve: self.gates.append(index)
        case .notify where !step.routes.isEmpty: self.routedMessages.append(index)
        case .notify, .choose: isJunction = true
        case .forEach, .parallel: self.groups.append(index)
        case .call:
            guard case .call(let call) = action else { break }
            self.calls.append(Call(index: index, step: step, call, among: regions))
        case .confirm, .set, .pause, .finish, .invalid: break
        }
        if isJunction { self.junctions.append(index) }
        if step.deadline != nil { self.stepsWithDeadline.append(step) }
        if step.undoKey != nil { self.undoable.append(step) }
        for probe in step.probes where self.probing.last !== step {
            switch probe {
            case .ssh, .http: self.probing.append(step)
            default: break
            }
        }
        if step.conditions.contains(where: { $0.step { !known.stands($0, above: step) } != nil }) {
            self.readingAhead.append(index)
        }
    }

    /// Whether the enclosing step has a route for its failure.
    var isHandled: Bool { self.loop?.isHandled ?? false || self.branch?.isHandled ?? false }

    /// Returns a copy with only the simple steps that match the predicate.
    func keeping(_ isKept: (StepSyntax) -> Bool) -> Self {
        var region = self
        region.acts.removeAll { !isKept($0.step) }
        region.requests.removeAll { !isKept($0.step) }
        region.probing.removeAll { !isKept($0) }
        return region
    }

    /// Returns the states that are reachable without passing a matching step.
    ///
    /// Passing means succeeding without being skippable.
    func reachable(withoutPassing isPassage: (Int) -> Bool) -> StateSet {
        guard !self.states.isEmpty else {
            return StateSet(count: 0)
        }
        return self.graph(withoutPassing: isPassage).reachable(from: 0)
    }

    /// Returns the states that are reachable after `start` succeeds, without passing a matching step.
    func reachable(after start: Int, withoutPassing isPassage: (Int) -> Bool) -> StateSet {
        guard case .state(let first) = self.states[start].routes.succeeded else {
            return StateSet(count: self.states.count)
        }
        return self.graph(withoutPassing: isPassage).reachable(from: first)
    }

    /// Returns the states that follow from `start` while no step fails, including itself.
    func successPath(from start: Int) -> Set<Int> {
        var (path, waiting): (Set<Int>, [Int]) = ([start], [start])
        while let index = waiting.popLast() {
            for case .state(let next) in self.states[index].normalDestinations where path.insert(next).inserted {
                waiting.append(next)
            }
        }
        return path
    }

    func graph(withoutPassing isPassage: (Int) -> Bool) -> StateGraph {
        var graph = StateGraph(capacity: self.states.count)
        for index in self.states.indices {
            if isPassage(index), self.states[index].when == nil, !self.states[index].mayBeSkippedByOperator {
                graph.append(self.states[index], withSuccess: false)
            } else {
                graph.appendState(of: self.graph)
            }
        }
        return graph
    }
}

extension RunSyntax {
    /// The simple commands of a `command:` or `script:` and their nested commands, with their known effects.
    var commands: [RuleRegion.Command] {
        var commands: [RuleRegion.Command] =
            switch self.command {
            case nil, .service: []
            case .command(let words): Self.commands(in: words)
            case .script:
                StepShell(self).map { shell in
                    shell.script.calls.map { RuleRegion.Command($0, span: shell.span($0.range)) }
                } ?? []
            }
        // A declared drain already says which node leaves the service.
        for index in commands.indices where self.traffic?.drains != nil && commands[index].known?.isDrain == true {
            commands[index].known = nil
        }
        return commands
    }

    /// Returns the command of a list of words and its nested commands; of `sh -c`, only the nested ones.
    static func commands(in words: [TemplateSyntax]) -> [RuleRegion.Command] {
        guard let first = words.first, let last = words.last else {
            return []
        }
        let call = ShellCall(arguments: words.map(\.text))
        if call.words.startIndex == 0, call.isShell, let (index, _) = call.shellProgram {
            return call.withNested.dropFirst().map { RuleRegion.Command($0, span: words[index].span) }
        }
        return call.withNested.map { RuleRegion.Command($0, span: first.span.joined(with: last.span)) }
    }

    /// The whole text of what is run.
    var text: String {
        switch self.command {
        case nil, .service: ""
        case .command(let words): words.map(\.text).joined(separator: " ")
        case .script(let script): ([script.text] + script.arguments.map(\.text)).joined(separator: " ")
        }
    }
}

extension [ShellWord] {
    /// The words joined by spaces.
    var text: String {
        self.map(\.text).joined(separator: " ")
    }
}
