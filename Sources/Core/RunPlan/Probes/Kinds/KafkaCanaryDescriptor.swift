// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions

extension ProbeDescriptor {
    package static let kafkaCanary = ProbeDescriptor(
        name: "kafka_canary",
        summary: "Writes one record through a Kafka broker's listener for clients, and reads it back.",
        arguments: [
            ProbeArgument(
                "port",
                .port,
                "the name or number of the listener's port; by default 'clients' if the target has it, otherwise 'broker'"
            ),
            ProbeArgument("topic", .text, "the topic, which is created if it is missing", default: "selfheal-canary"),
        ],
        fields: [
            .answered,
            ProbeField(
                "accepted",
                .bool,
                "True if the record was written and read, false if the broker refuses clients. Unknown if it is down."
            ),
            ProbeField(
                "refuses_clients",
                .bool,
                "Whether the listener or the write fails although the broker is alive. False if it is down, unknown without the right to write."
            ),
            .latency, .problem,
        ],
        headlineFields: ["accepted"],
        health: nil,
        samples: ProbeSamples(
            subject: .argument("topic"),
            followsProcess: true,
            results: [true, false].map { ["accepted": .bool($0), "refuses_clients": .bool(!$0)] }
                + [["problem": .string("authentication failed")]]
        )
    )
}
