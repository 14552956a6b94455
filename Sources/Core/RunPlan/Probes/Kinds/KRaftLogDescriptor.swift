// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions

extension ProbeDescriptor {
    package static let kraftLog = ProbeDescriptor(
        name: "kraft_log",
        summary: "Reads the last record of a KRaft controller's metadata log over SSH.",
        arguments: [
            ProbeArgument("directory", .text, "the controller's metadata.log.dir, in place of its label metadata_dir")
        ],
        fields: [
            .answered,
            ProbeField("data", .string, "Whether the log or a snapshot has a record.", words: ["intact", "lost"]),
            ProbeField("last_epoch", .int, "The leader epoch of the last record."),
            ProbeField("last_offset", .int, "The offset of the last record."),
            .latency, .problem,
        ],
        headlineFields: ["data"],
        health: nil,
        samples: ProbeSamples(
            subject: .composed("the word metadata_dir") { _ in "metadata_dir" },
            results: [MetadataLog.copy(epoch: 1, offset: 1).facts, MetadataLog.empty.facts]
        )
    )
}
