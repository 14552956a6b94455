// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVocabulary
package import RunbookSource
package import RunbookYAML

/// Diagnostics for invalid scenarios and for simulations that cannot finish.
extension Diagnostic {
    package static func scenarioShape(_ what: String, needed: String, found node: YAMLNode) -> Self {
        Self(
            code: Code(600),
            severity: .error,
            message: "\(what) needs \(needed), but this is \(node.kindName)",
            span: node.span
        )
    }

    package static func scenarioUnknownKey(_ key: String, in what: String, at span: SourceSpan, known: [String]) -> Self
    {
        Self(
            code: Code(601),
            severity: .error,
            message: "unknown key '\(key)' in \(what)",
            span: span,
            help: "valid keys: \(Set(known).sorted().map { "'\($0)'" }.joined(separator: ", "))",
            typo: DidYouMean.typo(for: key, among: known)
        )
    }

    package static func scenarioMissing(_ key: String, in what: String, at span: SourceSpan, help: String?) -> Self {
        Self(
            code: Code(602),
            severity: .error,
            message: "\(what) needs '\(key)'",
            span: span,
            help: help,
            cause: .missingKey(key)
        )
    }

    static func scenarioUnknownWord(_ word: String, for key: String, at span: SourceSpan, known: [String]) -> Self {
        Self(
            code: Code(603),
            severity: .error,
            message: "'\(word)' is not a valid value for '\(key)'",
            span: span,
            help: "use one of \(known.joined(separator: ", "))",
            typo: DidYouMean.typo(for: word, among: known)
        )
    }

    static func scenarioDuration(_ text: String, at span: SourceSpan) -> Self {
        let isNumber = !text.isEmpty && text.utf8.allSatisfy { (0x30...0x39).contains($0) }
        return Self(
            code: Code(604),
            severity: .error,
            message: isNumber ? "'\(text)' has no unit" : "'\(text)' is not a valid duration",
            span: span,
            help: isNumber ? "write \(text)s, \(text)m or \(text)h" : "write 500ms, 30s, 5m, 2h, 1d or 1m30s"
        )
    }

    static func scenarioOutOfRange<Value: Comparable>(
        _ key: String,
        _ value: Value,
        _ range: ClosedRange<Value>,
        at span: SourceSpan
    ) -> Self {
        Self(
            code: Code(605),
            severity: .error,
            message: "'\(key)' cannot be \(value)",
            span: span,
            help: "use a value from \(range.lowerBound) to \(range.upperBound)"
        )
    }

    static func scenarioReversed(
        _ key: String,
        _ least: Milliseconds,
        _ most: Milliseconds,
        at span: SourceSpan
    ) -> Self {
        Self(
            code: Code(606),
            severity: .error,
            message: "the minimum of '\(key)' (\(least)) is greater than its maximum (\(most))",
            span: span,
            help: "exchange 'min' and 'max'"
        )
    }

    package static func scenarioUnknownNode(_ name: String, at span: SourceSpan, known: [String]) -> Self {
        Self(
            code: Code(607),
            severity: .error,
            message: "the scenario's cluster has no node '\(name)'",
            span: span,
            help: "available: \(known.joined(separator: ", "))",
            typo: DidYouMean.typo(for: name, among: known)
        )
    }

    static func scenarioDuplicateNode(_ name: String, at span: SourceSpan) -> Self {
        Self(
            code: Code(608),
            severity: .error,
            message: "two servers are named '\(name)'",
            span: span,
            help: "each simulated server needs its own node; rename one of them"
        )
    }

    static func scenarioFault(
        _ found: [String],
        in place: String = "the timeline entry",
        at span: SourceSpan,
        known: [String]
    ) -> Self {
        Self(
            code: Code(609),
            severity: .error,
            message: found.isEmpty
                ? "\(place) has no event"
                : "\(place) has both '\(found[0])' and '\(found[1])'",
            span: span,
            help: found.isEmpty
                ? "write one of \(known.joined(separator: ", "))" : "split it into two entries"
        )
    }

    static func scenarioEmptyCluster(at span: SourceSpan) -> Self {
        Self(
            code: Code(614),
            severity: .error,
            message: "the scenario's cluster has no nodes",
            span: span,
            help: "write zookeeper: 3, or brokers: 6, or both"
        )
    }

    static func scenarioContradiction(_ what: String, at span: SourceSpan, help: String) -> Self {
        Self(
            code: Code(700),
            severity: .error,
            message: "the scenario contradicts itself: \(what)",
            span: span,
            help: help
        )
    }

    static func scenarioTooLate(_ moment: Milliseconds, _ until: Milliseconds, at span: SourceSpan) -> Self {
        Self(
            code: Code(701),
            severity: .warning,
            message: "this would happen at \(moment), but the simulation stops at \(until)",
            span: span,
            help: "use an earlier time, or raise 'until'"
        )
    }

    static func scenarioIdleWatch(at span: SourceSpan) -> Self {
        Self(
            code: Code(702),
            severity: .warning,
            message: "'watch' has no effect, because 'start' sets when the run starts",
            span: span,
            help: "remove 'start' to let a trigger start the run under the guard rails, or remove 'watch'"
        )
    }

    static func scenarioPercentiles(
        _ key: String,
        _ before: (name: String, length: Milliseconds),
        _ after: (name: String, length: Milliseconds),
        at span: SourceSpan
    ) -> Self {
        Self(
            code: Code(703),
            severity: .error,
            message: "in '\(key)', '\(after.name)' (\(after.length)) is less than '\(before.name)' (\(before.length))",
            span: span,
            help: "'min', 'p50', 'p95' and 'max' must increase in this order"
        )
    }

    static func scenarioAnswer(_ found: [String], at span: SourceSpan) -> Self {
        Self(
            code: Code(617),
            severity: .error,
            message: found.isEmpty
                ? "the answer does not name a probe"
                : "the answer names both '\(found[0])' and '\(found[1])'",
            span: span,
            help: found.isEmpty
                ? "write ssh: PROGRAM, http: /PATH, prometheus: QUERY, kafka: { lag_seconds: 90 } or another kind of probe"
                : "split it into two entries"
        )
    }

    // MARK: Simulations

    static func simulationDoesNotEnd(
        _ runbook: String,
        after limit: Milliseconds,
        waitsFor: [String],
        at span: SourceSpan
    ) -> Self {
        Self(
            code: Code(610),
            severity: .error,
            message: "the run of '\(runbook)' has not ended after \(limit)",
            span: span,
            notes: waitsFor.map { Note(message: "it is waiting for \($0)") },
            help: "add what the run is waiting for to the scenario, or raise 'until'"
        )
    }

    static func noTrigger(_ runbook: String, at span: SourceSpan) -> Self {
        Self(
            code: Code(611),
            severity: .error,
            message: "runbook '\(runbook)' has no trigger to start it",
            span: span,
            help: "write start: { at: 0s }, or give the runbook a trigger"
        )
    }

    static func triggerDidNotFire(
        _ runbook: String,
        within limit: Milliseconds,
        why: String,
        at span: SourceSpan
    ) -> Self {
        Self(
            code: Code(612),
            severity: .error,
            message: "no trigger of '\(runbook)' fired within \(limit)",
            span: span,
            notes: [Note(message: why)],
            help: "compare the timeline's faults with the trigger's condition and 'for', or write start: { at: 0s }"
        )
    }

    static func simulationParameter(_ problem: String, at span: SourceSpan, help: String?) -> Self {
        Self(code: Code(613), severity: .error, message: problem, span: span, help: help)
    }

    static func simulationRunsAway(
        _ runbook: String,
        after time: Milliseconds,
        waitsFor: [String],
        at span: SourceSpan
    ) -> Self {
        Self(
            code: Code(615),
            severity: .error,
            message: "the simulation of '\(runbook)' was stopped after \(time): too many events",
            span: span,
            notes: waitsFor.map { Note(message: "it is waiting for \($0)") },
            help: "check for a wait with a very short 'every', or shorten the scenario's 'until'"
        )
    }

    static func answerToNothing(_ question: String, _ runbook: String, at span: SourceSpan, asked: [String]) -> Self {
        let none = "the runbook has no probe that a scenario can answer"
        let help = asked.isEmpty ? none : "the runbook's probes: \(asked.joined(separator: ", "))"
        return Self(
            code: Code(618),
            severity: .warning,
            message: "the answer '\(question)' matches no probe of '\(runbook)'",
            span: span,
            help: help,
            typo: DidYouMean.typo(for: question, among: asked)
        )
    }

    static func overrideOfUnknownStep(_ step: String, _ runbook: String, at span: SourceSpan, known: [String]) -> Self {
        Self(
            code: Code(630),
            severity: .warning,
            message: "runbook '\(runbook)' has no step '\(step)' that sends a command",
            span: span,
            help: DidYouMean.help(for: step, among: known) ?? "available: \(known.joined(separator: ", "))"
        )
    }

    static func scriptOfNoStep(_ step: String, _ runbook: String, at span: SourceSpan, known: [String]) -> Self {
        var diagnostic = Self.overrideOfUnknownStep(step, runbook, at: span, known: known)
        diagnostic.message = "'scripts' names '\(step)', but runbook '\(runbook)' has no such step that sends a command"
        return diagnostic
    }

    static func selectionWithoutNodes(_ selection: String, _ runbook: String, at span: SourceSpan) -> Self {
        Self(
            code: Code(616),
            severity: .warning,
            message: "selection '\(selection)' of '\(runbook)' has no node in this scenario",
            span: span,
            help: "a step with these targets is refused; add nodes with its role to 'cluster'"
        )
    }
}
