// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import KeyTables
import RunPlan
import RunVocabulary

/// The keys of a scenario's `commands` and `answers`.
extension KeyTable {
    private static let times = ValueType.either(.int(1...1_000), .word(["always"]))

    static let commandResult = KeyTable(
        "command_result",
        [
            Key(
                "do",
                .word(of: ScenarioReader.CommandVerb.self),
                default: "any",
                "The service command. 'any' matches every command."
            ),
            Key(
                "step",
                .nonEmptyString,
                "A 'run' step, 'cleanup/STEP' for its cleanup, or a 'probe' or 'wait' step with 'ssh'. Defaults to any 'run' step."
            ),
            Key("on", .nameList, "The targets. With 'step' it defaults to all targets and local commands."),
            Key("while", .conditions, "The entry applies only while the node is in all of these states."),
            Key("attempt", .int(1...1_000), "The entry applies only to the step's nth command on a target."),
            .chance("The percentage of matching commands to which the entry applies."),
            Key("fails", times, "The number of times that the command exits with a non-zero status."),
            Key("hangs", times, "The number of times that the command runs until its timeout."),
            Key(
                "doubtful",
                times,
                "The number of times that the command runs, but the connection breaks before its result arrives."
            ),
            Key("exit_status", .int(0...255), "The exit status. Defaults to 0, or to 1 with 'fails'."),
            Key("status", .int(1...255), "Another way to give a non-zero 'exit_status'."),
            Key("stdout", .text, "The standard output."),
            Key("stderr", .text, "The standard error."),
            Key("says", .string, "Another way to give 'stderr'."),
        ],
        rules: [
            .atLeastOne(["on", "step"]),
            .atLeastOne(["fails", "hangs", "doubtful", "stdout", "stderr", "exit_status"]),
        ]
    )

    /// One table for each kind of probe; its first key names the kind.
    static let answers: [KeyTable] = [sshAnswer, httpAnswer, kafkaAnswer] + ProbeDescriptor.generic.map(answer(to:))

    /// The keys of an answer whose kind is not known yet.
    static let anyAnswer = KeyTable("any_answer", including: [.answerScope], answers.map { $0.keys[0] })

    private static let answerScope = KeyTable(
        "answer",
        [
            Key("on", .oneOrMore(.nonEmptyString), "The nodes that give this answer. Defaults to any."),
            Key("from", .simulatedTime, default: Milliseconds.zero, "The time from which the answer applies."),
            Key("while", .conditions, "The answer applies only while the probed node is in all of these states."),
            Key("silent", .bool, default: false, "Whether the probe times out instead."),
        ]
    )

    private static func answer(_ kind: String, _ type: ValueType, _ description: String, _ results: [Key]) -> KeyTable {
        KeyTable("\(kind)_answer", including: [.answerScope], [Key(kind, type, required: true, description)] + results)
    }

    private static let sshAnswer = answer(
        "ssh",
        .oneOrMore(.nonEmptyString),
        "The first words of the command. The program's directory may be omitted. A script for 'sh -c' is matched by the word after it.",
        [
            Key("exit_status", .int(0...255), default: 0, "The exit status."),
            Key("stdout", .string, "The standard output."),
            Key("stderr", .string, "The standard error."),
        ]
    )

    private static let httpAnswer = answer(
        "http",
        .nonEmptyString,
        "The path, or the complete URL.",
        [
            Key("status", .int(100...599), default: 200, "The HTTP status."),
            Key("body", .string, "The response body."),
            Key("headers", .map(.text), "The response headers."),
        ]
    )

    private static let kafkaAnswer = answer(
        "kafka",
        .tableOrNull(.kafkaCounts),
        "Values that replace those of the simulated replicas, such as { lag_seconds: 12 }.",
        []
    )

    static let kafkaCounts = KeyTable(
        "kafka_counts",
        ProbeDescriptor.kafka.fields.filter { kafkaAnswerFields.contains($0.name) }.map { $0.key(default: nil) }
    )

    private static let kafkaAnswerFields = Set(
        KafkaProbeSpec.allCases.filter { $0 != .quorum }.flatMap(\.fields) + ["registered"]
    )

    private static func answer(to descriptor: ProbeDescriptor) -> KeyTable {
        let subject =
            switch descriptor.samples.subject {
            case .argument(let name): "the probe's '\(name)'"
            case .composed(let summary, _): summary
            }
        // With several samples, a field's default depends on the other fields.
        let defaults = descriptor.samples.results.count == 1 ? descriptor.samples.results[0] : [:]
        return self.answer(
            descriptor.name,
            descriptor.portArgument == nil
                ? .nonEmptyString : ValueType(.text, ["type": ["string", "integer"]], label: "text"),
            "Selects the probes by \(subject).",
            descriptor.fields.filter(\.isScriptable).map { $0.key(default: defaults[$0.name]) }
        )
    }

    static let sample = KeyTable(
        "sample",
        [
            Key("labels", .map(.text), "The labels of the series."),
            Key("value", .number, required: true, "The value of the series."),
        ]
    )
}

extension ProbeField {
    fileprivate func key(default fact: Fact?) -> Key {
        let type: ValueType =
            switch self.type {
            case .bool: .bool
            case .int: .int(Int(self.range.lowerBound)...Int(self.range.upperBound))
            case .double: .number
            case .duration: .simulatedTime
            case .list(.string): .oneOrMore(.nonEmptyString)
            case .list: .list(.table(.sample))
            default: self.words.isEmpty ? .string : .word(self.words)
            }
        let value: JSON =
            switch fact {
            case .bool(let flag): .bool(flag)
            case .int(let number): .int(number)
            case .string(let text) where !text.isEmpty: .string(text)
            default: .null
            }
        return Key(self.name, type, default: value, self.summary)
    }
}

extension ValueType {
    static let answer = ValueType(.either(KeyTable.answers.map { table in .table(table) }), name: "answer")
}
