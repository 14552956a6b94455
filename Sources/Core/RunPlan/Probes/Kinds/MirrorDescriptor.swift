// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunVocabulary

extension ProbeDescriptor {
    package static let mirror = ProbeDescriptor(
        name: "mirror",
        summary: "Reads the state of MirrorMaker 2 from a broker of the cluster that it copies to.",
        arguments: [
            ProbeArgument("port", .port, "the name or number of the targets' port", default: "broker"),
            ProbeArgument("source_alias", .text, "MirrorMaker's alias of the source cluster", isRequired: true),
            ProbeArgument("target_alias", .text, "MirrorMaker's alias of the targets' cluster, for source_broker"),
            ProbeArgument("source_broker", .text, "a node of the source cluster, to measure lag_records"),
            ProbeArgument("policy", .choice(["default", "identity"]), "the replication policy", default: "default"),
            ProbeArgument("separator", .text, "MirrorMaker's replication.policy.separator", default: "."),
            ProbeArgument("topics", .text, "the topics as named on the source, separated by commas, in place of all"),
            ProbeArgument("groups", .text, "the consumer groups, separated by commas, in place of all"),
            ProbeArgument("stale_after", .text, "the age at which a heartbeat is too old", default: "60s"),
        ],
        fields: [
            .answered,
            ProbeField(
                "state",
                .string,
                "Whether heartbeats arrive from the source, and if not, whether MirrorMaker runs.",
                words: ["current", "stalled", "stopped", "absent"]
            ),
            ProbeField(
                "lag_seconds",
                .int,
                "The lag of the heartbeats, and with source_broker also of the topics. Needs the state current."
            ),
            ProbeField("lag_records", .int, "The records not yet copied. Needs source_broker and the state current."),
            ProbeField(
                "last_heartbeat",
                .timestamp,
                "The time at which the newest copied heartbeat was written to the source.",
                isScriptable: false
            ),
            ProbeField("heartbeat_age_seconds", .int, "The age of that heartbeat. Later writes may be missing."),
            ProbeField("worst_case_seconds", .int, "The largest age of a mirrored partition's newest record."),
            ProbeField("records_per_second", .double, "The rate of mirrored records before the last heartbeat."),
            ProbeField("records_at_risk", .int, "An estimate from that rate, not a limit. Unknown if the rate is 0."),
            ProbeField("topics", .int, "The number of mirrored topics."),
            ProbeField("groups", .int, "The number of consumer groups with checkpoints."),
            ProbeField("active_groups", .int, "The number of these groups that have members on this cluster."),
            ProbeField("pending_groups", .int, "The number of these groups whose offsets are behind a checkpoint."),
            ProbeField("checkpoint_age_seconds", .int, "The age of the newest checkpoint."),
            ProbeField("consumer_lag_seconds", .int, "The age of the oldest record that these groups would read here."),
            .latency, .problem,
        ],
        headlineFields: ["state", "heartbeat_age_seconds"],
        // The state of the mirror says nothing about the health of the broker that reports it.
        health: nil,
        samples: ProbeSamples(
            subject: .argument("source_alias"),
            followsProcess: true,
            results: [
                mirrorSample("current", age: 1, ["lag_seconds": .int(1), "lag_records": .int(0)]),
                mirrorSample("current", age: 1, ["lag_seconds": .int(1)]),
                mirrorSample("stalled", age: 300, ["problem": .string("no heartbeat arrives from the source")]),
                mirrorSample("stopped", age: 300, ["problem": .string("MirrorMaker writes no heartbeats")]),
                ["state": .string("absent"), "problem": .string("no heartbeat was ever copied")],
                ["problem": .string("authentication failed")],
            ],
            derive: { facts in
                if facts["state"] != .string("current") {
                    (facts["lag_seconds"], facts["lag_records"]) = (nil, nil)
                }
                // Simulated time starts at zero.
                if case .int(let age) = facts["heartbeat_age_seconds"] {
                    facts["last_heartbeat"] = .moment(Instant(milliseconds: -1_000 * min(max(age, 0), 1 << 32)))
                }
            }
        )
    )

    private static func mirrorSample(_ state: String, age: Int64, _ facts: [String: Fact]) -> [String: Fact] {
        let usual: [String: Fact] = [
            "state": .string(state), "heartbeat_age_seconds": .int(age), "worst_case_seconds": .int(age),
            "records_per_second": .double(10), "records_at_risk": .int(10 * (age + 1)), "topics": .int(1),
            "groups": .int(1), "active_groups": .int(0), "pending_groups": .int(0), "checkpoint_age_seconds": .int(age),
            "consumer_lag_seconds": .int(age), "last_heartbeat": .moment(Instant(milliseconds: -1_000 * age)),
        ]
        return usual.merging(facts) { _, given in given }
    }
}
