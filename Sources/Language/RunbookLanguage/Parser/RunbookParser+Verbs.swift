// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import KeyTables
import RunPlan
import RunVocabulary
import RunbookSource
import RunbookYAML

/// Parses a step's verb and its keys.
extension RunbookParser {
    /// Parses the verb.
    ///
    /// Returns `nil` after reporting a missing verb, or an invalid verb if its body is wrong.
    func verb(_ reader: inout MappingReader, among verbs: [String]) -> Spanned<VerbSyntax>? {
        guard let (pair, second) = reader.choice(of: verbs) else {
            let strange = reader.unknownKeys
            // A group has `steps` in place of a verb.
            let isGroup = verbs.contains("if") && strange.contains { DidYouMean.typo(for: $0, among: ["steps"]) != nil }
            let verbs = isGroup ? verbs + ["steps"] : verbs
            let misspelt = strange.first { DidYouMean.suggestion(for: $0, among: verbs) != nil }
            let place = (misspelt ?? strange.first).flatMap { reader.keySpan($0) } ?? reader.span
            self.sink.report(
                .noVerb(
                    in: reader.what,
                    keys: [misspelt ?? strange.first].compactMap { $0 },
                    verbs: verbs,
                    at: place
                )
            )
            return nil
        }
        let word = pair.key.text
        if let second = second?.key {
            self.sink.report(
                .severalVerbs(word, second.text, in: reader.what, at: second.span, first: pair.key.span)
            )
            // With two verbs in one step, the other keys cannot be checked.
            _ = reader.claim(reader.unknownKeys)
            return Spanned(.invalid, at: pair.key.span)
        }
        return Spanned(self.verb(word, pair.value, &reader) ?? .invalid, at: pair.key.span)
    }

    /// Examples for the help text of a verb without a body.
    private static let examples = [
        "probe": "write probe: { targets: ensemble, zookeeper: { ask: [srvr] } }",
        "wait": "write wait: { targets: ensemble, tcp: { port: client }, until: \"result.open\" }",
        "run": "write run: { targets: ensemble, service: zookeeper, do: restart }",
        "file": "write file: { targets: brokers, path: /etc/app.conf, content: … }",
        "request": "write request: { url: \"http://…\", effect: reads }",
        "approve": "write approve: { message: …, from: [role:sre], timeout: 15m, on_timeout: refused }",
        "confirm": "write confirm: { message: … }",
        "notify": "write notify: { channels: [oncall], message: … }",
        "parallel": "write parallel: { branches: … }",
        "for_each": "write for_each: { as: node, in: ensemble }",
        "call": "write call: { runbook: NAME.yaml }",
        "finish": "write finish: { outcome: succeeded }",
    ]

    private func verb(_ word: String, _ body: YAMLNode, _ step: inout MappingReader) -> VerbSyntax? {
        switch word {
        case "pause": return self.pause(body, step).map { .pause($0) }
        case "set": return self.set(body).map { .set($0) }
        case "choose": return self.choose(body).map { .choose($0) }
        case "if", "ensure":
            // The layout adds the destinations.
            let branch = ChooseSyntax.Branch(when: step.expression(body, word), next: nil)
            return .choose(ChooseSyntax(form: ChooseAction.Form(rawValue: word), branches: [branch], span: body.span))
        default: break
        }
        let pause = word == "wait" ? body.spannedText.flatMap { Milliseconds(text: $0.value) } : nil
        var help = pause.map {
            "'wait' repeats a probe until a condition is true; write 'pause: \($0)' for a fixed delay"
        }
        if body.scalar?.isNull ?? false {
            // Consume these keys, so that they are not reported separately.
            let beside = step.claim(step.unknownKeys)
            let keys = beside.map { "'\($0.key.text)'" }.joined(separator: ", ")
            help = beside.isEmpty ? nil : "indent its keys: \(keys)"
        }
        let table = step.table.section(word)
        guard
            var reader = MappingReader(
                body,
                kind: "",
                name: word,
                keys: table,
                sink: self.sink,
                help: help ?? Self.examples[word]
            )
        else {
            return nil
        }
        defer { reader.finish() }
        switch word {
        case "probe":
            return .probe(ProbeSyntax(targets: self.targets(&reader), probe: self.requiredProbe(&reader)))
        case "wait": return .wait(self.wait(&reader))
        case "run": return .run(self.run(&reader))
        case "file": return .run(self.file(&reader))
        case "request": return .request(self.request(&reader))
        case "approve": return .approve(self.approve(&reader))
        case "confirm": return .confirm(self.confirm(&reader))
        case "notify":
            return .notify(
                NotifySyntax(
                    channels: self.requiredTexts(
                        "channels",
                        &reader,
                        because: "add the channels to notify: channels: [oncall]"
                    ),
                    emptyChannels: self.emptyList("channels", &reader),
                    severity: reader.word("severity"),
                    message: self.requiredTemplate("message", &reader, because: "add the text of the notification")
                )
            )
        case "parallel": return .parallel(self.parallel(&reader))
        case "for_each": return .forEach(self.forEach(&reader, step: &step))
        case "call": return .call(self.call(&reader))
        default:
            let text = reader.require("outcome", because: "add the run's outcome: outcome: succeeded")
                .flatMap { reader.text($0, "outcome") }
            // Only an operator can cancel a run, so no step can finish with that outcome.
            let outcome: Spanned<RunOutcome>? = text.flatMap { reader.word($0, "outcome", besides: [.cancelled]) }
            return .finish(
                FinishSyntax(outcome: outcome, message: reader.template("message"), severity: reader.word("severity"))
            )
        }
    }

    func requiredTexts(
        _ key: String,
        _ reader: inout MappingReader,
        because help: String
    ) -> [Spanned<String>] {
        guard reader.require(key, because: help) != nil else {
            return []
        }
        return (reader.texts(key) ?? []).compactMap { reader.plain($0, key) }
    }

    /// Returns the position of a literal empty list.
    func emptyList(_ key: String, _ reader: inout MappingReader) -> SourceSpan? {
        reader.take(key).flatMap { $0.sequence?.isEmpty ?? false ? $0.span : nil }
    }

    /// Reports an empty list, such as one of users, which would otherwise admit every operator.
    func rejectEmptyList(
        _ key: String,
        _ reader: inout MappingReader,
        needed: String = "at least one role or person",
        help: String
    ) {
        if let node = reader.take(key), node.sequence?.isEmpty ?? false {
            self.sink.report(.wrongShape(key, needed: needed, found: node, help: help))
        }
    }

    private func requiredTemplate(
        _ key: String,
        _ reader: inout MappingReader,
        because help: String
    ) -> TemplateSyntax? {
        reader.require(key, because: help).flatMap { reader.template($0, key) }
    }

    private func wait(_ reader: inout MappingReader) -> WaitSyntax {
        WaitSyntax(
            targets: self.targets(&reader),
            probe: self.requiredProbe(&reader),
            until: reader.requiredExpression(
                "until",
                because: "add the condition to wait for: until: \"result.serving\""
            ),
            every: reader.interval("every"),
            consecutive: reader.int("consecutive"),
            meansUp: reader.take("means_up").map {
                TargetsSyntax(nodes: reader.expression($0, "means_up"), span: $0.span, expected: nil)
            },
            abortIf: reader.expression("abort_if")
        )
    }

    private func run(_ reader: inout MappingReader) -> RunSyntax {
        var run = RunSyntax()
        run.targets = self.targets(&reader)
        // An invalid value is reported once, and not again as missing targets.
        let hasTargets = run.targets != nil
        run.local = reader.bool("local") ?? reader.keySpan("local").map { Spanned(!hasTargets, at: $0) }
        let service = reader.plainText("service")
        let verb = reader.text("do")
        if let service {
            _ = reader.require("do", because: "write do: start, stop, restart or status")
            run.command = verb.map { .service(name: service, verb: $0) }
        } else if let command = reader.templates("command") {
            run.command = .command(command)
        } else if reader.text("script") != nil, let script = reader.take("script")?.scalar {
            run.command = .script(ScriptSyntax(scalar: script))
        } else if let path = reader.text("script_file") {
            run.command = .script(self.script(at: path, &reader))
        }
        for key in ["args", "files"] where reader.take(key) != nil {
            _ = reader.require("script_file", because: "'\(key)' applies only to a script of the project")
        }
        _ = reader.text("hook")
        let given = reader.choice(of: Self.commands)
        if let given, let second = given.second {
            self.sink.report(.severalCommands(at: second.key.span, first: given.pair.key.span))
        } else if given == nil, reader.pair("do") != nil {
            _ = reader.require("service", because: "name the service to \(verb?.value ?? "start")")
        } else if given == nil || reader.take("command")?.sequence?.isEmpty ?? false {
            if !reader.hasMisspelling(of: ["service", "command", "script", "do"]) {
                self.sink.report(.noCommand(at: reader.span))
            }
        }
        run.environment = (reader.named("env", "a mapping of names to strings") ?? []).compactMap { name, value in
            reader.template(value, name.value).map { EnvironmentSyntax(name: name, value: $0) }
        }
        run.effect = reader.word("effect")
        run.hasWrongEffect = run.effect == nil && reader.pair("effect") != nil
        run.affectsMachine = reader.flag("whole_machine")
        run.traffic = self.traffic(&reader)
        run.repeating = reader.word("repeat")
        run.batch = reader.take("batch").flatMap(self.batch)
        run.become = reader.take("become").flatMap { self.become($0, reader) }
        run.directory = reader.take("directory").flatMap { reader.template($0, "directory") }
        run.input = reader.take("stdin").flatMap { reader.template($0, "stdin") }
        run.expected = self.exitStatuses(&reader)
        return run
    }

    /// Reads a `script_file`; ``ProjectTexts`` has reported each file that has no text here.
    private func script(at name: Spanned<String>, _ reader: inout MappingReader) -> ScriptSyntax {
        let path = RunbookLoader.normal(name.value)
        let neighbours = Set((reader.texts("files") ?? []).map { ProjectTexts.path(of: $0.value, beside: path) })
        return ScriptSyntax(
            scalar: YAMLScalar(text: self.scripts[path]?.withUnixLineEnds ?? ":", style: .literal, span: name.span),
            path: path,
            arguments: reader.templates("args") ?? [],
            neighbours: neighbours.subtracting([path]).sorted().map { path in
                let file = ScriptNeighbour(path: path, text: self.scripts[path] ?? "")
                return file.isScript ? ScriptNeighbour(path: path, text: file.text.withUnixLineEnds) : file
            }
        )
    }

    private static let commands = ["service", "command", "script", "script_file"]

    func traffic(_ reader: inout MappingReader) -> TrafficSyntax? {
        func nodes(_ key: String) -> TargetsSyntax? {
            reader.take(key).map { TargetsSyntax(nodes: reader.expression($0, key), span: $0.span, expected: nil) }
        }
        let traffic = TrafficSyntax(drains: nodes("drains"), returns: nodes("returns"))
        return traffic.drains == nil && traffic.returns == nil ? nil : traffic
    }

    func batch(_ node: YAMLNode) -> BatchSyntax? {
        guard var reader = MappingReader(node, what: "'batch'", keys: .batch, sink: self.sink) else {
            return nil
        }
        defer { reader.finish() }
        let (size, computedSize) = self.count("size", least: 1, &reader)
        let (pause, computedPause) = self.delay("pause", &reader)
        let (maxFailures, computedMaxFailures) = self.count("max_failures", least: 0, &reader)
        return BatchSyntax(
            size: size,
            ramp: reader.counts("ramp", least: 1),
            order: reader.expression("order"),
            pause: pause,
            maxFailures: maxFailures,
            computedSize: computedSize,
            computedPause: computedPause,
            computedMaxFailures: computedMaxFailures,
            keepGoing: self.keepGoing(excluding: "max_failures", &reader)
        )
    }

    private func approve(_ reader: inout MappingReader) -> ApproveSyntax {
        let before = self.sink.diagnostics.count
        let isGiven = reader.require("from", because: "add the approvers: from: [role:sre]") != nil
        let from: [Spanned<String>] = isGiven ? reader.texts("from") ?? [] : []
        let isComplete = self.sink.diagnostics.count == before
        return ApproveSyntax(
            message: self.requiredTemplate("message", &reader, because: "add the question for the approvers"),
            from: from,
            fromSpan: isComplete ? reader.take("from")?.span : nil,
            needed: reader.int("needed"),
            timeout: reader.interval("timeout"),
            onTimeout: reader.text("on_timeout"),
            channels: reader.texts("channels") ?? [],
            emptyChannels: self.emptyList("channels", &reader),
            inputs: self.inputs(&reader),
            span: reader.span,
            isTimeoutMisspelt: reader.hasMisspelling(of: ["timeout"])
        )
    }

    private func confirm(_ reader: inout MappingReader) -> ApproveSyntax {
        self.rejectEmptyList("from", &reader, help: "remove 'from' to let any operator confirm the step")
        return ApproveSyntax(
            message: self.requiredTemplate("message", &reader, because: "add the instructions for the operator"),
            from: reader.texts("from") ?? [],
            timeout: reader.interval("timeout"),
            channels: reader.texts("channels") ?? [],
            emptyChannels: self.emptyList("channels", &reader),
            inputs: self.inputs(&reader),
            span: reader.span
        )
    }

    private func choose(_ body: YAMLNode) -> ChooseSyntax? {
        var choose = ChooseSyntax(branches: [], otherwise: nil, ifUnknown: nil, span: body.span)
        guard case .sequence(let elements) = body.kind else {
            let help = "write a list of '- when: …' with 'next:', and '- otherwise: STEP'"
            self.sink.report(.wrongShape("choose", needed: "a list of branches", shape: .list, found: body, help: help))
            return nil
        }
        for element in elements {
            guard var reader = MappingReader(element, what: "a branch of 'choose'", keys: .branch, sink: self.sink)
            else {
                choose.isIncomplete = true
                continue
            }
            if let pair = reader.pair("otherwise") {
                if pair.value.isNull, let next = reader.text("next") {
                    self.sink.report(.answerBelow(pair.key.text, next.value, at: next.span))
                    choose.otherwise = next
                    continue
                }
                reader.table = reader.table.filter { $0 == "otherwise" }
                choose.otherwise = self.onlyAnswer(pair, before: choose.otherwise, reader)
                choose.isIncomplete = choose.isIncomplete || choose.otherwise == nil
            } else if let pair = reader.pair("if_unknown") {
                reader.table = reader.table.filter { $0 == "if_unknown" }
                choose.ifUnknown = self.onlyAnswer(pair, before: choose.ifUnknown, reader)
            } else if reader.hasMisspelling(of: ["otherwise", "if_unknown"]) {
                choose.isIncomplete = true
            } else {
                let when = reader.requiredExpression("when", because: "or 'otherwise: STEP', or 'if_unknown: STEP'")
                let next = reader.requiredText("next", because: "add the step that this branch goes to")
                choose.branches.append(ChooseSyntax.Branch(when: when, next: next))
            }
            reader.finish()
        }
        return choose
    }

    /// Reads the destination of `otherwise` or `if_unknown`, and reports a second one, which would silently override
    /// the first.
    private func onlyAnswer(_ pair: YAMLPair, before: Spanned<String>?, _ reader: MappingReader) -> Spanned<String>? {
        if let before {
            self.sink.report(.secondAnswer(pair.key.text, at: pair.key.span, first: before.span))
            return before
        }
        if let next = pair.value["next"]?.scalar {
            self.sink.report(.answerBelow(pair.key.text, next.text, at: pair.value.span))
            return Spanned(next.text, at: next.span)
        }
        return reader.text(pair.value, pair.key.text)
    }

    private func forEach(_ reader: inout MappingReader, step: inout MappingReader) -> ForEachSyntax {
        let name = reader.requiredText("as", because: "name the loop variable: as: node")
        if let name {
            self.checkName(name, what: "variable", cause: .badVariableName)
        }
        let steps = step.require("steps", because: "list the steps for each element, next to 'for_each:'")
        let (pause, computedPause) = self.span("pause", &reader)
        let (serial, computedSerial) = self.count("serial", least: 1, &reader)
        return ForEachSyntax(
            name: name,
            elements: reader.requiredExpression("in", because: "add the list to iterate over: in: ensemble"),
            serial: serial,
            pause: pause,
            computedPause: computedPause,
            stopAfterFailures: reader.int("stop_after_failures"),
            computedSerial: computedSerial,
            keepGoing: self.keepGoing(excluding: "stop_after_failures", &reader),
            steps: steps.map { self.steps($0, of: "the loop", under: "steps") } ?? []
        )
    }

    private func set(_ body: YAMLNode) -> [SetSyntax]? {
        guard case .mapping(let pairs) = body.kind,
            let reader = MappingReader(body, what: "'set'", keys: .userDefined, sink: self.sink)
        else {
            self.sink.report(
                .wrongShape("set", needed: "a mapping of names to expressions", shape: .mapping, found: body, help: nil)
            )
            return nil
        }
        return pairs.map { pair in
            let name = Spanned(pair.key.text, at: pair.key.span)
            self.checkName(name, what: "value")
            return SetSyntax(name: name, value: reader.expression(pair.value, name.value))
        }
    }

    /// A duration, or an expression that yields one.
    func span(
        _ key: String,
        _ reader: inout MappingReader
    ) -> (Spanned<Milliseconds>?, ExpressionSyntax?) {
        guard let node = reader.take(key) else {
            return (nil, nil)
        }
        guard let scalar = node.scalar, !scalar.isNull else {
            return (reader.interval(key), nil)
        }
        // Try the common case of a valid duration first, and inspect the characters only if that fails.
        let length = Milliseconds(text: scalar.text)
        if let length, length > .zero {
            return (Spanned(length, at: node.span), nil)
        }
        if length != nil || Self.looksLikeDuration(scalar.text) {
            return (reader.interval(key), nil)
        }
        return (nil, reader.expression(node, key))
    }

    /// Whether a text was meant to be a duration, right or wrong.
    static func looksLikeDuration(_ text: String) -> Bool {
        let length = text.hasPrefix("-") ? text.dropFirst() : text[...]
        return length.first?.isNumber ?? true && length.allSatisfy(self.isOfDuration)
    }

    /// `30s`, or an expression that yields a duration.
    private func pause(_ body: YAMLNode, _ reader: MappingReader) -> ExpressionSyntax? {
        guard body.scalar != nil else {
            let help = "write pause: 5s, or an expression that yields a duration, in quotes if it begins with a bracket"
            self.sink.report(.wrongShape("pause", needed: "a duration", found: body, help: help))
            return nil
        }
        guard let scalar = body.scalar, let length = Milliseconds(text: scalar.text) else {
            if let scalar = body.scalar, !scalar.text.isEmpty, Self.looksLikeDuration(scalar.text) {
                self.sink.report(.badDuration(scalar.text, at: scalar.span))
                return ExpressionSyntax(scalar: scalar, cel: nil)
            }
            return reader.expression(body, "pause")
        }
        let (cel, _) = self.sink.parseExpression("duration('\(length.count)ms')")
        return ExpressionSyntax(scalar: scalar, cel: cel)
    }

    private static func isOfDuration(_ character: Character) -> Bool {
        character.isLetter || character.isNumber || character == "." || character == " "
    }
}
