// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions

extension ProbeDescriptor {
    package static let kafkaTopic = ProbeDescriptor(
        name: "kafka_topic",
        summary: "Reads the retention settings of a Kafka topic, through any broker.",
        arguments: [
            ProbeArgument("topic", .text, "the topic's name", isRequired: true),
            ProbeArgument("port", .port, "the name or number of the broker's port", default: "broker"),
        ],
        fields: [
            .answered,
            ProbeField("no_retention", .string, "The reason that retention deletes nothing; otherwise empty."),
            ProbeField("tiered", .bool, "Whether the topic has remote storage."),
            ProbeField(
                "retention_ms",
                .int,
                "Its local.retention.ms if it is tiered, and otherwise its retention.ms.",
                range: -2...Int64.max
            ),
            ProbeField("own_retention", .bool, "Whether that is set for this topic, and is not the brokers' default."),
            .latency, .problem,
        ],
        headlineFields: ["no_retention", "retention_ms"],
        health: nil,
        samples: ProbeSamples(
            subject: .argument("topic"),
            followsProcess: true,
            results: [("", false), ("", true), ("it is only compacted", false)].map {
                [
                    "no_retention": .string($0), "tiered": .bool($1), "retention_ms": .int(604_800_000),
                    "own_retention": .bool($1),
                ]
            }
        )
    )
}
