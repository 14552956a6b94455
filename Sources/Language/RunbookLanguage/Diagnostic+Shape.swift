// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import CELExpressions
package import RunbookSource

/// Structural errors that are specific to runbooks.
extension Diagnostic {
    package static func badDuration(_ text: String, at span: SourceSpan) -> Self {
        let isNumber = !text.isEmpty && text.unicodeScalars.allSatisfy { ("0"..."9").contains($0) }
        return Self(
            code: Code(105),
            severity: .error,
            message: isNumber ? "'\(text)' has no unit" : "'\(text)' is not a valid duration",
            span: span,
            help: isNumber ? "write \(text)s, \(text)m or \(text)h" : "write 500ms, 30s, 5m, 2h, 1d or 1m30s",
            typo: self.shortened(text).flatMap { $0 == text ? nil : Typo(written: text, meant: $0) }
        )
    }

    /// `5 minutes` as `5m`.
    private static func shortened(_ text: String) -> String? {
        let number = text.prefix { $0.isASCII && $0.isNumber || $0 == "." }
        let word = text.dropFirst(number.count).drop { $0 == " " }.lowercased()
        let unit = Self.unitWords.first {
            $0.contains(word) || word.last == "s" && $0.dropFirst().contains(String(word.dropLast()))
        }
        return number.isEmpty ? nil : unit.map { number + $0[0] }
    }

    private static let unitWords = [
        ["ms", "msec", "millisecond"], ["s", "sec", "second"], ["m", "min", "minute"], ["h", "hr", "hour"],
        ["d", "day"], ["w", "wk", "week"],
    ]

    package static func secretSetting(_ name: String, at span: SourceSpan) -> Self {
        Self(
            code: Code(131),
            severity: .error,
            message: "the setting '\(name)' cannot be a secret",
            span: span,
            help: "settings are stored in the plan in plain text; use a secret parameter and pass it with --param"
        )
    }

    package static func noInterval(_ key: String, at span: SourceSpan) -> Self {
        Self(
            code: Code(124),
            severity: .error,
            message: "'\(key)' must be greater than zero",
            span: span,
            help: key == "every"
                ? "write the interval between probes, such as 'every: 2s'"
                : "write a time limit, such as '\(key): 5m'"
        )
    }

    package static func badCount(_ text: String, for key: String, least: Int, at span: SourceSpan) -> Self {
        Self(
            code: Code(107),
            severity: .error,
            message: "'\(text)' is not a valid number of targets",
            span: span,
            help: "write '\(key): \(max(least, 1))' or '\(key): 25%'"
        )
    }

    package static func badName(_ name: String, what: String, cause: Cause? = nil, at span: SourceSpan) -> Self {
        Self(
            code: Code(108),
            severity: .error,
            message: "'\(name)' is not a valid \(what) name",
            span: span,
            help: Naming.expressionKeywords.contains(name)
                ? "it is reserved in expressions; choose another name"
                : "start with a letter a-z, then use a-z, 0-9 and '_', up to 64 characters",
            cause: cause
        )
    }

    package static func reservedCallName(_ name: String, at span: SourceSpan) -> Self {
        Self(
            code: Code(108),
            severity: .error,
            message: "'\(name)' is a reserved name for a 'call' step",
            span: span,
            help:
                "in the journal, its steps '\(name)/…' would collide with the runbook's own '\(name)'; "
                + "choose another name"
        )
    }

    package static func badRange(_ text: String, at span: SourceSpan) -> Self {
        Self(
            code: Code(109),
            severity: .error,
            message: "'\(text)' is not a valid number or range of targets",
            span: span,
            help: "write 3 or 1..3"
        )
    }

    package static func badRateLimit(_ text: String, at span: SourceSpan) -> Self {
        Self(
            code: Code(110),
            severity: .error,
            message: "'\(text)' is not a valid rate limit",
            span: span,
            help: "write '2 per 24h'"
        )
    }

    static func nothingPutIn(_ key: String, at span: SourceSpan) -> Self {
        let help =
            switch key {
            case "service": "write it as 'command: [systemctl, …]' with an 'effect:'"
            case "default": "a default must be a constant; compute other values in a 'set' step or where they are used"
            default: "write a fixed value, or put the expression in a 'message:'"
            }
        return Self(
            code: Code(129),
            severity: .error,
            message: "'${{ }}' is not evaluated in '\(key)'",
            span: span,
            help: help
        )
    }

    package static func severalTriggers(at span: SourceSpan, first: SourceSpan) -> Self {
        Self(
            code: Code(125),
            severity: .error,
            message: "a trigger can have only one source, but this has two",
            span: span,
            notes: [Note(message: "the first is here", span: first)],
            help: "split it into two triggers, each with a '-'; either one starts the runbook"
        )
    }

    package static func notForThisTrigger(_ key: String, _ trigger: String, at span: SourceSpan) -> Self {
        let help =
            switch key {
            case "for" where trigger == "cron": "a schedule fires at a point in time, so it has no duration"
            case "for": "set the delay in the sender; in Prometheus, use 'for:' in the alerting rule"
            case "for_each" where trigger == "cron": "use a 'for_each' step to act on each node"
            case "for_each": "alerts and webhooks with different 'parameters' already start separate runs"
            case "times": "the schedule already defines how often it fires"
            case "same": "'same' lists the labels that must be equal in two alerts or webhooks"
            case "identified_by", "resolved_when": "it describes the payload of a webhook; remove it from this trigger"
            case "job": "a schedule is always a job, and a condition or an alert is always a repair; remove it"
            case "timezone", "catch_up": "it applies only to a schedule, such as 'cron: \"30 3 * * sun\"'"
            default: "a \(trigger == "cron" ? "schedule" : "condition") has no labels; only alerts and webhooks do"
            }
        return Self(
            code: Code(126),
            severity: .error,
            message: "'\(key)' does not apply to a trigger with '\(trigger)'",
            span: span,
            help: help
        )
    }

    package static func noSteps(in what: String, at span: SourceSpan) -> Self {
        Self(
            code: Code(111),
            severity: .error,
            message: "\(what) has no steps",
            span: span,
            help: "add a step that begins with a verb, such as '- probe:'"
        )
    }

    package static func noVerb(in what: String, keys: [String], verbs: [String], at span: SourceSpan) -> Self {
        var diagnostic = Self(
            code: Code(112),
            severity: .error,
            message: "\(what) has no verb" + (keys.first.map { ": '\($0)' is not a verb" } ?? ""),
            span: span,
            help: "give it one of \(verbs.joined(separator: ", "))"
        )
        if let act = keys.first(where: { ["start", "stop", "restart"].contains($0) }) {
            diagnostic.help = "write it as 'run: { targets: …, service: …, do: \(act) }'"
        }
        if let typo = keys.lazy.compactMap({ DidYouMean.typo(for: $0, among: verbs) }).first {
            diagnostic.typo = typo
            diagnostic.help = "did you mean '\(typo.meant)' instead of '\(typo.written)'?"
        }
        return diagnostic
    }

    package static func severalVerbs(
        _ first: String,
        _ second: String,
        in what: String,
        at span: SourceSpan,
        first firstSpan: SourceSpan
    ) -> Self {
        Self(
            code: Code(113),
            severity: .error,
            message: "\(what) has two verbs: '\(first)' and '\(second)'",
            span: span,
            notes: [Note(message: "the first is here", span: firstSpan)],
            help: "split it into two steps"
        )
    }

    package static func noCommand(at span: SourceSpan) -> Self {
        Self(
            code: Code(115),
            severity: .error,
            message: "'run' has no command",
            span: span,
            help: "give it 'service:' with 'do:', or 'command: [word, word]', or 'script: |'"
        )
    }

    package static func severalCommands(at span: SourceSpan, first: SourceSpan) -> Self {
        Self(
            code: Code(116),
            severity: .error,
            message: "'run' has more than one command",
            span: span,
            notes: [Note(message: "the first is here", span: first)],
            help: "split it into two steps"
        )
    }

    /// Reports a missing probe kind.
    ///
    /// `keys` are stray probe keys, formatted as they should be written.
    package static func noProbe(in what: String, probes: [String], keys: String? = nil, at span: SourceSpan) -> Self {
        Self(
            code: Code(117),
            severity: .error,
            message: "\(what) has no probe",
            span: span,
            help: keys.map { "write \($0)" } ?? "give it one of \(probes.joined(separator: ", "))"
        )
    }

    package static func severalProbes(in what: String, at span: SourceSpan, first: SourceSpan) -> Self {
        Self(
            code: Code(121),
            severity: .error,
            message: "\(what) has two probes",
            span: span,
            notes: [Note(message: "the first is here", span: first)],
            help: "split it into two steps"
        )
    }

    package static func noProperty(_ keys: [String], _ kinds: [String], at span: SourceSpan) -> Self {
        let near = keys.compactMap { DidYouMean.help(for: $0, among: kinds) }.first
        return Self(
            code: Code(118),
            severity: .error,
            message: "unknown kind of property",
            span: span,
            help: near ?? "use one of \(kinds.joined(separator: ", "))"
        )
    }

    package static func severalProperties(at span: SourceSpan, first: SourceSpan) -> Self {
        Self(
            code: Code(119),
            severity: .error,
            message: "a property can have only one kind, but this has two",
            span: span,
            notes: [Note(message: "the first is here", span: first)],
            help: "split it into two properties, each with a '-'"
        )
    }

    /// Reports a second `otherwise` or `if_unknown`.
    package static func secondAnswer(_ key: String, at span: SourceSpan, first: SourceSpan) -> Self {
        Self(
            code: Code(120),
            severity: .error,
            message: "'choose' has '\(key)' twice",
            span: span,
            notes: [Note(message: "the first is here", span: first)],
            help: "remove one of them"
        )
    }

    /// Reports an `otherwise:` that has `next:` on the line below, as other branches do.
    package static func answerBelow(_ key: String, _ step: String, at span: SourceSpan) -> Self {
        Self(
            code: Code(120),
            severity: .error,
            message: "'\(key)' takes the step's name directly",
            span: span,
            help: "write '- \(key): \(step)'"
        )
    }

    package static func badJoin(_ text: String, at span: SourceSpan) -> Self {
        Self(
            code: Code(122),
            severity: .error,
            message: "'\(text)' is not a valid value for 'join'",
            span: span,
            help: "write 'join: all', 'join: any' or a number such as 'join: 2'"
        )
    }

    package static func badStatus(_ text: String, at span: SourceSpan) -> Self {
        Self(
            code: Code(123),
            severity: .error,
            message: "'\(text)' is not a valid HTTP status",
            span: span,
            help: "write 200, 200..299 or a list of them"
        )
    }

    package static func markedExpression(_ expression: String, at span: SourceSpan) -> Self {
        Self(
            code: Code(301),
            severity: .error,
            message: "this key takes a plain expression, without '${{ }}'",
            span: span,
            help:
                "write \(expression.count <= 80 ? expression : "it without them"); '${{ }}' is only for "
                + "expressions inside text"
        )
    }

    package static func brokenByEscape(at span: SourceSpan) -> Self {
        Self(
            code: Code(301),
            severity: .error,
            message: "inside double quotes, YAML turns this into a line break before the expression is parsed",
            span: span,
            help: "write \\\\n, or put the whole value in single quotes"
        )
    }

    /// Reports a syntax, name or type error inside an expression.
    package static func badExpression(_ problem: CELProblem, at span: SourceSpan) -> Self {
        let number: UInt16 =
            switch problem.kind {
            case .syntax: 301
            case .limit: 302
            case .unknownName: 303
            case .unknownField: 304
            case .unknownFunction: 305
            case .wrongArguments: 306
            case .wrongType: 307
            case .template: 308
            case .pattern: 309
            }
        let cause: Cause? =
            switch problem.unresolved {
            case .name(let name): .unknownName(name)
            case .field(let name, let record): .unknownField(name, record: record)
            case nil: nil
            }
        let isUnfinished = problem.kind == .syntax && problem.help == nil
        return Self(
            code: Code(number),
            severity: .error,
            message: problem.message,
            span: span,
            help: problem.help ?? (isUnfinished ? "complete the expression, or remove the last operator" : nil),
            typo: problem.typo.map { Typo(written: $0.written, meant: $0.meant) },
            cause: cause
        )
    }
}
