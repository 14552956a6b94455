// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions

extension ProbeDescriptor {
    private static let groupStates = ["stable", "empty", "rebalancing"]

    package static let kafkaGroup = ProbeDescriptor(
        name: "kafka_group",
        summary: "Reads the state and the offsets of a Kafka consumer group, through any broker.",
        arguments: [
            ProbeArgument("group", .text, "the group's name", isRequired: true),
            ProbeArgument("port", .port, "the name or number of the broker's port", default: "broker"),
        ],
        fields: [
            .answered,
            ProbeField("state", .string, "The state of the group; empty means no members.", words: groupStates),
            ProbeField("lag", .int, "The unread records of the partitions in which the group has committed an offset."),
            ProbeField("committed", .int, "The sum of those offsets, which changes while the group consumes."),
            .latency, .problem,
        ],
        headlineFields: ["state", "lag"],
        health: nil,
        samples: ProbeSamples(
            subject: .argument("group"),
            followsProcess: true,
            results: groupStates.map { ["state": .string($0), "lag": .int(0), "committed": .int(0)] }
        )
    )
}
