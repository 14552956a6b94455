// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunPlan
import RunVocabulary
import RunbookLanguage
import RunbookSource

/// Semantic errors in a runbook's names, control flow, verbs and keys.
extension Diagnostic {
    private static func error(
        _ code: UInt16,
        _ message: String,
        at span: SourceSpan,
        notes: [Note] = [],
        help: String? = nil,
        typo: Typo? = nil,
        cause: Cause? = nil
    ) -> Self {
        Self(
            code: Code(code),
            severity: .error,
            message: message,
            span: span,
            notes: notes,
            help: help,
            typo: typo,
            cause: cause
        )
    }

    private static func warning(_ code: UInt16, _ message: String, at span: SourceSpan, help: String) -> Self {
        Self(code: Code(code), severity: .warning, message: message, span: span, help: help)
    }

    // MARK: Names and flow

    static func unknownWord(_ word: String, for key: String, at span: SourceSpan, known: [String]) -> Self {
        self.error(
            104,
            "'\(word)' is not a valid value for '\(key)'",
            at: span,
            help: "use one of \(known.joined(separator: ", "))",
            typo: DidYouMean.typo(for: word, among: known)
        )
    }

    static func beginsAsNoNodeCan(_ state: String, role: String, at span: SourceSpan) -> Self {
        self.error(
            650,
            "'\(state)' is not a valid initial state for the role '\(role)'",
            at: span,
            help:
                "only ZooKeeper members can be 'behind', only they and KRaft controllers 'lost', 'wiped' or 'restored', "
                + "and only brokers 'short_log'; other nodes start as 'up', 'down' or 'cut'"
        )
    }

    static func quorumIsNotSelected(_ role: String, at span: SourceSpan, known: [String]) -> Self {
        self.error(
            650,
            "no selection has the role '\(role)'",
            at: span,
            help: "'quorums' lists roles, as in 'targets: { members: { role: etcd } }' and 'quorums: [etcd]'",
            typo: DidYouMean.typo(for: role, among: known)
        )
    }

    static func summaryOfNoCall(_ name: String, at span: SourceSpan, known: [String]) -> Self {
        self.error(
            650,
            "no step calls a runbook named '\(name)'",
            at: span,
            help: "'summarized' lists the names of called runbooks, without a directory or 'builtin:'",
            typo: DidYouMean.typo(for: name, among: known)
        )
    }

    static func rollbackOutsideEnding(_ name: String, at span: SourceSpan, known: [String]) -> Self {
        self.error(
            650,
            "'finally' and 'on_failure' have no step '\(name)'",
            at: span,
            help: "'rollback' lists the ids of steps in those lists, outside their loops and calls",
            typo: DidYouMean.typo(for: name, among: known)
        )
    }

    static func builtInRoleIsNoQuorum(_ role: String, at span: SourceSpan) -> Self {
        self.error(650, "the built-in role '\(role)' is not a quorum", at: span, help: "remove it from 'quorums'")
    }

    static func everybodyIsBehind(_ selection: String, at span: SourceSpan) -> Self {
        self.error(
            650,
            "not every node of '\(selection)' can be 'behind'",
            at: span,
            help: "a majority always has the latest data; add another state, such as [behind, down]"
        )
    }

    static func notTwoSteps(_ count: Int, at span: SourceSpan) -> Self {
        self.error(
            270,
            "'together' needs two steps, not \(count)",
            at: span,
            help: "write 'together: [one, other]'; name a step twice to forbid two of its commands at once"
        )
    }

    /// Two steps claim one name.
    static func duplicateStep(_ name: String, at span: SourceSpan, first: SourceSpan) -> Self {
        self.error(
            207,
            "step '\(name)' is defined twice",
            at: span,
            notes: [Note(message: "first defined here", span: first)],
            help: "rename one of them; 'next' and 'undo' refer to steps by id"
        )
    }

    static func unknownStep(_ name: String, at span: SourceSpan, known: [String], elsewhere: RegionRole?) -> Self {
        if let role = elsewhere {
            let here =
                switch role {
                case .main: "the main steps"
                case .called: "the steps of the called runbook"
                case .loop: "this loop"
                case .branch: "this branch"
                case .undo: "this undo"
                case .cleanup: "this cleanup"
                case .onFailure: "'on_failure'"
                case .finally: "'finally'"
                }
            return self.error(
                202,
                "step '\(name)' is not in \(here)",
                at: span,
                help: "a step can only jump to a step in the same list",
                cause: .unknownStep(name)
            )
        }
        return self.error(
            201,
            "there is no step '\(name)'",
            at: span,
            help: "available steps: \(known.prefix(12).joined(separator: ", "))",
            typo: DidYouMean.typo(for: name, among: known),
            cause: .unknownStep(name)
        )
    }

    static func unreachableStep(_ name: String, at span: SourceSpan) -> Self {
        self.error(
            203,
            "step '\(name)' can never be reached",
            at: span,
            help: "point a 'next' or a route to it, or remove it"
        )
    }

    static func unboundedLoop(from: String, to: String, at span: SourceSpan, target: SourceSpan) -> Self {
        self.error(
            204,
            "'\(from)' jumps back to '\(to)' without a limit",
            at: span,
            notes: [Note(message: "the loop begins here", span: target)],
            help: "give '\(to)' a 'max_visits: 3'"
        )
    }

    static func reservedName(_ name: String, at span: SourceSpan) -> Self {
        self.error(205, "'\(name)' is a reserved name", at: span, help: "choose another name")
    }

    static func hiddenName(
        _ name: String,
        of kind: String = "selection",
        at span: SourceSpan,
        first: SourceSpan
    ) -> Self {
        self.error(
            206,
            "'\(name)' would hide the \(kind) of that name",
            at: span,
            notes: [Note(message: "the \(kind) is here", span: first)],
            help: "choose another name"
        )
    }

    static func unknownSelection(_ name: String, at span: SourceSpan, known: [String]) -> Self {
        self.error(
            208,
            "there is no selection '\(name)'",
            at: span,
            help: "selections are listed under 'targets:'",
            typo: DidYouMean.typo(for: name, among: known),
            cause: .unknownName(name)
        )
    }

    static func emptySelection(_ name: String, at span: SourceSpan) -> Self {
        self.error(
            209,
            "selection '\(name)' has no criteria",
            at: span,
            help: "give it a 'role', a 'datacenter', 'labels' or 'nodes'"
        )
    }

    /// Reports an expression where a node name is expected.
    ///
    /// A computed name needs `${{ }}`.
    static func expressionAsNode(_ text: String, at span: SourceSpan) -> Self {
        self.error(
            248,
            "'\(text)' is read as a node name, not as a parameter",
            at: span,
            help: "write nodes: [\"${{ \(text) }}\"]"
        )
    }

    // MARK: Parameters

    static func badDefault(_ name: String, expected: String, at span: SourceSpan) -> Self {
        self.error(210, "the default of '\(name)' is not \(expected)", at: span)
    }

    static func unsuppliedParameter(_ name: String, isSecret: Bool, at span: SourceSpan) -> Self {
        self.error(
            263,
            "the parameter '\(name)' has no value when a trigger starts the run",
            at: span,
            help: isSecret
                ? "triggers cannot provide secrets; give the secret to a channel or a local command in the configuration, or start the runbook only manually"
                : "give it a default, or set it under 'parameters:' in each trigger"
        )
    }

    static func enumWithoutValues(_ what: String, _ name: String, at span: SourceSpan) -> Self {
        self.error(211, "\(what) '\(name)' has no values to choose from", at: span, help: "add 'values: [one, two]'")
    }

    static func expressionAsChoice(_ text: String, at span: SourceSpan) -> Self {
        self.error(
            211,
            "'values' lists texts, but '\(text)' is an expression",
            at: span,
            help: "write 'values_from:' to compute the choices"
        )
    }

    static func valuesWithoutEnum(_ what: String, _ name: String, at span: SourceSpan) -> Self {
        self.error(212, "\(what) '\(name)' has 'values' but is not an enum", at: span, help: "write 'type: enum'")
    }

    // MARK: Verbs

    static func missingTargets(at span: SourceSpan) -> Self {
        self.error(220, "the step has no targets", at: span, help: "add 'targets:' with the name of a selection")
    }

    static func localWithTargets(at span: SourceSpan, local: SourceSpan?) -> Self {
        self.error(
            221,
            "a local command cannot have targets",
            at: span,
            notes: [Note(message: "this makes the command local", span: local)],
            help: "remove one of them"
        )
    }

    static func missingTimeout(of verb: String, at span: SourceSpan) -> Self {
        self.error(
            222,
            "'\(verb)' has no timeout",
            at: span,
            help: "add a time limit, such as 'timeout: 10m'",
            cause: .missingTimeout(verb: verb)
        )
    }

    static func missingSilence(at span: SourceSpan) -> Self {
        self.error(
            223,
            "'approve' needs 'on_timeout'",
            at: span,
            help: "add 'on_timeout: refused' or 'on_timeout: timed_out'"
        )
    }

    static func badApprover(_ text: String, at span: SourceSpan) -> Self {
        self.error(224, "'\(text)' is not a valid approver", at: span, help: "write 'role:sre' or 'person:ada'")
    }

    static func tooFewApprovers(_ needed: Int, have: Int, at span: SourceSpan) -> Self {
        self.error(
            225,
            "\(needed) approvals are needed, but only \(have) may approve",
            at: span,
            help: "name more people, or a role"
        )
    }

    static func missingOtherwise(at span: SourceSpan) -> Self {
        self.error(226, "'choose' needs 'otherwise'", at: span, help: "add '- otherwise: STEP'")
    }

    static func missingIfUnknown(at span: SourceSpan) -> Self {
        self.error(
            227,
            "'choose' needs 'if_unknown' because a branch runs a command",
            at: span,
            help: "add '- if_unknown: STEP' to choose the step that follows if a condition is unknown"
        )
    }

    static func missingEffect(at span: SourceSpan) -> Self {
        self.error(
            228,
            "the command needs an 'effect'",
            at: span,
            help: "add 'effect:' with one of \(EffectClass.allCases.map(\.rawValue).joined(separator: ", "))"
        )
    }

    static func otherEffect(_ declared: EffectClass, than implied: EffectClass, at span: SourceSpan) -> Self {
        self.error(
            229,
            "the effect is '\(implied.rawValue)', not '\(declared.rawValue)'",
            at: span,
            help: "'do' implies the effect; remove 'effect'"
        )
    }

    static func interpolationInScript(at span: SourceSpan) -> Self {
        self.error(
            230,
            "'${{ }}' is not allowed in a script",
            at: span,
            help: "pass the value in 'env:' and use it as \"$NAME\""
        )
    }

    static func badEnvironmentName(_ name: String, at span: SourceSpan) -> Self {
        self.error(
            231,
            "'\(name)' is not a valid environment variable name",
            at: span,
            help: "use letters, digits and '_', and do not start with a digit"
        )
    }

    static func probeWithoutAddress(_ kind: String, key: String, at span: SourceSpan) -> Self {
        self.error(
            232,
            "'\(kind)' has no address",
            at: span,
            help: "give it \(key), or a 'port' of its targets\(kind == "http" ? " and a 'path'" : "")"
        )
    }

    static func retryOfNever(at span: SourceSpan, repeating: SourceSpan?) -> Self {
        self.error(
            233,
            "a command with 'repeat: never' cannot be retried",
            at: span,
            notes: [Note(message: "this forbids repeating it", span: repeating)],
            help: "remove one of them"
        )
    }

    static func keyWithoutEffect(_ key: String, verb: String, at span: SourceSpan, help: String) -> Self {
        self.error(234, "'\(key)' has no effect with '\(verb)'", at: span, help: help)
    }

    static func valueOfAnotherType(_ name: String, _ before: CELType, _ now: CELType, at span: SourceSpan) -> Self {
        self.error(
            307,
            "'\(name)' is \(now) here, but was \(before) before",
            at: span,
            help: "rename one of them"
        )
    }

    static func notAList(_ type: CELType, at span: SourceSpan) -> Self {
        self.error(
            235,
            "'in' is \(type), not a list",
            at: span,
            help: "give 'in' an expression that returns a list"
        )
    }

    static func unorderableSortKey(_ type: CELType, at span: SourceSpan) -> Self {
        self.error(
            236,
            "the targets cannot be sorted by \(type)",
            at: span,
            help: "sort by a number, a string or a condition; 'order: target.id == 1' puts the matching targets last"
        )
    }

    /// Reports a literal list of channels that is empty.
    static func emptyChannelList(_ verb: String, at span: SourceSpan) -> Self {
        self.error(
            237,
            "this '\(verb)' sends no notification, because its list of channels is empty",
            at: span,
            help: "name a channel of the configuration, such as 'channels: [oncall]'"
                + (verb == "notify" ? "" : ", or remove 'channels'")
        )
    }

    // MARK: Rules

    static func idleProperty(_ step: String, at span: SourceSpan) -> Self {
        self.warning(
            464,
            "'\(step)' sends no command, so this property is always true",
            at: span,
            help: "name the step that sends the command"
        )
    }

    static func ungatedDataLoss(_ step: String, at span: SourceSpan) -> Self {
        self.warning(
            401,
            "step '\(step)' can lose data and can be reached without an approval",
            at: span,
            help: "put an 'approve' step before it"
        )
    }
}

extension ExpressionSyntax {
    /// Whether the problem is an unknown name that is a single quoted YAML word, and so was probably meant as a string.
    func isQuotedWord(_ problem: CELProblem) -> Bool {
        problem.kind == .unknownName && self.isQuoted
            && problem.range == 0..<self.text.utf8.count
    }
}

extension Diagnostic {
    func meaningText(_ text: String) -> Diagnostic {
        var diagnostic = self
        let quoting = "a string needs its own quotes inside the YAML quotes: \"'\(text)'\""
        diagnostic.help = self.typo.map { "\($0.help) Otherwise, \(quoting)" } ?? quoting
        return diagnostic
    }
}
