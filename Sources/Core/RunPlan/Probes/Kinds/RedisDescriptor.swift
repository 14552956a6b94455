// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunVocabulary

extension ProbeDescriptor {
    package static let redis = ProbeDescriptor(
        name: "redis",
        summary: "Reads the role and the replication state of a Redis server.",
        arguments: [
            ProbeArgument("port", .port, "the name or number of the targets' port", default: "main"),
            ProbeArgument("user", .text, "the ACL user, in place of the default user"),
            ProbeArgument("password", .secret, "the password, as ${NAME}, ${file:/path} or ${vault:PATH#KEY}"),
            ProbeArgument(
                "tls",
                .choice(["always", "never"]),
                "the use of TLS, which a password for another machine must state"
            ),
        ],
        fields: [
            .answered,
            ProbeField("version", .string, "The server's version."),
            ProbeField("loading", .bool, "Whether the server is loading its data, and so refuses commands."),
            ProbeField("role", .string, "The server's role in replication.", words: ["primary", "replica"]),
            ProbeField("offset", .int, "The replication offset in bytes: written on a primary, applied on a replica."),
            ProbeField("replicas", .int, "The connected replicas that have finished their initial sync."),
            ProbeField("replica_lag_bytes", .int, "The bytes that the slowest of these replicas is behind."),
            ProbeField("link_up", .bool, "On a replica, whether it is connected to its primary."),
            ProbeField("primary_address", .string, "On a replica, the host and port of its primary."),
            ProbeField(
                "priority",
                .int,
                "On a replica, its replica-priority: lower is preferred, and 0 forbids a promotion."
            ),
            ProbeField("has_sentinel", .bool, "Whether a Sentinel watches this server."),
            .latency, .problem,
        ],
        headlineFields: ["role", "link_up"],
        // A replica without a link stays up: otherwise the failure of one primary would look like a mass failure.
        health: ProbeHealthRule("the server answers and is not loading its data") { facts in
            guard case .bool(let isLoading) = facts["loading"] else {
                return nil
            }
            if isLoading {
                facts["problem"] = .string("the server is loading its data")
            }
            return .bool(!isLoading)
        },
        samples: ProbeSamples(
            followsProcess: true,
            results: [
                redisSample("primary", ["replicas": .int(1), "replica_lag_bytes": .int(0)]),
                redisSample("primary", [:]),
                redisSample("replica", ["link_up": .bool(true)]),
                redisSample("replica", ["link_up": .bool(false)]),
                redisSample("replica", ["link_up": .bool(false), "has_sentinel": .bool(true)]),
                redisSample("primary", ["loading": .bool(true)]),
                redisSample("replica", ["loading": .bool(true), "link_up": .bool(false)]),
                ["problem": .string("authentication failed")],
            ]
        )
    )

    /// The fix for ``ProbeCall/exposesPassword(to:)``.
    package static let redisTLSHelp = "add 'tls: always' to the probe, or accept the risk with 'tls: never'"

    private static func redisSample(_ role: String, _ facts: [String: Fact]) -> [String: Fact] {
        let usual: [String: Fact] = [
            "version": .string("7.0.15"), "loading": .bool(false), "role": .string(role), "offset": .int(0),
            "replicas": .int(0), "has_sentinel": .bool(false),
        ]
        let link: [String: Fact] =
            role == "replica" ? ["primary_address": .string("primary:6379"), "priority": .int(100)] : [:]
        return usual.merging(link) { $1 }.merging(facts) { _, given in given }
    }
}

extension ProbeCall {
    /// Whether this is a Redis probe that would send its password to another machine unencrypted, without saying so.
    package func exposesPassword(to host: String) -> Bool {
        self.descriptor == .redis && self.literals["password"] != nil && self.literals["tls"] == nil
            && !host.isLoopbackHost
    }
}
