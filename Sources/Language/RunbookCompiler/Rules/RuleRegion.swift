// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunPlan
import RunVocabulary
import RunbookLanguage
import RunbookSource

/// A list of steps with what the compiler made of them.
struct RuleRegion {
    struct Loop {
        let step: StepSyntax
        let syntax: ForEachSyntax
        /// Whether a failure inside leads anywhere.
        let isHandled: Bool
    }

    /// The branch that the list is, or is in.
    struct Branch {
        let step: StepSyntax
        let number: Int
        /// Whether a failure inside leads anywhere.
        let isHandled: Bool
    }

    /// A step that runs a command.
    ///
    /// A class, and with its commands read once: every rule looks at every act, and a runbook may have ten thousand.
    final class Action {
        let index: Int
        let step: StepSyntax
        let syntax: RunSyntax
        let effect: EffectClass
        let commands: [Command]
        /// Its targets; of an undo that names none, those of what it undoes.
        var nodes: ExpressionSyntax?
        let known: StepTypes
        /// Whether something may stand in the commands that a rule looks for by its text.
        let isMarked: Bool
        /// Whether one of the commands is a program that a rule knows by its name.
        let isFamiliar: Bool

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
            self.isFamiliar = self.commands.contains(where: \.isFamiliar)
        }

        /// The commands as they would be typed, one in a line.
        var typed: String {
            self.commands.map { $0.words.text }.joined(separator: "\n")
        }

        /// What it does to a service, by `service:` or by a service manager that it calls.
        func effect(onService name: String) -> EffectClass? {
            if case .service(let service, _)? = self.syntax.command {
                return service.value == name ? self.effect : nil
            }
            let index = self.commands.indices.first { self.commands[$0].known?.service == name }
            return index.flatMap { self.commands[$0].known?.effect }
        }

        /// Whether the text stands in the commands as they would be typed; it must be one of ``SubstringPrefilter/rules``.
        func holds(_ mark: StaticString) -> Bool {
            self.isMarked && self.typed.holds(mark)
        }
    }

    /// A simple command with what is known of it.
    struct Command {
        let words: [ShellWord]
        let span: SourceSpan
        /// The name of the program, behind `sudo` and its like; nothing when there is none.
        let program: String?
        /// The program and its arguments.
        let bare: ArraySlice<ShellWord>
        /// Whether a rule may know the program by its name.
        let isFamiliar: Bool
        let known: KnownCommand?

        init(words: [ShellWord], span: SourceSpan) {
            self.words = words
            self.span = span
            self.bare = KnownCommand.withoutPrefix(words)
            self.program = self.bare.first.map { KnownCommand.program($0.text) }
            self.isFamiliar = self.program.map(KnownCommand.isFamiliar) ?? false
            self.known =
                if self.isFamiliar, let program = self.program {
                    KnownCommand(program: program, self.bare.dropFirst())
                } else {
                    nil
                }
        }

        /// How far commands are looked for in commands.
        private static let depthLimit = 3

        /// The commands that it hands on, such as what `ssh` is to do on another host.
        var inside: [Command] { self.inside(Self.depthLimit) }

        private func inside(_ depth: Int) -> [Command] {
            guard self.isFamiliar, depth > 0, let program = self.program else {
                return []
            }
            return KnownCommand.handedOn(by: program, self.bare.dropFirst()).flatMap { words in
                let command = Command(words: words, span: self.span)
                return [command] + command.inside(depth - 1)
            }
        }
    }

    /// A step that calls another runbook, with what that one does.
    struct Call {
        let index: Int
        let step: StepSyntax
        let effects: Set<EffectClass>
        /// Whether it looks at something anywhere.
        let looks: Bool
        /// Whether it takes down members of a quorum that it names itself.
        let takesDownMembers: Bool

        init(index: Int, step: StepSyntax, _ action: CallAction, among regions: [PlanRegion]) {
            self.index = index
            self.step = step
            var open = PlanAction.call(action).regions
            var effects: Set<EffectClass> = []
            var looks = false
            var members = Set(action.selections.filter(\.isOfQuorum).map(\.name))
            var takenDown: Set<String> = []
            while let region = open.popLast() {
                for state in regions[region.index].states {
                    open += state.regions
                    switch state.action {
                    case .probe, .wait: looks = true
                    case .run(let action):
                        looks = looks || action.verify != nil
                        if action.effect.takesDown {
                            takenDown.formUnion(action.targets?.nodes.cel.freeNames ?? [])
                        }
                    case .call(let action):
                        members.formUnion(action.selections.filter(\.isOfQuorum).map(\.name))
                    default: break
                    }
                    if let effect = state.action.effect {
                        effects.insert(effect)
                    }
                }
            }
            self.effects = effects
            self.looks = looks
            self.takesDownMembers = !members.isDisjoint(with: takenDown)
        }
    }

    let steps: [StepSyntax]
    var states: [PlanState] = []
    var graph = StateGraph(capacity: 0)
    var loop: Loop?
    var branch: Branch?

    // What rules ask for is sorted out while the steps are compiled: most of them are about few of the steps, and there may be ten thousand.

    private(set) var acts: [Action] = []
    /// What the acts do, all in all.
    private(set) var effects: Set<EffectClass> = []
    /// The steps that wait, those that ask people, those that tell them and say what happens if they cannot, and those that hold steps.
    private(set) var waits: [Int] = []
    private(set) var gates: [Int] = []
    private(set) var routedMessages: [Int] = []
    private(set) var groups: [Int] = []
    private(set) var calls: [Call] = []
    private(set) var requests: [(step: StepSyntax, syntax: RequestSyntax)] = []
    /// The steps that run a command to look, or ask for a page.
    private(set) var probing: [StepSyntax] = []
    /// The probes, and the steps that choose, tell people or say where an outcome leads.
    private(set) var probes: [Int] = []
    private(set) var junctions: [Int] = []
    /// The steps with a deadline, and those that say how they are undone.
    private(set) var hurried: [StepSyntax] = []
    private(set) var undoable: [StepSyntax] = []
    /// The steps with a condition that reads a step which does not stand above them.
    private(set) var readingAhead: [Int] = []

    init(steps: [StepSyntax]) {
        self.steps = steps
    }

    /// Sorts in the step that has just been compiled; among the regions are those of a runbook that it calls.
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
        case .set, .pause, .finish, .invalid: break
        }
        if isJunction { self.junctions.append(index) }
        if step.deadline != nil { self.hurried.append(step) }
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

    /// Whether the step around it says what happens when it fails.
    var isHandled: Bool { self.loop?.isHandled ?? false || self.branch?.isHandled ?? false }

    /// Only with those steps that do something by themselves for which the answer is yes.
    func keeping(_ isKept: (StepSyntax) -> Bool) -> Self {
        var region = self
        region.acts.removeAll { !isKept($0.step) }
        region.requests.removeAll { !isKept($0.step) }
        region.probing.removeAll { !isKept($0) }
        return region
    }

    /// The states that can be come to without having passed one of the given kind: passed is what succeeded and could not be skipped.
    func reachable(withoutPassing isPassage: (Int) -> Bool) -> StateSet {
        guard !self.states.isEmpty else {
            return StateSet(count: 0)
        }
        return self.graph(withoutPassing: isPassage).reachable(from: 0)
    }

    /// The states that come after a success of the given one, without having passed another of a kind.
    func reachable(after start: Int, withoutPassing isPassage: (Int) -> Bool) -> StateSet {
        guard case .state(let first) = self.states[start].routes.succeeded else {
            return StateSet(count: self.states.count)
        }
        return self.graph(withoutPassing: isPassage).reachable(from: first)
    }

    func graph(withoutPassing isPassage: (Int) -> Bool) -> StateGraph {
        var graph = StateGraph(capacity: self.states.count)
        for index in self.states.indices {
            if isPassage(index), self.states[index].when == nil {
                graph.append(self.states[index], withSuccess: false)
            } else {
                graph.appendState(of: self.graph)
            }
        }
        return graph
    }
}

extension RunSyntax {
    /// Its simple commands and those that they hand on, with what is known of each.
    var knownCommands: [RuleRegion.Command] {
        var commands: [RuleRegion.Command] = []
        for (words, span) in self.commands {
            var command = RuleRegion.Command(words: words, span: span)
            // `xargs` hands on what lies in the folder that `find` has gone through.
            if command.program == "xargs", let last = commands.last, last.program == "find" {
                command = RuleRegion.Command(words: words + last.bare.dropFirst().prefix(1), span: span)
            }
            commands.append(command)
            commands += command.inside
        }
        return commands
    }

    /// The simple commands of a `command:` or `script:`, with where each stands.
    var commands: [(words: [ShellWord], span: SourceSpan)] {
        switch self.command {
        case nil, .service: return []
        case .command(let words): return Self.commands(in: words)
        case .script(let script):
            return ShellScanner.commands(in: script.text).map { words in
                let bare = KnownCommand.withoutPrefix(words)
                let first = bare.first ?? words[0]
                let last = bare.last ?? words[words.count - 1]
                return (words, script.span(of: first.range.lowerBound..<last.range.upperBound))
            }
        }
    }

    /// A list of words is one command, and what `sh -c` gets are several.
    static func commands(in words: [TemplateSyntax]) -> [(words: [ShellWord], span: SourceSpan)] {
        guard let first = words.first, let last = words.last else {
            return []
        }
        if words.count > 2, words[1].text.utf8.last == UInt8(ascii: "c"),
            ["sh", "bash", "dash"].contains(KnownCommand.program(first.text))
        {
            return ShellScanner.commands(in: words[2].text).map { ($0, words[2].span) }
        }
        return [(words.map { ShellWord(text: $0.text, range: 0..<0) }, first.span.joined(with: last.span))]
    }

    /// The whole text of what is run.
    var text: String {
        switch self.command {
        case nil, .service: ""
        case .command(let words): words.map(\.text).joined(separator: " ")
        case .script(let script): script.text
        }
    }
}

extension [ShellWord] {
    /// As they would be typed.
    var text: String {
        self.map(\.text).joined(separator: " ")
    }
}
