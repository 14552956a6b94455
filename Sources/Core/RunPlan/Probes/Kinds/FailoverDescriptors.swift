// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions

extension ProbeDescriptor {
    private static let pairArguments = [
        ProbeArgument("source", .text, "the cluster that clients leave", isRequired: true),
        ProbeArgument("target", .text, "the cluster that takes over", isRequired: true),
    ]

    /// The settings that the probes and the `selfheal failover` commands read from a runbook or the configuration.
    package static let failoverSettings = [
        "coordination_service", "coordination_url", "coordination_prefix", "primary_alias", "secondary_alias",
        "mirror_policy", "mirror_stale_after", "tolerated_loss", "peak_write_rate", "fence_within", "ignored_topics",
        "ignored_groups", "ignored_users", "pattern_groups",
    ]

    package static let failover = ProbeDescriptor(
        name: "failover",
        summary:
            "Assesses a move of clients between two mirrored Kafka clusters: its obstacles, its risks and its loss.",
        arguments: pairArguments + [
            ProbeArgument(
                "purpose",
                .choice(["failover", "failback", "addresses", "writes"]),
                "the kind of move; addresses reads only source_addresses and target_servers, and writes only written_topics, writes and writes_unknown",
                default: "failover"
            ),
            ProbeArgument("approved_loss", .text, "the allowance of an earlier result, for covered"),
            ProbeArgument("approved_skips", .text, "the skip_allowance of an earlier result, for skips_covered"),
        ],
        fields: [
            .answered,
            ProbeField(
                "source_serving",
                .bool,
                "Whether most partitions of the source take writes. A refused login counts as true."
            ),
            ProbeField(
                "source_port_open",
                .bool,
                "Whether Selfheal can connect to a broker of the source, which may hang."
            ),
            ProbeField(
                "first_move",
                .bool,
                "Whether the clients have never been moved, so that the target is not fenced."
            ),
            ProbeField(
                "mirrored",
                .bool,
                "Whether the mirror into the target runs all the time, and not only in a failback."
            ),
            ProbeField("source_addresses", .list(.string), "The source's listeners for clients, as HOST:PORT."),
            ProbeField("target_addresses", .list(.string), "The target's; in a failover, only the configured ones."),
            ProbeField("target_servers", .string, "The bootstrap servers that the target's clients are given."),
            ProbeField(
                "written_topics",
                .list(.string),
                "The topics of the source to which clients wrote within 10 seconds. A move does not measure them."
            ),
            ProbeField("writes", .string, "The result of that measurement, in words; empty if there was none."),
            ProbeField("writes_unknown", .bool, "Whether that measurement failed although the source answers."),
            ProbeField("source_passive", .bool, "Whether the lock is free, and another cluster is recorded as active."),
            ProbeField(
                "mirror_silent",
                .bool,
                "Whether the target shows no write of the mirror in mirror_stale_after."
            ),
            ProbeField("handed_over", .bool, "Whether the run that this one retries has handed over to the target."),
            ProbeField(
                "obstacles",
                .list(.string),
                "The reasons that the move cannot work, or could leave two writers."
            ),
            ProbeField("risks", .list(.string), "The problems that an approver may accept."),
            ProbeField("site_risks", .list(.string), "The risks that do not depend on a running mirror."),
            ProbeField(
                "notes",
                .list(.string),
                "Remarks for the approver, such as the records never copied."
            ),
            ProbeField("situation", .string, "The state of the source, as the words that follow its name."),
            ProbeField("findings", .string, "The loss, skips, risks and notes of this move, as lines of a question."),
            ProbeField("client_risks", .string, "The risks of fencing and moving the clients, as lines of a question."),
            ProbeField(
                "skips",
                .list(.string),
                "The groups that would skip records, and the incomplete topics, in words."
            ),
            ProbeField("skip_allowance", .string, "The skips that an approval accepts, for approved_skips."),
            ProbeField(
                "skips_covered",
                .bool,
                "Whether the skips are within approved_skips; without it, whether there are none."
            ),
            ProbeField("loss", .string, "The known, the estimated and the unknown loss, in words."),
            ProbeField("missing_records", .int, "The records known to be missing. Unknown without a measurement."),
            ProbeField("estimated_records", .int, "An estimate of the records written since the measurement."),
            ProbeField(
                "tolerated",
                .bool,
                "Whether the measurement is recent, and the whole loss is within tolerated_loss."
            ),
            ProbeField(
                "allowance",
                .int,
                "The loss that an approval of this result covers; -1 for any.",
                range: -1...Int64.max
            ),
            ProbeField("covered", .bool, "Whether the loss is within approved_loss, and any approved_skips."),
            ProbeField("measured", .bool, "Whether every topic and group of the source was measured just now."),
            ProbeField("caught_up", .bool, "Whether at most 10 seconds of writes are left to copy."),
            ProbeField("groups_without_checkpoint", .list(.string), "The groups whose offsets cannot be translated."),
            ProbeField(
                "consumer_lag_seconds",
                .int,
                "The age of the oldest record that a group with members would read on the target."
            ),
            .latency, .problem,
        ],
        headlineFields: ["source_serving", "missing_records"],
        health: nil,
        samples: ProbeSamples(subject: .argument("source"), results: failoverSamples) { facts in
            if facts["findings"] == .string(""), case .strings(let risks)? = facts["risks"], let loss = facts["loss"] {
                facts["findings"] = .string(([loss.text] + risks.map { "Risk: \($0)" }).joined(separator: "\n"))
            }
        }
    )

    /// A healthy pair, and each result that leads elsewhere, with the source serving and lost.
    private static var failoverSamples: [[String: Fact]] {
        let healthy: [String: Fact] = [
            "source_serving": .bool(true), "obstacles": .strings([]), "risks": .strings([]), "site_risks": .strings([]),
            "notes": .strings([]), "loss": .string("0 records are known to be missing."), "missing_records": .int(0),
            "estimated_records": .int(0), "tolerated": .bool(true), "allowance": .int(0), "covered": .bool(true),
            "measured": .bool(true), "caught_up": .bool(true), "groups_without_checkpoint": .strings([]),
            "consumer_lag_seconds": .int(0), "handed_over": .bool(false), "source_port_open": .bool(false),
            "first_move": .bool(false), "mirrored": .bool(false), "source_addresses": .strings(["source:9092"]),
            "target_addresses": .strings(["target:9092"]), "target_servers": .string("target:9092"),
            "source_passive": .bool(false), "mirror_silent": .bool(false), "findings": .string(""),
            "skips": .strings([]), "situation": .string("is serving"), "skip_allowance": .string(""),
            "written_topics": .strings([]), "writes": .string(""), "writes_unknown": .bool(false),
            "skips_covered": .bool(true), "client_risks": .string("Risk: Consumers may read some records twice."),
        ]
        let risk = Fact.strings(["A group has no checkpoint."])
        let variants: [[String: Fact]] = [
            [:], ["tolerated": .bool(false)], ["covered": .bool(false)],
            ["tolerated": .bool(false), "covered": .bool(false), "caught_up": .bool(false)],
            ["risks": risk, "groups_without_checkpoint": .strings(["billing"])],
            ["obstacles": .strings(["The coordinator cannot be read."])], ["handed_over": .bool(true)],
        ]
        let lost: [String: Fact] = [
            "source_serving": .bool(false), "measured": .bool(false), "caught_up": .bool(false),
            "situation": .string("takes no writes from Selfheal"),
        ]
        return [[:], lost].flatMap { source in
            variants.map { healthy.merging($0) { $1 }.merging(source) { $1 } }
        } + [
            healthy.merging(lost) { $1 }.merging(["source_port_open": .bool(true)]) { $1 },
            healthy.merging(["first_move": .bool(true), "mirrored": .bool(true)]) { $1 },
            healthy.merging(lost) { $1 }.merging(["mirror_silent": .bool(true)]) { $1 },
            healthy.merging(["source_passive": .bool(true), "writes_unknown": .bool(true)]) { $1 },
            healthy.merging(["skips_covered": .bool(false)]) { $1 },
        ]
    }

    package static let takeover = ProbeDescriptor(
        name: "takeover",
        summary: "Checks whether the applications work on a Kafka cluster that has taken over.",
        arguments: pairArguments,
        fields: [
            .answered,
            ProbeField(
                "resumed",
                .bool,
                "Whether the topics accept writes, the clients that were working have resumed, and none writes to the source."
            ),
            ProbeField("mirror_running", .bool, "Whether the mirror into the target has run since it was stopped."),
            ProbeField("applications", .string, "The topics and groups that have and have not resumed, in words."),
            .latency, .problem,
        ],
        headlineFields: ["resumed"],
        health: nil,
        samples: ProbeSamples(
            subject: .argument("target"),
            results: [(true, false), (false, false), (true, true)].map { resumed, runs in
                [
                    "resumed": .bool(resumed), "mirror_running": .bool(runs),
                    "applications": .string("Groups that have \(resumed ? "" : "not ")resumed: billing."),
                ]
            }
        )
    )

    /// Whether it reads whole clusters, which takes longer than the usual probe of a wait may.
    package var readsClusters: Bool { self == .failover || self == .takeover }
}

extension Plan {
    /// Whether it assesses a move with the `failover` probe, for which the daemon measures the primary.
    package var assessesFailover: Bool {
        self.states.contains {
            guard case .probe(let action) = $0.state.action, case .generic(let call) = action.probe else {
                return false
            }
            return call.descriptor == .failover && !["addresses", "writes"].contains(call.literals["purpose"])
        }
    }
}

extension ProbeCall<String> {
    /// Whether it finds out if clients still write to a fenced cluster.
    package var measuresWrites: Bool { self.descriptor == .failover && self["purpose"] == "writes" }

    /// Whether it reads only the addresses of a cluster, which no step of a run changes.
    package var readsAddresses: Bool { self.descriptor == .failover && self["purpose"] == "addresses" }
}

extension ProbeDescriptor {
    /// Returns the result of the probe `failover` with `purpose: writes`; by default, that of a site which measures none.
    package static func writes(
        to topics: [String] = [],
        _ remark: String = "",
        isUnknown: Bool = false
    ) -> [String: Fact] {
        [
            "answered": .bool(true), "problem": .string(""), "written_topics": .strings(topics),
            "writes": .string(remark), "writes_unknown": .bool(isUnknown),
        ]
    }
}
