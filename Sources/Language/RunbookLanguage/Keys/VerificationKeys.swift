// Selfheal
// SPDX-License-Identifier: Apache-2.0

import KeyTables
import RunVocabulary

/// The keys of `assume` and `properties`, which `selfheal verify` reads.
extension KeyTable {
    static let assume = KeyTable(
        "assume",
        [
            Key(
                "faults",
                .int(0...9),
                "The number of faults: a node dies, loses data, is cut off or returns, or a command fails, hangs or loses its result."
            ),
            Key("lies", .int(0...9), "The number of probe results that are wrong, late or missing."),
            Key("crashes", .int(0...9), "The number of engine crashes, after each of which the run resumes."),
            Key("cancels", .int(0...9), "The number of times that an operator cancels the run."),
            Key(
                "approvals",
                .oneOrMore(.word(of: ApprovalAnswer.self)),
                "The possible results of approvals. Defaults to all."
            ),
            Key("nodes", .map(.int(1...16)), "The number of nodes in each selection."),
            Key(
                "begin",
                .map(.oneOrMore(.word(of: NodeInitialState.self))),
                "The possible initial states of the nodes in each selection."
            ),
            Key(
                "prints",
                .texts,
                "Further possible output of commands and servers. Empty output and the values in conditions are always tried."
            ),
            Key(
                "quorums",
                .texts,
                "The roles that are quorums in this runbook and its callers, also if the configuration's 'roles' do not say so."
            ),
            Key(
                "summarized",
                .texts,
                "The called runbooks that 'verify' treats as one command each, which can have any of their outcomes."
            ),
            Key(
                "full_stop",
                .texts,
                "The selections whose nodes are meant to be down together. A run then takes down the next of them without waiting for the previous one's monitors, and 'verify' does not warn."
            ),
            Key(
                "left_stopped",
                .texts,
                "The selections whose nodes a run may leave stopped or drained. A loop over them then does not wait or ask, such a node opens no problem, and 'verify' does not warn."
            ),
            Key(
                "live_wipes",
                .texts,
                "The selections whose nodes may be wiped while they run, so that 'verify' does not warn."
            ),
            Key(
                "rollback",
                .texts,
                "The steps of 'finally' or 'on_failure' that together reverse all changes, which are then reported as undone."
            ),
            Key(
                "caller_notifies",
                .bool,
                default: false,
                "Whether the runbook is a building block whose caller reports its failures."
            ),
        ]
    )

    static let property = KeyTable("property", properties, rules: [.exactlyOne(of: properties.map(\.name))])

    private static let properties: [Key] = [
        Key("never", .table(.never), "A step never begins unless a condition holds, or two steps never overlap."),
        Key("before", .table(.before), "One step always comes before another."),
        Key("at_most", .table(.atMost), "The run never has more than this many nodes stopped at once."),
        Key("every_path", .table(.everyPath), "Every run notifies a channel, passes a step or ends in time."),
        Key(
            "after_in_doubt",
            .table(.afterInDoubt),
            "After an action is in doubt, a given step succeeds before any other action."
        ),
        Key(
            "exclusive",
            .map(.table(.period)),
            "Two to eight periods, by name, of which none begins while another lasts."
        ),
        Key(
            "every_change",
            .table(.everyChange),
            "Every command or request that changes something follows one of some steps."
        ),
        Key("possible", .table(.possible), "At least one run ends with this outcome."),
    ]

    private static let never = KeyTable(
        "never",
        [
            Key("step", .stepName, "The step."),
            Key("unless", .expression, "The condition, over selections and parameters."),
            Key(
                "truth",
                .bool,
                default: false,
                "Whether the condition is checked against the actual cluster state instead of the facts that the run has."
            ),
            Key(
                "together",
                ValueType.list(.stepName).with(["minItems": 2, "maxItems": 2]),
                "Two steps whose actions never run at the same time."
            ),
        ],
        rules: [.exactlyOne([["step", "unless"], ["together"]])]
    )

    private static let before = KeyTable(
        "before",
        [
            Key("first", .oneOrMore(.stepName), required: true, "The steps that all come first."),
            Key("then", .oneOrMore(.stepName), required: true, "The steps that come later."),
        ]
    )

    private static let atMost = KeyTable(
        "at_most",
        [
            Key(
                "down_by_us",
                .int(0...100_000),
                required: true,
                "The maximum number of nodes that the run has stopped at once."
            ),
            Key("of", .selectionName, required: true, "The selection in which the nodes are counted."),
        ]
    )

    private static let everyPath = KeyTable(
        "every_path",
        [
            Key("ends_within", .duration, "The longest time of a run, including retries and approvals."),
            Key("notifies", .text, "The channel that every run notifies."),
            Key("passes", .stepName, "The step that succeeds in every run."),
            Key("unless", .word(of: RunOutcome.self), "An outcome that is exempt from 'notifies' or 'passes'."),
        ],
        rules: [.exactlyOne(of: ["ends_within", "notifies", "passes"])]
    )

    private static let afterInDoubt = KeyTable(
        "after_in_doubt",
        [
            Key("step", .stepName, required: true, "The step whose action may be in doubt."),
            Key("do", .stepName, required: true, "The step that must succeed next."),
        ]
    )

    static let period = KeyTable(
        "period",
        [
            Key("initially", .bool, default: false, "Whether the period has begun when the run starts."),
            Key("from", .oneOrMore(.stepName), "The steps that begin it, as soon as they send a change."),
            Key("until", .oneOrMore(.stepName), "The steps that end it, once they have succeeded."),
            Key("from_calls", .list(.table(.call)), "The calls that begin it: all that may have these arguments."),
            Key("until_calls", .list(.table(.call)), "The calls that end it: those with these arguments, as written."),
        ]
    )

    private static let everyChange = KeyTable(
        "every_change",
        [
            Key("after", .oneOrMore(.stepName), required: true, "The steps of which one must have succeeded."),
            Key("until", .oneOrMore(.stepName), "The steps after whose command no further change may be sent."),
        ]
    )

    private static let possible = KeyTable(
        "possible",
        [Key("ends", .word(of: RunOutcome.self), required: true, "The outcome.")]
    )
}
