// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import KeyTables
import RunPlan
import RunVocabulary

/// The keys of a step, apart from those inside its verb.
extension KeyTable {
    static let step: KeyTable = KeyTable(
        "step",
        including: [.stepOptions],
        [
            Key(
                "id",
                .runbookIdentifier,
                "The step's name, unique in the runbook. It is needed only to refer to the step."
            )
        ] + verbs + branchKeys + flowKeys,
        rules: [
            .exactlyOne(of: verbs.map(\.name)), .key("wait", needs: "timeout"), .key("for_each", needs: "steps"),
            .key("steps", needs: "for_each"), .key("if", needs: "then"), .key("then", needs: "if"),
        ]
    )

    /// Returns the keys that the parser reads beside a verb, or in a step without one.
    ///
    /// The compiler reports the other keys that have no effect, with a reason for each.
    static func step(withVerb verb: String?) -> KeyTable {
        switch verb {
        case "for_each": self.loopStep
        case "if": self.ifStep
        case "ensure": self.ensureStep
        case nil: self.verblessStep
        default: self.singleStep
        }
    }

    private static let loopStep = step.filter { $0 != "if" && !StepKeys.branching.contains($0) }
    private static let singleStep = loopStep.filter { $0 != "steps" }
    private static let verblessStep = step.filter { $0 != "steps" }
    private static let ifStep = step.filter { !StepKeys.withoutEffect(beside: "if").contains($0) }
    private static let ensureStep = step.filter { $0 != "if" && !StepKeys.withoutEffect(beside: "ensure").contains($0) }

    static let group: KeyTable = KeyTable(
        "group",
        [
            Key("title", .text, required: true, "The name of the phase, for operators."),
            Key("steps", .steps, required: true, "The steps of the phase."),
        ] + defaultRoutes(of: "group")
    )

    /// The routes that a group or the runbook gives to its steps.
    static func defaultRoutes(of owner: String) -> [Key] {
        [
            Key(
                "if_failed",
                .route,
                "The route of each step of the \(owner) that does not succeed and has no 'if_failed'."
            ),
            Key("if_unknown", .route, "The route of each 'if' and 'ensure' of the \(owner) that has no 'if_unknown'."),
        ]
    }

    static let escalation = KeyTable(
        "escalation",
        [
            Key("escalate", .text, required: true, "Ends the run as escalated, with this reason."),
            Key(
                "severity",
                .word(of: Severity.self),
                "The severity of the report to 'report_to'. Defaults to critical."
            ),
        ]
    )

    private static let branchKeys: [Key] = [
        Key("then", .steps, "The steps that run if the condition of 'if' is true."),
        Key(
            "else",
            .either(.steps, .text, .table(.escalation)),
            "For a false condition: the steps of an 'if'; for an 'ensure', the reason for escalating, or 'fail'."
        ),
        Key("if_unknown", .route, "The route if the condition of 'if' or 'ensure' is unknown. Defaults to escalate."),
    ]

    /// The verbs, in the order in which messages list them.
    static let verbs: [Key] = [
        Key("probe", .table(.probe), "Probes each target once, without changing it."),
        Key("wait", .table(.wait), "Repeats a probe until a condition holds or the timeout expires."),
        Key("run", .table(.run), "Runs a command on each target, in batches."),
        Key("file", .table(.file), "Writes a file on each target atomically, and can restore the previous one."),
        Key("request", .table(.request), "Sends one HTTP request from the engine's machine."),
        Key("approve", .table(.approve), "Waits until enough approvers agree."),
        Key("confirm", .table(.confirm), "Waits until an operator has done a manual step. It is not an approval."),
        Key("notify", .table(.notify), "Sends a message to channels."),
        Key("ensure", .expression, "Ends the run as escalated unless the condition is true."),
        Key(
            "if",
            .expression,
            "Runs the steps under 'then' if the condition is true, and those under 'else' if it is false."
        ),
        Key(
            "choose",
            ValueType.nonEmptyList(.table(.branch)).with(["contains": ["required": ["otherwise"]]]),
            "Goes to the step of the first condition that holds."
        ),
        Key("parallel", .table(.parallel), "Runs several lists of steps at the same time."),
        Key("for_each", .table(.forEach), "Runs the steps under 'steps' for each element of a list."),
        Key("call", .table(.call), "Runs another runbook as one step."),
        Key(
            "set",
            ValueType.map(.expression, keys: .runbookIdentifier).named("set"),
            "Sets variables for later steps."
        ),
        Key(
            "pause",
            ValueType.expression.with(["type": "string"]),
            "Waits for a duration, such as 30s, or for the result of an expression."
        ),
        Key("finish", .table(.finish), "Ends the run."),
    ]

    static let undoVerbs: [Key] = verbs.filter { ["run", "request", "call"].contains($0.name) }

    static let cleanupVerbs: [Key] = verbs.filter { ["run", "request"].contains($0.name) }

    private static let failureRoute = ValueType.either(.stepName, .table(.askRoute), .table(.escalation), .steps)

    private static let flowKeys: [Key] = [
        Key("steps", .steps, "The body of 'for_each'. Outside the loop, 'steps.ID.items' is the list of iterations."),
        Key(
            "outputs",
            .map(.table(.output), keys: .runbookIdentifier),
            "Typed values in the command's output or the response. Expressions read them as 'steps.ID.outputs.NAME'."
        ),
        Key(
            "uses",
            .list(.text),
            "The Kafka tools that the command calls, such as kafka-topics, and 'files' if it works on Kafka's files. Selfheal finds them on the host, in the container or on its own machine."
        ),
        Key(
            "max_output",
            .outputSize,
            "The size limit of each stream, or of a response's body, for each target. A longer text is unknown. Defaults to 64KiB."
        ),
        Key(
            "undo",
            .table(.undo),
            "The action that reverses this step if the runbook fails and undoes. In it, 'undone' lists the affected nodes, latest first."
        ),
        Key(
            "cleanup",
            .table(.cleanup),
            "The action that runs when this step's list is left, however that happens, if the step took effect. In it, 'undone' lists the affected nodes, latest first."
        ),
        Key(
            "max_visits",
            .int(1...1_000),
            "The number of times that a run may enter this step. The target of a backward jump needs it."
        ),
        Key(
            "next",
            .stepName,
            "The next step, if it is not the one below. The last step of a failure route can have 'continue'."
        ),
        Key(
            "if_failed",
            failureRoute,
            "The route after any unsuccessful outcome that has none of its own: escalate, fail, continue, a step's id, a list of steps, or a question."
        ),
        Key("if_timed_out", failureRoute, "The route after a timeout."),
        Key(
            "if_refused",
            failureRoute,
            "The route after a refusal by 'require', a limit or an approver."
        ),
        Key("if_in_doubt", .route, "The route if it is unknown whether the action happened."),
    ]

    /// The keys that a step, an undo and a cleanup have in common.
    private static let stepOptions: KeyTable = KeyTable(
        "step_options",
        [
            Key("title", .text, "A description of the step for operators."),
            Key("when", .expression, "The step is skipped if this is false, and refused if it is unknown."),
            Key(
                "require",
                .expression,
                "The step is refused unless this is true. It is evaluated on fresh facts immediately before the action on each target."
            ),
            Key("timeout", .computedDuration, "The time limit of one attempt on one target."),
            Key("deadline", .duration, "The time limit of the whole step."),
            Key("retry", .table(.retry), "Repeats an attempt that has certainly failed."),
            Key(
                "verify",
                .table(.verify),
                "A probe that checks whether the action took effect. It runs after the action, and settles an action in doubt."
            ),
        ]
    )

    static let undo: KeyTable = KeyTable(
        "undo",
        including: [.stepOptions],
        undoVerbs,
        rules: [.exactlyOne(of: undoVerbs.map(\.name))]
    )

    static let cleanup: KeyTable = KeyTable(
        "cleanup",
        including: [.stepOptions],
        cleanupVerbs,
        rules: [.exactlyOne(of: cleanupVerbs.map(\.name))]
    )

    static let askRoute = KeyTable(
        "ask_route",
        [
            Key(
                "ask",
                ValueType.texts.with(["minItems": 1]),
                required: true,
                "The users who choose between retry, skip and abort, such as role:sre or person:ada, or 'anyone'."
            ),
            Key("timeout", .duration, "The time to answer, after which the run aborts. Defaults to 1h."),
            Key("channels", ValueType.texts.with(["minItems": 1]), "The channels that receive the question."),
            Key("retries", .int(1...20), "The most retries that operators can choose. Defaults to 3."),
        ]
    )

    static let retry = KeyTable(
        "retry",
        [
            Key("attempts", .int(1...100), "The total number of attempts."),
            Key(
                "backoff",
                .word(of: Retry.Backoff.self),
                "Whether the delay between attempts stays the same or doubles."
            ),
            Key("initial", .duration, "The delay before the second attempt."),
            Key("max", .duration, "The longest delay between attempts."),
            Key("jitter", .bool, default: false, "Whether the delays are randomized."),
            Key("within", .duration, "No attempt begins later than this after the first one."),
        ],
        rules: [.atLeastOne(["attempts", "within"])]
    )

    static let verify = KeyTable(
        "verify",
        including: [.probeKinds],
        [
            Key("expect", .expression, required: true, "The condition that the probe's result must meet."),
            Key("every", .duration, "The time between probes. Defaults to 1s."),
            Key(
                "abort_if",
                .expression,
                "A condition on 'result'. If it is true, the step fails at once, without a retry."
            ),
        ]
    )
}

extension ValueType {
    /// The value of `max_output`.
    package static let outputSize = ValueType.text(matching: "^[0-9]+ *(KiB|MiB)?$", label: "1KiB to 16MiB")
}
