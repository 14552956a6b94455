// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import KeyTables
import RunPlan
import RunVocabulary
import RunbookSource
import RunbookYAML

extension RunbookParser {
    /// The verbs of the language, in the order the documentation has them.
    static let verbs = KeyTable.verbs.map(\.name)

    /// Parses a list that is a region of its own, such as the body of a loop.
    func steps(_ node: YAMLNode, of what: String, under key: String) -> [StepSyntax] {
        self.layOut(self.blocks(node, of: what, under: key))
    }

    func blocks(_ node: YAMLNode, of what: String, under key: String) -> [Block] {
        guard case .sequence(let elements) = node.kind else {
            self.sink.report(
                .wrongShape(key, needed: "a list of steps", shape: .list, found: node, help: Self.stepHelp)
            )
            return []
        }
        if elements.isEmpty {
            self.sink.report(.noSteps(in: what, at: node.span))
        }
        return elements.compactMap { Self.isGroup($0) ? self.group($0) : self.step($0).map { .step($0) } }
    }

    private static let stepHelp = "begin each step with '- ' and a verb, such as '- probe:'"

    private func step(_ node: YAMLNode) -> Block.Step? {
        let written = node.mapping?.map(\.key).filter { Self.verbs.contains($0.text) } ?? []
        // Beside another verb, an `if` without `then` is a mistake for `when`.
        let word = written.first { $0.text != "if" || node["then"] != nil } ?? written.first
        let table = KeyTable.step(withVerb: word?.text)
        guard var reader = MappingReader(node, what: "a step", keys: table, sink: self.sink, help: Self.stepHelp) else {
            return nil
        }
        var step = Block.Step(name: Spanned("", at: node.span), span: node.span)
        if let name = reader.text("id") {
            self.checkName(name, what: "step", cause: .badStepName)
            (reader.kind, reader.name, step.name) = ("step", name.value, name)
        } else {
            let name = self.sink.runbook?.names.name(of: node, verb: word?.text ?? "step") ?? ""
            step.name = Spanned(name, at: node["title"]?.span ?? word?.span ?? node.span)
            step.own.origin = .unnamed
        }
        let isIfAVerb = word == nil || word?.text == "if" || node["then"] != nil
        step.verb = self.verb(&reader, among: isIfAVerb ? Self.verbs : Self.verbsBesidesIf)
        step.own.maxVisits = reader.int("max_visits")
        if word?.text == "if" || word?.text == "ensure" {
            step.keys.title = reader.plainText("title")
            self.readBranches(of: &step, isGuard: word?.text == "ensure", &reader)
        } else {
            self.readKeys(of: &step, &reader)
        }
        step.own.unknownKeyValues = reader.unknownKeyValues
        // If the verb is unknown, all its keys would be too, so report only the verb.
        reader.finish(reportingUnknownKeys: step.verb != nil)
        return step
    }

    private static let verbsBesidesIf = Self.verbs.filter { $0 != "if" }

    private func readKeys(of step: inout Block.Step, _ reader: inout MappingReader) {
        let name = step.name
        if case .call? = step.verb?.value, ["undo", "on_failure", "finally"].contains(name.value) {
            self.sink.report(.reservedCallName(name.value, at: name.span))
        }
        step.keys = self.commonKeys(from: &reader)
        if step.keys.hasTimeout, let given = step.verb, case .approve(var approve) = given.value {
            // Report the misplaced timeout only once.
            approve.isTimeoutMisspelt = true
            step.verb = Spanned(.approve(approve), at: given.span)
        }
        step.own.outputs = self.outputs(&reader)
        step.own.maxOutput = self.maxOutput(&reader)
        step.own.uses = reader.texts("uses") ?? []
        step.own.next = reader.text("next")
        step.own.isTimeoutMisspelt = step.verb != nil && !step.keys.hasTimeout && reader.hasMisspelling(of: ["timeout"])
        self.readRoutes(of: &step, &reader)
        if let cleanup = reader.pair("cleanup") {
            step.own.cleanup = [self.cleanup(cleanup.value, of: name)].compactMap { $0 }
            step.own.cleanupKey = cleanup.key.span
        }
        if let undo = reader.pair("undo") {
            step.own.undo = [self.undo(undo.value, of: name)].compactMap { $0 }
            step.own.undoKey = undo.key.span
        }
    }

    /// The keys that a step and an undo have in common.
    func commonKeys(from reader: inout MappingReader) -> StepSyntax.CommonKeys {
        var keys = StepSyntax.CommonKeys()
        keys.title = reader.plainText("title")
        keys.when = reader.expression("when")
        keys.require = reader.expression("require")
        (keys.timeout, keys.computedTimeout) = self.span("timeout", &reader)
        keys.deadline = reader.interval("deadline")
        keys.retry = reader.take("retry").flatMap(self.retry)
        keys.verify = reader.take("verify").flatMap(self.verify)
        return keys
    }

    private func readRoutes(of step: inout Block.Step, _ reader: inout MappingReader) {
        for (key, outcome) in Self.routeKeys {
            guard let pair = reader.pair(key) else {
                continue
            }
            let keys = pair.value.mapping?.map(\.key.text)
            if let keys,
                !keys.contains(where: { $0 == "escalate" || DidYouMean.suggestion(for: $0, among: ["escalate"]) != nil }
                )
            {
                step.own.asks += [self.ask(pair, after: outcome)].compactMap { $0 }
            } else if let route = self.route(pair, of: step.name.value, reader) {
                step.routes.append((outcome, route))
            }
        }
    }

    private func ask(_ route: YAMLPair, after outcome: Outcome) -> AskSyntax? {
        let what = "'\(route.key.text)'"
        guard var reader = MappingReader(route.value, what: what, keys: .askRoute, sink: self.sink) else {
            return nil
        }
        defer { reader.finish() }
        let help = "name who is asked: ask: [role:sre], or ask: anyone"
        let from = self.requiredTexts("ask", &reader, because: help)
        self.rejectEmptyList("ask", &reader, help: help)
        return AskSyntax(
            outcome: outcome,
            key: route.key.span,
            from: from.map(\.value) == ["anyone"] ? [] : from,
            timeout: reader.interval("timeout"),
            channels: reader.texts("channels") ?? [],
            emptyChannels: self.emptyList("channels", &reader),
            retries: reader.int("retries")
        )
    }

    private static let routeKeys: [(String, Outcome)] = [
        ("if_failed", .failed), ("if_timed_out", .timedOut), ("if_refused", .refused), ("if_in_doubt", .inDoubt),
    ]

    // MARK: Common parts

    func targets(_ reader: inout MappingReader) -> TargetsSyntax? {
        let expected = reader.text("expect_targets").flatMap(self.range)
        guard let node = reader.take("targets") else {
            guard let expected else {
                return nil
            }
            let help = "'expect_targets' counts the nodes in 'targets'; write both, or neither"
            self.sink.report(.missingKey("targets", in: reader.what, at: expected.span, help: help))
            // A local command needs no targets.
            return reader.keySpan("local") == nil
                ? TargetsSyntax(nodes: nil, span: expected.span, expected: expected) : nil
        }
        return TargetsSyntax(nodes: reader.expression(node, "targets"), span: node.span, expected: expected)
    }

    /// `3` or `1..3`.
    private func range(_ text: Spanned<String>) -> Spanned<ClosedRange<Int>>? {
        if let number = Int(text.value), number > 0 {
            return Spanned(number...number, at: text.span)
        }
        let parts = text.value.split(separator: ".", omittingEmptySubsequences: false)
        if parts.count == 3, parts[1].isEmpty, let low = Int(parts[0]), let high = Int(parts[2]), 0 < low, low <= high {
            return Spanned(low...high, at: text.span)
        }
        self.sink.report(.badRange(text.value, at: text.span))
        return nil
    }

    private func retry(_ node: YAMLNode) -> RetrySyntax? {
        var help: String { "write retry: { attempts: \(node.scalar?.text ?? "3") }" }
        guard var reader = MappingReader(node, what: "'retry'", keys: .retry, sink: self.sink, help: help) else {
            return nil
        }
        defer { reader.finish() }
        let within = reader.duration("within")
        if reader.take("within") == nil {
            _ = reader.require(
                "attempts",
                because: "limit the attempts with 'attempts: 3', or the time with 'within: 10m'"
            )
        }
        return RetrySyntax(
            span: node.span,
            attempts: reader.int("attempts"),
            within: within,
            backoff: reader.text("backoff"),
            initial: reader.duration("initial"),
            max: reader.duration("max"),
            jitter: reader.flag("jitter")
        )
    }

    private func verify(_ node: YAMLNode) -> VerifySyntax? {
        guard var reader = MappingReader(node, what: "'verify'", keys: .verify, sink: self.sink) else {
            return nil
        }
        defer { reader.finish() }
        return VerifySyntax(
            span: node.span,
            probe: self.requiredProbe(&reader),
            expect: reader.requiredExpression(
                "expect",
                because: "add the condition that the probe must meet: expect: \"result.open\""
            ),
            every: reader.interval("every"),
            abortIf: reader.expression("abort_if")
        )
    }
}
