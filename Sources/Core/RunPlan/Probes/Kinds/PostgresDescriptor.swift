// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions

extension ProbeDescriptor {
    package static let postgres = ProbeDescriptor(
        name: "postgres",
        summary: "Reads the role and the replication state of a PostgreSQL server.",
        arguments: [
            ProbeArgument("port", .port, "the name or number of the targets' port", default: "main"),
            ProbeArgument("user", .text, "the database user, which should have pg_monitor", default: "postgres"),
            ProbeArgument("password", .secret, "the password, as ${NAME}, ${file:/path} or ${vault:PATH#KEY}"),
            ProbeArgument("database", .text, "the database to connect to", default: "postgres"),
            ProbeArgument(
                "sslmode",
                .choice(["disable", "prefer", "require", "verify-ca", "verify-full"]),
                "the use of TLS, as in libpq",
                default: "prefer"
            ),
        ],
        fields: [
            .answered,
            ProbeField("accepting", .bool, "Whether the server accepts connections. False while it starts or stops."),
            ProbeField("version", .string, "The server's version."),
            ProbeField("in_recovery", .bool, "Whether the server is replaying WAL, as a replica does."),
            ProbeField("role", .string, "The server's role in replication.", words: ["primary", "replica"]),
            ProbeField("offset", .int, "The WAL position in bytes: written on a primary, replayed on a replica."),
            ProbeField("replicas", .int, "The connected replicas that stream WAL or catch up."),
            ProbeField("replica_lag_bytes", .int, "The bytes of WAL that the slowest of them has not replayed."),
            ProbeField("link_up", .bool, "On a replica, whether it streams WAL from its primary."),
            ProbeField("lag_bytes", .int, "On a replica, the bytes of WAL that it has received and not replayed."),
            ProbeField("lag_seconds", .int, "On a replica, the age of the last replayed commit; 0 if it is current."),
            .latency, .problem,
        ],
        headlineFields: ["role", "link_up"],
        // A replica without a link stays up: otherwise the failure of one primary would look like a mass failure.
        health: ProbeHealthRule("the server accepts connections") { $0["accepting"] },
        samples: ProbeSamples(
            followsProcess: true,
            results: [
                postgresSample("primary", ["replicas": .int(1), "replica_lag_bytes": .int(0)]),
                postgresSample("primary", [:]),
                postgresSample("replica", ["link_up": .bool(true), "lag_bytes": .int(0), "lag_seconds": .int(0)]),
                postgresSample("replica", ["link_up": .bool(false), "lag_bytes": .int(0), "lag_seconds": .int(60)]),
                ["accepting": .bool(false), "problem": .string("the database system is starting up")],
                ["problem": .string("authentication failed")],
            ]
        )
    )

    private static func postgresSample(_ role: String, _ facts: [String: Fact]) -> [String: Fact] {
        let usual: [String: Fact] = [
            "accepting": .bool(true), "version": .string("15.18"), "role": .string(role),
            "in_recovery": .bool(role == "replica"), "offset": .int(0), "replicas": .int(0),
        ]
        return usual.merging(facts) { _, given in given }
    }
}
