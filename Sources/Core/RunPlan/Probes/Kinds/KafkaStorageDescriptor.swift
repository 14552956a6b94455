// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions

extension ProbeDescriptor {
    package static let kafkaStorage = ProbeDescriptor(
        name: "kafka_storage",
        summary: "Checks over SSH whether a Kafka broker's log directories hold its data.",
        arguments: [
            ProbeArgument(
                "directories",
                .text,
                "the log directories, separated by commas, in place of the target's label log_dirs"
            )
        ],
        fields: [
            .answered,
            ProbeField(
                "has_data",
                .bool,
                "True if every directory has the ids of this broker and cluster, false if one is empty, otherwise unknown."
            ),
            ProbeField(
                "lacking_partitions",
                .list(.string),
                "On a broker that is down, the first partitions that had records and have none on its disks."
            ),
            ProbeField("used_percent", .int, "The usage of the fullest file system.", range: 0...100),
            ProbeField("details", .string, "The state and the file system of each directory."),
            .latency, .problem,
        ],
        headlineFields: ["has_data"],
        health: nil,
        samples: ProbeSamples(
            subject: .composed("the word log_dirs") { _ in "log_dirs" },
            results: [true, false].map {
                [
                    "has_data": .bool($0), "lacking_partitions": .strings([]), "used_percent": .int(0),
                    "details": .string(""),
                ]
            }
        )
    )

    /// Whether the probe runs a command on each target, and so works while the target's service is down.
    package var runsOverSSH: Bool {
        self == .ssh || self == .kafkaStorage || self == .kraftLog || self == .service
    }
}
