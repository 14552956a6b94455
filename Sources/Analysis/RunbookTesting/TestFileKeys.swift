// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import KeyTables
import RunSimulator
import RunVocabulary

extension FileFormat {
    package static let test = FileFormat(
        title: "Selfheal tests",
        description: "A test file has the cases that 'selfheal test' runs. Each is a scenario with an expected result.",
        keys: .testFile
    )
}

/// The keys of a test file, apart from those of scenarios.
extension KeyTable {
    static let testFile = KeyTable(
        "test_file",
        [
            Key("tests", .nonEmptyString, required: true, "The runbook's file, relative to this one."),
            Key("title", .string, "A one-line summary."),
            Key(
                "given",
                .table(.given),
                "Keys for every case. A case's keys are merged into them, and its faults, answers and commands are added."
            ),
            Key("cases", .nonEmptyList(.table(.testCase)), required: true, "The cases, in the order of the report."),
            Key(
                "cannot_be_walked",
                .list(.table(.exemption)),
                "Transitions that no case can take, which are excluded from coverage."
            ),
        ]
    )

    static let given = KeyTable(
        "given",
        including: [.simulation],
        [
            Key(
                "expect",
                .table(.expectation),
                "The expected result. Anything that it omits is accepted, except harm."
            ),
            Key("seed", .int(0...(Int.max - seedLimit)), default: 1, "The seed of the random durations."),
            Key(
                "seeds",
                .int(1...seedLimit),
                default: 1,
                "The number of consecutive seeds with which the case must pass."
            ),
        ]
    )

    private static let seedLimit = 1_000

    static let testCase = KeyTable(
        "case",
        including: [.given],
        [
            Key("case", .nonEmptyString, required: true, "The case's name in reports."),
            Key(
                "table",
                .nonEmptyList(.table(.row)),
                "Runs the case once for each row, with the row's keys merged in."
            ),
        ]
    )

    static let row = KeyTable(
        "row",
        including: [.given],
        [Key("row", .nonEmptyString, required: true, "The row's name, which reports show after the case's.")]
    )

    static let expectation = KeyTable(
        "expect",
        [
            Key(
                "outcome",
                .word(of: Expectation.Ending.self),
                "The run's outcome. It is 'unfinished' if the scenario's time runs out, and 'not_started' if no trigger fires."
            ),
            Key("reason", .string, "Text that the run's reason contains."),
            Key(
                "path",
                .list(.nonEmptyString),
                "Exactly the steps that the run enters, in order, by id or by full key such as 'roll[1]/restart'. '...' matches any number of steps."
            ),
            Key("avoids", .list(.nonEmptyString), "Steps that the run never enters."),
            Key(
                "commands",
                .list(sentCommand),
                "Exactly the commands that are sent, in order, such as 'zk2: start zookeeper'. The node of a local command is 'engine'. '...' matches any number of commands."
            ),
            Key(
                "notices",
                .list(.either(.nonEmptyString, .table(.notice))),
                "Exactly the notifications that are sent, in order. A text matches part of the message. '...' matches any number of notifications."
            ),
            Key(
                "pages",
                .list(.either(.nonEmptyString, .table(.page))),
                "Exactly the pages of escalation policies, in order. A text is the recipient. '...' matches any number of pages. It needs --config."
            ),
            Key("ends_within", .simulatedTime, "The longest time that the run may take."),
            Key("ends_after", .simulatedTime, "The shortest time that the run may take."),
            Key("harm", .bool, default: false, "Whether data is lost or diverges."),
        ]
    )

    private static let sentCommand = ValueType.either(
        .nonEmptyString,
        ValueType.map(.string).with(["minProperties": 1, "maxProperties": 1])
    )

    static let notice = KeyTable(
        "notice",
        [
            Key("to", .nonEmptyString, "A channel that receives it."),
            Key("severity", .word(of: Severity.self), "Its severity."),
            Key("says", .string, "Text that one line of the message contains."),
        ]
    )

    static let page = KeyTable(
        "page",
        [
            Key("to", .nonEmptyString, "The person, address or channel that is paged."),
            Key("via", .nonEmptyString, "The channel that sends the page."),
            Key("after", .simulatedTime, "The time since the gate opened or the run failed."),
        ]
    )

    static let exemption = KeyTable(
        "coverage_exemption",
        [
            Key("step", .nonEmptyString, required: true, "The step's id."),
            Key(
                "on",
                .nameList,
                required: true,
                "The transitions out of the step: an outcome, 'when 2', 'otherwise', 'if_unknown', 'granted', 'denied', 'unanswered', 'done', 'cannot_do' or 'retried'."
            ),
            Key("because", .nonEmptyString, required: true, "The reason why no case can take them."),
        ]
    )
}
