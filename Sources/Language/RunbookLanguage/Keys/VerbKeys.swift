// Selfheal
// SPDX-License-Identifier: Apache-2.0

import KeyTables
import RunPlan
import RunVocabulary

/// The keys inside each verb.
extension KeyTable {
    static let targeting = KeyTable(
        "targeting",
        [
            Key(
                "targets",
                .expression,
                "A selection, or an expression that gives a node or a list of nodes. An empty list is always refused."
            ),
            Key(
                "expect_targets",
                .either(.int(1...Int.max), .string(matching: #"^[1-9][0-9]*(\.\.[1-9][0-9]*)?$"#, label: "range")),
                "The number of targets, such as 3 or 1..3. Any other number is refused."
            ),
        ],
        rules: [.key("expect_targets", needs: "targets")]
    )

    static let probe = KeyTable("probe", including: [.targeting, .probeKinds], [])

    static let wait = KeyTable(
        "wait",
        including: [.targeting, .probeKinds],
        [
            Key(
                "until",
                .expression,
                required: true,
                "The condition to wait for. With 'result' it must hold for every target; 'results' is the whole list."
            ),
            Key("every", .duration, "The time between probes. Defaults to 5s."),
            Key("consecutive", .int(1...1_000), "The number of times in a row that the condition must hold."),
            Key(
                "means_up",
                .expression,
                "The node or nodes that are up if the condition is true. Only 'verify' uses it."
            ),
            Key(
                "abort_if",
                .expression,
                "A condition on 'result'. If it is true for a target, the step fails at once."
            ),
        ]
    )

    static let run = KeyTable(
        "run",
        including: [.targeting],
        [
            Key("local", .bool, "Whether the command runs on the engine's machine instead of on targets."),
            Key("service", .text, "A service whose commands the configuration defines."),
            Key("do", .word(of: ServiceVerb.self), "The service command to run."),
            Key("command", .command, "The program and its arguments. They are passed exactly, without a shell."),
            Key("script", .text, "A POSIX sh script. It is not interpolated; pass values with 'env'."),
            Key("script_file", .string, "A file of the project that holds the script, relative to the runbook."),
            Key("args", .list(.text), "The arguments of 'script_file'. They are passed exactly, without a shell."),
            Key("files", .texts, "Files of the project that are sent with 'script_file', relative to the script."),
            Key("hook", .string, "With 'do: restart', the hook that a caller can have run while the node is stopped."),
            Key(
                "env",
                .map(.text, keys: .string(matching: "^[A-Za-z_][A-Za-z0-9_]*$", label: "name")),
                "Environment variables for the command or script."
            ),
            Key(
                "become",
                .become,
                "The user that runs the command, through sudo, or 'none' for the login user."
            ),
            Key("directory", .text, "The working directory, as an absolute path. Defaults to the home directory."),
            Key("stdin", .text, "The standard input. Defaults to empty."),
            Key("expect_status", .texts, "The exit statuses that mean success, such as [0, 1] or 0..2. Defaults to 0."),
            Key(
                "effect",
                .word(of: EffectClass.self),
                "The effect on the targets, for guard rails, 'verify' and 'simulate'. 'do' implies it."
            ),
            Key("drains", .expression, "The node or nodes that it takes out of service without stopping them."),
            Key("returns", .expression, "The node or nodes that it puts back into service."),
            Key(
                "whole_machine",
                .bool,
                default: false,
                "Whether the effect applies to every node on the target's machine. A known reboot or shutdown implies it."
            ),
            Key(
                "repeat",
                .word(of: RepeatPolicy.self),
                "Whether the command may be sent again: 'guarded' by a receipt on the target (the default), 'safe' or 'never'."
            ),
            Key(
                "batch",
                .table(.batch),
                "The batching. By default targets run one at a time, and the first failure stops the step."
            ),
        ],
        rules: [
            .exactlyOne([["service", "do"], ["command"], ["script"], ["script_file"]]), .key("do", needs: "service"),
            .key("command", needs: "effect"), .key("script", needs: "effect"), .key("script_file", needs: "effect"),
            .key("hook", needs: "do"), .key("args", needs: "script_file"), .key("files", needs: "script_file"),
        ]
    )

    static let batch = KeyTable(
        "batch",
        [
            Key("size", .either(.share, .countExpression), "The number of targets at once, such as 2 or 25%."),
            Key("ramp", .list(.share), "The sizes of the first batches, before 'size' applies: [1, 5, 25%]."),
            Key("order", .expression, "The sort key of 'target', in ascending order."),
            Key("pause", .computedDuration, "The time between batches."),
            Key(
                "max_failures",
                .either(
                    .int(0...100_000),
                    .string(matching: "^([1-9][0-9]?|100|0)%$", label: "percentage"),
                    .countExpression
                ),
                "The number of targets that may fail before the step stops."
            ),
            Key("keep_going", .bool, default: false, "Whether every target is tried before the step fails."),
        ]
    )

    static let request = KeyTable(
        "request",
        [
            Key(
                "method",
                .word(["GET", "HEAD", "POST", "PUT", "PATCH", "DELETE"]),
                "The HTTP method. Defaults to GET."
            ),
            Key("url", .text, required: true, "An http:// or https:// URL."),
            Key("headers", .map(.text), "Headers by name. They can contain secrets."),
            Key("body", .text, "The request body. It can contain secrets."),
            Key(
                "effect",
                .word(of: EffectClass.self),
                "The effect on the server. Defaults to 'reads' for GET and HEAD."
            ),
            Key("expect_status", .texts, "The statuses that mean success, such as 200. Defaults to 200..299."),
            Key(
                "repeat",
                .word(of: RepeatPolicy.self),
                "Whether the request may be sent again: 'never' (the default) or 'safe'."
            ),
            Key("drains", .expression, "The node or nodes that it takes out of service without stopping them."),
            Key("returns", .expression, "The node or nodes that it puts back into service."),
            Key(
                "idempotency_key",
                .bool,
                "Whether the action's id is sent as Idempotency-Key, so that the server can drop duplicates."
            ),
        ],
        rules: [.custom(effectUnlessReading, "Methods other than GET and HEAD need `effect`.")]
    )

    private static let effectUnlessReading: JSON = {
        let reads: JSON = ["method": ["enum": ["GET", "HEAD"]]]
        return ["anyOf": [["properties": reads], ["required": ["effect"]]]]
    }()

    static let approve = KeyTable(
        "approve",
        [
            Key("message", .text, required: true, "The question, with everything that an approver needs to decide."),
            Key(
                "from",
                .texts,
                required: true,
                "The approvers, such as role:sre or person:ada. A setting can give the name after the colon."
            ),
            Key("needed", .int(1...100), "The number of different people who must agree."),
            Key("timeout", .duration, required: true, "The time that approvers have to answer."),
            Key(
                "on_timeout",
                .word(of: ApproveAction.Silence.self),
                required: true,
                "The step's outcome if the timeout expires."
            ),
            Key("channels", ValueType.texts.with(["minItems": 1]), "The channels that receive the question."),
            Key(
                "inputs",
                .map(.table(.input), keys: .runbookIdentifier),
                "Values that the approvers choose. Expressions read them as 'steps.ID.inputs.NAME'."
            ),
        ]
    )

    static let confirm = KeyTable(
        "confirm",
        [
            Key("message", .text, required: true, "The instructions for the operator."),
            Key(
                "from",
                ValueType.texts.with(["minItems": 1]),
                "The users who may answer, such as role:dba or person:ada. Defaults to any operator."
            ),
            Key("timeout", .duration, "The time to answer, after which the step times out. Defaults to 24h."),
            Key("channels", ValueType.texts.with(["minItems": 1]), "The channels that receive the instructions."),
            Key(
                "inputs",
                .map(.table(.input), keys: .runbookIdentifier),
                "Values that the operator enters. Expressions read them as 'steps.ID.inputs.NAME'."
            ),
        ]
    )

    static let notify = KeyTable(
        "notify",
        [
            Key(
                "channels",
                ValueType.texts.with(["minItems": 1]),
                required: true,
                "Channels that the configuration defines."
            ),
            Key("severity", .word(of: Severity.self), "The severity of the message."),
            Key("message", .text, required: true, "The message."),
        ]
    )

    static let branch = KeyTable(
        "choose_branch",
        [
            Key("when", .expression, "The branch is taken if this is the first condition that holds."),
            Key("next", .stepName, "The step to which the branch leads."),
            Key("otherwise", .stepName, "The next step if no condition holds. Each 'choose' needs one."),
            Key("if_unknown", .stepName, "The next step if a condition is unknown."),
        ],
        rules: [
            .exactlyOne([["when", "next"], ["otherwise"], ["if_unknown"]]), .key("when", needs: "next"),
            .key("next", needs: "when"),
        ]
    )

    static let parallel: KeyTable = KeyTable(
        "parallel",
        [
            Key(
                "join",
                .either(.word(["all", "any"]), .int(1...Int.max)),
                "The number of branches that must succeed. Defaults to all."
            ),
            Key("branches", .map(.steps, keys: .runbookIdentifier), required: true, "The lists of steps, by name."),
        ]
    )

    static let forEach = KeyTable(
        "for_each",
        [
            Key("as", .runbookIdentifier, required: true, "The variable that holds the element."),
            Key("in", .expression, required: true, "The list."),
            Key(
                "serial",
                .either(.share, .countExpression),
                "The number of elements at once, such as 2 or 25%. Defaults to 1."
            ),
            Key("pause", .computedDuration, "The time between elements."),
            Key("stop_after_failures", .int(1...100_000), "No further element begins after this many have failed."),
            Key("keep_going", .bool, default: false, "Whether every element is tried before the step fails."),
        ]
    )

    static let call = KeyTable(
        "call",
        [
            Key(
                "runbook",
                .string,
                "The name of a runbook in the same directory, a relative path, or builtin:NAME."
            ),
            Key(
                "hook",
                .string,
                "In place of 'runbook', a hook that a caller can fill. Without that the step is left out."
            ),
            Key("with", .map(.expression), "Expressions for its parameters, and for those of its hooks."),
            Key("hooks", .map(.string), "The runbooks that fill its hooks, by hook. Each has a parameter 'node'."),
        ],
        rules: [.exactlyOne(of: ["runbook", "hook"])]
    )

    static let finish = KeyTable(
        "finish",
        [
            Key(
                "outcome",
                .word(RunOutcome.allCases.filter { $0 != .cancelled }.map(\.rawValue)),
                required: true,
                "The outcome of the run."
            ),
            Key("message", .text, "The reason for the outcome, which is also the text of the report to 'report_to'."),
            Key(
                "severity",
                .word(of: Severity.self),
                "The severity of the report. Defaults to info for succeeded, critical for failed and escalated, and no report for not_needed."
            ),
        ]
    )

    static let become = KeyTable(
        "become",
        [
            Key("user", .string, required: true, "The user that runs the command."),
            Key("method", .word(of: BecomeMethod.self), "The way to switch user."),
            Key(
                "receipts",
                .string(matching: "^/", label: "absolute path"),
                "The directory of that user's receipts, in place of its home directory."
            ),
        ]
    )
}

extension ValueType {
    static let become = ValueType.either(
        .string(matching: #"^[A-Za-z0-9_.][A-Za-z0-9_.@\\-]*$"#, label: "user name"),
        .table(.become)
    )
}
