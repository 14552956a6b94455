// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunPlan
import RunVocabulary
import RunbookLanguage
import RunbookSource

extension RunbookCompiler {
    /// Compiles a step's verb, or returns `nil` after reporting an error.
    mutating func action(_ step: StepSyntax, _ scope: inout RegionScope) -> PlanAction? {
        switch step.verb {
        case .probe(let syntax): self.probe(syntax, step, scope)
        case .wait(let syntax): self.wait(syntax, step, scope)
        case .run(let syntax): self.run(syntax, step, &scope)
        case .request(let syntax): self.request(syntax, step, scope)
        case .approve(let syntax): self.approve(syntax, scope)
        case .confirm(let syntax): self.confirm(syntax, scope)
        case .notify(let syntax): self.notify(syntax, scope)
        case .choose(let syntax): self.choose(syntax, scope)
        case .parallel(let syntax): self.parallel(syntax, step, scope)
        case .forEach(let syntax): self.forEach(syntax, step, scope)
        case .call(let syntax): self.call(syntax, step, scope)
        case .set(let values): self.set(values, &scope)
        case .pause(let length): self.pause(length, scope)
        case .finish(let syntax): self.finish(syntax, scope)
        case .invalid: nil
        }
    }

    // MARK: Probes

    private mutating func probe(_ syntax: ProbeSyntax, _ step: StepSyntax, _ scope: RegionScope) -> PlanAction? {
        let targets = syntax.targets.flatMap { self.targets($0, scope) }
        let inner = scope.withTarget(if: syntax.targets != nil)
        guard let probe = syntax.probe.flatMap({ self.specification($0, inner) }) else {
            return nil
        }
        self.checkTargets(of: probe, given: syntax.targets != nil, at: step.verbSpan)
        return .probe(ProbeAction(targets: targets, probe: probe, timeout: step.timeout?.value ?? .seconds(5)))
    }

    private mutating func wait(_ syntax: WaitSyntax, _ step: StepSyntax, _ scope: RegionScope) -> PlanAction? {
        let targets = syntax.targets.flatMap { self.targets($0, scope) }
        let types = scope.types.with(.result(syntax.probe.result.adding(step.outputs)))
        let until = syntax.until.flatMap { self.expression($0, expecting: .bool, in: types) }
        if step.timeout == nil, step.computedTimeout == nil, !step.isTimeoutMisspelt {
            self.report(.missingTimeout(of: "wait", at: step.verbSpan))
        }
        let inner = scope.withTarget(if: syntax.targets != nil)
        guard let probe = syntax.probe.flatMap({ self.specification($0, inner) }), let until else {
            return nil
        }
        self.checkTargets(of: probe, given: syntax.targets != nil, at: step.verbSpan)
        var action = WaitAction(
            targets: targets,
            probe: probe,
            until: until,
            every: syntax.every?.value ?? .seconds(5),
            consecutive: syntax.consecutive?.value ?? 1,
            timeout: step.timeout?.value ?? .minutes(1)
        )
        action.meansUp = syntax.meansUp.flatMap { self.targets($0, scope) }?.nodes
        action.abortIf = syntax.abortIf.flatMap {
            self.abortCondition($0, on: syntax.probe.result.adding(step.outputs).type)
        }
        return .wait(action)
    }

    /// Compiles `abort_if`, which sees only `result`, so that it needs no fresh facts.
    private mutating func abortCondition(_ syntax: ExpressionSyntax, on result: CELType) -> Expression? {
        self.expression(
            syntax,
            expecting: .bool,
            in: TypeScope(steps: self.environment.steps).adding(["result": result])
        )
    }

    private mutating func checkTargets(of probe: ProbeSpecification, given: Bool, at span: SourceSpan) {
        if !given, !probe.needsNoTargets {
            self.report(.missingTargets(at: span))
        }
    }

    mutating func targets(_ syntax: TargetsSyntax, _ scope: RegionScope) -> Targets? {
        guard let nodes = syntax.nodes else {
            return nil
        }
        let isOne = nodes.cel.map(scope.types.isOneNode) ?? false
        guard var expression = self.expression(nodes, expecting: isOne ? nil : Self.nodes, in: scope.types) else {
            return nil
        }
        if isOne, let list = CELExpression.parse("[\(expression.text)\(expression.text.holds("//") ? "\n" : "")]").0 {
            expression = Expression(list, place: expression.place, reads: expression.reads)
        }
        return Targets(nodes: expression, expected: syntax.expected?.value)
    }

    private static let nodes = CELType.list(.record(ResultTypes.node))

    /// Wraps the targets in a sort by `order`, so that they are resolved and refreshed like any other target list.
    private mutating func ordered(_ targets: Targets, by order: ExpressionSyntax?, _ scope: RegionScope) -> Targets? {
        guard let order else {
            return targets
        }
        let types = scope.types.with(.target)
        guard let (key, type) = self.typedExpression(order, in: types) else {
            return nil
        }
        guard let sorted = CELExpression.parse("(\(targets.nodes.text)).sortBy(target, \(key.text))").0 else {
            return nil
        }
        let (_, problems) = sorted.check(in: scope.types.environment(for: sorted), expecting: nil)
        if !problems.isEmpty {
            // Both parts have been checked separately, so only their combination is wrong.
            if type != .error {
                self.report(.unorderableSortKey(type, at: order.span))
            }
            return nil
        }
        let reads = FactReads.names(readBy: sorted.root, among: scope.types.nodeNames(in: sorted))
        return Targets(nodes: Expression(sorted, place: targets.nodes.place, reads: reads), expected: targets.expected)
    }

    mutating func specification(_ syntax: ProbeKindSyntax, _ scope: RegionScope) -> ProbeSpecification? {
        switch syntax {
        case .tcp(let port): return .tcp(port: port.value)
        case .http(let url, let port, let path, let span):
            if url == nil, port == nil {
                self.report(.probeWithoutAddress("http", key: "a 'url'", at: span))
            }
            return .http(
                HTTPProbeSpec(
                    url: url.flatMap { self.template($0, in: scope.types) },
                    port: port?.value,
                    path: path.flatMap { self.template($0, in: scope.types) }
                )
            )
        case .zookeeper(let ask):
            let questions: [ZooKeeperProbeSpec] = self.words(ask)
            return .zookeeper(ask: questions.isEmpty ? [.srvr] : questions)
        case .kafka(let ask):
            let questions: [KafkaProbeSpec] = self.words(ask)
            return .kafka(ask: questions.isEmpty ? [.metadata] : questions)
        case .generic(let call, let span): return self.probe(call, at: span, scope)
        case .ssh(let command, let become):
            let words = self.templates(ofCommand: command, in: scope.types)
            return .ssh(command: words, become: self.become(become, isLocal: false))
        }
    }

    private mutating func words<Word: RawRepresentable & CaseIterable>(
        _ words: [Spanned<String>]
    ) -> [Word] where Word.RawValue == String {
        words.compactMap { word in
            guard let known = Word(rawValue: word.value) else {
                self.report(
                    .unknownWord(word.value, for: "ask", at: word.span, known: Word.allCases.map(\.rawValue))
                )
                return nil
            }
            return known
        }
    }

    // MARK: Actions

    private mutating func run(_ syntax: RunSyntax, _ step: StepSyntax, _ scope: inout RegionScope) -> PlanAction? {
        let implied = scope.impliedTargets.map { Targets(nodes: $0) }
        let isLocal = syntax.local?.value ?? false
        if isLocal, let given = syntax.targets {
            self.report(.localWithTargets(at: given.span, local: syntax.local?.span))
        } else if isLocal,
            let place = syntax.batch?.size?.span ?? syntax.batch?.maxFailures?.span ?? syntax.batch?.computedSize?.span
                ?? syntax.batch?.computedMaxFailures?.span ?? syntax.batch?.keepGoing
        {
            self.report(.localWithTargets(at: place, local: syntax.local?.span))
        }
        if !isLocal, syntax.targets == nil, implied == nil {
            self.report(.missingTargets(at: step.verbSpan))
        }
        let given = syntax.targets.map { self.targets($0, scope) } ?? (isLocal ? nil : implied)
        let targets = given.flatMap { self.ordered($0, by: syntax.batch?.order, scope) }
        let types = isLocal ? scope.types : scope.types.with(.target)
        let environment = syntax.environment.compactMap { variable -> NamedTemplate? in
            self.checkEnvironmentName(variable.name)
            return self.sentTemplate(variable.value, in: types).map {
                NamedTemplate(name: variable.name.value, value: $0)
            }
        }
        let verify = step.verify.flatMap { self.verify($0, scope.withTarget(if: !isLocal)) }
        self.checkEnvironmentIsRead(syntax)
        guard let (command, implied) = self.command(syntax, environment, types) else {
            return nil
        }
        var action = RunAction(
            targets: targets,
            command: command,
            effect: self.effect(syntax, implied, at: step.verbSpan),
            repeating: syntax.repeating?.value ?? .guarded,
            timeout: step.timeout?.value ?? .minutes(1),
            batch: self.batch(syntax.batch, in: scope.types),
            verify: verify
        )
        if case .command = command, !environment.isEmpty {
            action.environment = environment
        }
        if case .script(let script)? = syntax.command, let path = script.path {
            let arguments = script.arguments.compactMap { self.template($0, in: types, as: .argument) }
            action.scriptFile = ScriptFile(path: path, arguments: arguments, neighbours: script.neighbours)
        }
        action.file = syntax.file == nil ? nil : .write
        scope.commands = syntax.commands
        action.knownEffect = syntax.knownEffect(of: scope.commands)
        action.guess = action.knownEffect == nil ? nil : syntax.guess(about: scope.commands)
        let affectsMachine = syntax.affectsMachine || scope.commands.contains { $0.known?.affectsMachine == true }
        action.affectsMachine = affectsMachine && !isLocal ? true : nil
        action.become = self.become(syntax.become, isLocal: isLocal)
        action.expected = syntax.expected.isEmpty ? nil : syntax.expected
        action.directory = syntax.directory.flatMap { self.template($0, in: types) }
        action.input = syntax.input.flatMap { self.sentTemplate($0, in: types) }
        self.setDefaultTimeout(of: &action, step, syntax)
        return .run(action)
    }

    private mutating func command(
        _ syntax: RunSyntax,
        _ environment: [NamedTemplate],
        _ types: TypeScope
    ) -> (CommandSpecification, implied: EffectClass?)? {
        switch syntax.command {
        case nil: return syntax.file.flatMap { self.command(writing: $0, in: types) }.map { ($0, .changes) }
        case .service(let name, let verb):
            guard let known = ServiceVerb(rawValue: verb.value) else {
                let words = ServiceVerb.allCases.map(\.rawValue)
                self.report(.unknownWord(verb.value, for: "do", at: verb.span, known: words))
                return nil
            }
            return (.service(name: name.value, verb: known), known.effect)
        case .command(let words): return (.command(self.templates(ofCommand: words, in: types)), nil)
        case .script(let script):
            if script.path == nil, let offset = script.text.offset(of: "${{") {
                self.report(.interpolationInScript(at: script.span(of: offset..<(offset + 3))))
            }
            return (.script(text: script.plannedText, environment: environment), nil)
        }
    }

    private mutating func effect(_ syntax: RunSyntax, _ implied: EffectClass?, at span: SourceSpan) -> EffectClass {
        guard let declared = syntax.effect else {
            if implied == nil, syntax.command != nil, !syntax.hasWrongEffect {
                self.report(.missingEffect(at: span))
            }
            return implied ?? .changes
        }
        if let implied, implied != declared.value {
            self.report(.otherEffect(declared.value, than: implied, at: declared.span))
        }
        return declared.value
    }

    /// Reports `env` on a service command.
    ///
    /// The inventory defines that command, so the values would be silently ignored.
    private mutating func checkEnvironmentIsRead(_ syntax: RunSyntax) {
        guard let first = syntax.environment.first else {
            return
        }
        switch syntax.command {
        case nil, .script, .command: break
        case .service:
            let help = "a service's commands are defined in the configuration"
            self.report(.keyWithoutEffect("env", verb: "service", at: first.name.span, help: help))
        }
    }

    private mutating func checkEnvironmentName(_ name: Spanned<String>) {
        let scalars = name.value.unicodeScalars
        let isName = scalars.allSatisfy { scalar in
            ("A"..."Z").contains(scalar) || ("a"..."z").contains(scalar) || ("0"..."9").contains(scalar)
                || scalar == "_"
        }
        if !isName || scalars.first.map({ ("0"..."9").contains($0) }) ?? true {
            self.report(.badEnvironmentName(name.value, at: name.span))
        }
    }

    private mutating func batch(_ syntax: BatchSyntax?, in types: TypeScope) -> Batch {
        guard let syntax else {
            return .oneByOne
        }
        var batch = Batch(
            size: syntax.size?.value.count ?? .number(1),
            ramp: syntax.ramp.isEmpty ? nil : syntax.ramp.map(\.value.count),
            pause: syntax.pause?.value ?? .zero,
            maxFailures: syntax.maxFailures?.value.count ?? .number(0)
        )
        batch.keepsGoing = syntax.keepGoing.map { _ in true }
        batch.computedSize = syntax.computedSize.flatMap { self.count($0, in: types) }
        batch.computedMaxFailures = syntax.computedMaxFailures.flatMap { self.count($0, in: types) }
        batch.computedPause = syntax.computedPause.flatMap { self.expression($0, expecting: .duration, in: types) }
        return batch
    }

    mutating func verify(_ syntax: VerifySyntax, _ scope: RegionScope) -> Verify? {
        let types = scope.types.with(.result(syntax.probe.result))
        guard
            let expect = syntax.expect.flatMap({ self.expression($0, expecting: .bool, in: types) }),
            let probe = syntax.probe.flatMap({ self.specification($0, scope) })
        else {
            return nil
        }
        var verify = Verify(probe: probe, expect: expect, every: syntax.every?.value ?? .seconds(1))
        verify.abortIf = syntax.abortIf.flatMap { self.abortCondition($0, on: syntax.probe.result.type) }
        return verify
    }

    // MARK: Flow

    private mutating func choose(_ syntax: ChooseSyntax, _ scope: RegionScope) -> PlanAction? {
        let branches = syntax.branches.compactMap { branch -> ChooseAction.Branch? in
            let next = branch.next.map { self.destination($0, scope) } ?? scope.following
            let when = branch.when.flatMap { self.expression($0, expecting: .bool, in: scope.types) }
            return (when ?? Self.never).map { ChooseAction.Branch(when: $0, next: next) }
        }
        if syntax.otherwise == nil, !syntax.isIncomplete {
            self.report(.missingOtherwise(at: syntax.span))
        }
        let otherwise = syntax.otherwise.map { self.destination($0, scope) }
        // The unparsable part may have been the 'if_unknown'.
        let assumed: Destination? = syntax.isIncomplete ? scope.following : nil
        var action = ChooseAction(
            branches: branches,
            otherwise: otherwise ?? scope.following,
            ifUnknown: syntax.ifUnknown.map { self.destination($0, scope) } ?? assumed
        )
        action.form = syntax.form
        action.rollsBack = syntax.failsIfFalse && self.syntax.onFailure?.undoes == true ? true : nil
        return .choose(action)
    }

    /// A placeholder for an invalid condition, so that its destination still counts as reachable.
    private static let never = CELExpression.parse("false").0.map { Expression($0, place: Place(line: 1, column: 1)) }

    private mutating func forEach(
        _ syntax: ForEachSyntax,
        _ step: StepSyntax,
        _ scope: RegionScope
    ) -> PlanAction? {
        let elements = syntax.elements.flatMap { self.typedExpression($0, in: scope.types) }
        var element = CELType.dyn
        switch elements?.type {
        case .list(let type): element = type
        case nil, .dyn, .error: break
        case .some(let other):
            if let span = syntax.elements?.span {
                self.report(.notAList(other, at: span))
            }
        }
        // Without a valid name, every use of the loop variable would be reported too. A name may also have swallowed
        // the 'in' line.
        guard let name = syntax.name?.value, syntax.elements != nil || Naming.isName(name) else {
            return nil
        }
        var inner = scope.types
        inner.add(name, elements == nil ? .error : element)
        let body = self.region(.loop, syntax.steps, .loop(step.name.value), in: inner)
        guard let elements else {
            return nil
        }
        var action = ForEachAction(
            name: name,
            elements: elements.expression,
            body: body,
            serial: syntax.serial?.value.count ?? .number(1),
            pause: syntax.pause?.value ?? .zero,
            stopAfterFailures: syntax.stopAfterFailures?.value ?? 1
        )
        action.computedSerial = syntax.computedSerial.flatMap { self.count($0, in: scope.types) }
        action.keepsGoing = syntax.keepGoing.map { _ in true }
        return .forEach(action)
    }

    private mutating func set(_ values: [SetSyntax], _ scope: inout RegionScope) -> PlanAction? {
        var named: [NamedExpression] = []
        var types: [String: CELType] = [:]
        for value in values {
            let typed = value.value.flatMap { self.typedExpression($0, in: scope.types) }
            let type = typed?.type ?? .error
            types[value.name.value] = type
            // Which of the two values later steps see could depend on a condition.
            let isTaken =
                TypeEnvironment.reservedNames.contains(value.name.value)
                || self.syntax.selections.contains { $0.name.value == value.name.value }
            if !isTaken, let before = scope.types.type(of: value.name.value), !type.fits(before), !before.fits(type) {
                self.report(.valueOfAnotherType(value.name.value, before, type, at: value.name.span))
            } else if !isTaken, scope.ownNames.insert(value.name.value).inserted,
                self.hides(value.name.value, in: scope)
            {
                self.report(.hiddenValue(value.name.value, at: value.name.span))
            }
            if let typed {
                named.append(NamedExpression(name: value.name.value, value: typed.expression))
            }
        }
        for (name, type) in types {
            scope.types.add(name, type)
        }
        return .set(values: named)
    }

    /// Whether setting this name in a loop or branch would shadow an outer variable.
    private func hides(_ name: String, in scope: RegionScope) -> Bool {
        (scope.role == .loop || scope.role == .branch) && scope.types.type(of: name) != nil
            && self.environment.steps.definitions[name, default: []].count > 1
    }

    private mutating func pause(_ length: ExpressionSyntax, _ scope: RegionScope) -> PlanAction? {
        let expression = self.expression(length, expecting: .duration, in: scope.types)
        // Evaluate a constant expression now.
        if Milliseconds(text: length.text) == nil, let cel = expression?.cel, cel.freeNames.isEmpty,
            case .duration(let value)? = try? cel.evaluate(CELActivation()), value.nanoseconds <= 0
        {
            self.report(.noInterval("pause", at: length.span))
        }
        return expression.map { .pause(length: $0) }
    }

    private mutating func finish(_ syntax: FinishSyntax, _ scope: RegionScope) -> PlanAction? {
        guard let outcome = syntax.outcome else {
            return nil
        }
        return .finish(
            outcome: outcome.value,
            message: syntax.message.flatMap { self.template($0, in: scope.types, as: .display) }
        )
    }
}

extension CountSyntax {
    var count: TargetCount {
        switch self {
        case .number(let number): .number(number)
        case .percent(let percent): .percent(percent)
        }
    }
}

extension String {
    /// Returns the UTF-8 offset of the first occurrence of `text`.
    func offset(of text: String) -> Int? {
        let haystack = Array(self.utf8)
        let needle = Array(text.utf8)
        guard needle.count <= haystack.count else {
            return nil
        }
        return (0...(haystack.count - needle.count)).first { offset in
            haystack[offset..<(offset + needle.count)].elementsEqual(needle)
        }
    }
}
