// Selfheal
// SPDX-License-Identifier: Apache-2.0

import KeyTables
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
                "A 'run' step, or a 'probe' or 'wait' step with 'ssh'. Defaults to any 'run' step."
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
    static let answers: [KeyTable] = [
        sshAnswer, httpAnswer, kafkaAnswer, tlsAnswer, prometheusAnswer, dnsAnswer, jmxAnswer, kubernetesAnswer,
    ]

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
        [Key("status", .int(100...599), default: 200, "The HTTP status."), Key("body", .string, "The response body.")]
    )

    private static let kafkaAnswer = answer(
        "kafka",
        .tableOrNull(.kafkaCounts),
        "Values that replace those of the simulated replicas, such as { lag_seconds: 12 }.",
        []
    )

    static let kafkaCounts = KeyTable(
        "kafka_counts",
        [
            "under_replicated", "offline", "offline_replicas", "at_min_isr", "under_min_isr", "reassigning",
            "lag_seconds", "lag_messages",
        ]
        .map { (name: String) in Key(name, .count, "The value of result.\(name).") }
    )

    private static let tlsAnswer = answer(
        "tls",
        ValueType(.text, ["type": ["string", "integer"]], label: "text"),
        "The address with its port, or the port of the targets.",
        [
            Key("trusted", .bool, default: true, "Whether the certificate is trusted."),
            Key(
                "days_left",
                .int(-365_000...365_000),
                default: 90,
                "The days from the start of the scenario until the certificate expires."
            ),
            Key("names", .oneOrMore(.nonEmptyString), "The names in the certificate."),
        ]
    )

    private static let prometheusAnswer = answer(
        "prometheus",
        .nonEmptyString,
        "The query.",
        [
            Key("value", .number, "The value of a single series."),
            Key("values", .list(.table(.sample)), "Several series."),
        ]
    )

    static let sample = KeyTable(
        "sample",
        [
            Key("labels", .map(.text), "The labels of the series."),
            Key("value", .number, required: true, "The value of the series."),
        ]
    )

    private static let dnsAnswer = answer(
        "dns",
        .nonEmptyString,
        "The name.",
        [Key("addresses", .oneOrMore(.nonEmptyString), "Its addresses. Defaults to none.")]
    )

    private static let jmxAnswer = answer(
        "jmx",
        .nonEmptyString,
        "The object name, a space and the attribute: java.lang:type=Memory HeapMemoryUsage/used.",
        [Key("value", .number, "A numeric value."), Key("text", .string, "A value that is not a number.")]
    )

    private static let kubernetesAnswer = answer(
        "kubernetes",
        .nonEmptyString,
        "The namespace with a pod (kafka/kafka-0) or with a selector (kafka app=kafka).",
        [
            Key("pods", .int(0...10_000), default: 1, "The number of pods."),
            Key("ready_pods", .int(0...10_000), "The number of ready pods. Defaults to all."),
            Key("not_ready", .oneOrMore(.nonEmptyString), "The names of the pods that are not ready."),
            Key("phase", .string, default: "Running", "The phase of the pods."),
            Key("reason", .string, "The reason why pods are not ready."),
            Key("restarts", .count, default: 0, "The number of container restarts."),
        ]
    )
}

extension ValueType {
    static let answer = ValueType(.either(KeyTable.answers.map { table in .table(table) }), name: "answer")
}
