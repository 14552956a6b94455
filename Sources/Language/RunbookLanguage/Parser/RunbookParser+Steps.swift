// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import KeyTables
import RunVocabulary
import RunbookSource
import RunbookYAML

extension RunbookParser {
    /// The verbs of the language, in the order the documentation has them.
    static let verbs = KeyTable.verbs.map(\.name)

    func steps(_ node: YAMLNode, of what: String, under key: String) -> [StepSyntax] {
        guard case .sequence(let elements) = node.kind else {
            let help = "begin each step with '- id: NAME'"
            self.sink.report(.wrongShape("'\(key)'", needed: "a list of steps", found: node, help: help))
            return []
        }
        if elements.isEmpty {
            self.sink.report(.noSteps(in: what, at: node.span))
        }
        // Reserve capacity, because steps are large and reallocation would move all of them.
        var steps: [StepSyntax] = []
        steps.reserveCapacity(elements.count)
        for element in elements {
            if let step = self.step(element) {
                steps.append(step)
            }
        }
        return steps
    }

    private func step(_ node: YAMLNode) -> StepSyntax? {
        let help = "begin each step with '- id: NAME'"
        let table: KeyTable = node["for_each"] == nil ? .singleStep : .step
        guard var reader = MappingReader(node, what: "a step", keys: table, sink: self.sink, help: help) else {
            return nil
        }
        let name = reader.requiredText("id", because: "give the step a name: 'id: look'")
        if let name {
            self.checkName(name, what: "step")
            reader.kind = "step"
            reader.name = name.value
        }
        var verb = self.verb(&reader, among: Self.verbs)
        if case .call? = verb?.value, let name, ["undo", "on_failure", "finally"].contains(name.value) {
            self.sink.report(.reservedCallName(name.value, at: name.span))
        }
        let keys = self.commonKeys(from: &reader)
        if keys.hasTimeout, let given = verb, case .approve(var approve) = given.value {
            // Report the misplaced timeout only once.
            approve.isTimeoutMisspelt = true
            verb = Spanned(.approve(approve), at: given.span)
        }
        var own = StepSyntax.OwnKeys()
        own.maxVisits = reader.int("max_visits")
        own.outputs = self.outputs(&reader)
        own.maxOutput = self.maxOutput(&reader)
        own.next = reader.text("next")
        own.isTimeoutMisspelt = verb != nil && !keys.hasTimeout && reader.hasMisspelling(of: ["timeout"])
        (own.routes, own.asks) = self.routes(&reader)
        if let cleanup = reader.pair("cleanup") {
            own.cleanup = [self.cleanup(cleanup.value, of: name)].compactMap { $0 }
            own.cleanupKey = cleanup.key.span
        }
        if let undo = reader.pair("undo") {
            own.undo = [self.undo(undo.value, of: name)].compactMap { $0 }
            own.undoKey = undo.key.span
        }
        own.unknownKeyValues = reader.unknownKeyValues
        // If the verb is unknown, all its keys would be too, so report only the verb.
        reader.finish(reportingUnknownKeys: verb != nil)
        return StepSyntax(name: name ?? Spanned("", at: node.span), span: node.span, verb: verb, keys: keys, own: own)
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

    private func routes(_ reader: inout MappingReader) -> ([RouteSyntax], [AskSyntax]) {
        var (routes, asks): ([RouteSyntax], [AskSyntax]) = ([], [])
        for (key, outcome) in Self.routeKeys {
            guard let pair = reader.pair(key) else {
                continue
            }
            if case .mapping = pair.value.kind {
                asks += [self.ask(pair, after: outcome)].compactMap { $0 }
            } else if let step = reader.text(pair.value, key) {
                routes.append(RouteSyntax(outcome: outcome, key: pair.key.span, step: step))
            }
        }
        return (routes, asks)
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
            every: reader.interval("every")
        )
    }
}
