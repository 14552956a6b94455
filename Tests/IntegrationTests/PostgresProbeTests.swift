// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import ServerFixtures
import TestSupport
import Testing

/// The `postgres` probe against Debian's PostgreSQL, and against servers that misbehave.
@Suite struct PostgresProbeTests {
    private static let password = "password: '${PASSWORD}'"

    @Test func `a primary and its replica report their replication, through a failover`() async throws {
        let primary = try await PostgresServer(password: ProbedDatabase.password)
        defer { primary.stop() }
        try await primary.start()
        try await primary.execute("create role plain login password 'plain'")
        let replica = try await PostgresServer(password: ProbedDatabase.password, replicaOf: primary)
        defer { replica.stop() }
        let files = ["check.yaml": ProbedDatabase.runbook("postgres: { \(Self.password) }")]
        let site = try ProbedDatabase(
            "postgres",
            ports: [primary.port, replica.port],
            arguments: Self.password,
            files: files
        )

        // Without hot_standby a replica answers, but accepts no connections.
        try await replica.start(["hot_standby=off"], waits: false)
        #expect(try await site.waitUntil("db2", has: "accepting", "false")["health"] == "down")
        replica.stop()
        try await replica.start(["wal_receiver_status_interval=1"])

        let second = try await site.waitUntil("db2", has: "lag_seconds", "0")
        #expect(second["role"] == "replica" && second["in_recovery"] == "true", "\(second)")
        #expect(try await site.waitUntil("db2", has: "link_up", "true")["health"] == "up")
        let first = try await site.waitUntil("db1", has: "replica_lag_bytes", "0")
        #expect(first["role"] == "primary" && first["in_recovery"] == "false" && first["replicas"] == "1", "\(first)")
        #expect(first["version"]?.first?.isNumber == true && first["link_up"] == nil, "\(first)")

        let run = try await site.run(["run", "check.yaml"])
        #expect(run.status == 0 && "\(run)".contains("role replica"), "\(run)")
        #expect(try !site.storeHasPassword())

        try await self.checkLogins(site)
        try await self.checkLag(site, primary, replica)

        primary.stop()
        let dead = try await site.monitor("db1")
        #expect(dead["answered"] == "false" && dead["health"] == "down", "\(dead)")
        #expect(try await site.waitUntil("db2", has: "link_up", "false")["health"] == "up")
        try await replica.execute("select pg_promote()")
        let promoted = try await site.waitUntil("db2", has: "role", "primary")
        #expect(promoted["lag_bytes"] == nil && promoted["replicas"] == "0", "\(promoted)")

        try await replica.execute("alter function pg_current_wal_lsn() rename to hidden_lsn")
        let limited = try await site.monitor("db2")
        #expect(limited["health"] == "up" && limited["role"] == "primary" && limited["offset"] == nil, "\(limited)")
        #expect(limited["problem"]?.contains("pg_current_wal_lsn") == true, "\(limited)")
    }

    private func checkLogins(_ site: ProbedDatabase) async throws {
        for (argument, problem) in [("password=${WRONG}", "authentication failed"), ("user=plain", "password")] {
            let result = try await site.probe("db1", argument)
            #expect(result["answered"] == "true" && result["accepting"] == nil, "\(result)")
            #expect(result["problem"]?.contains(problem) == true, "\(result)")
        }
        let unencrypted = try await site.probe("db1", "password=${PASSWORD}", "sslmode=require")
        #expect(unencrypted["accepting"] == nil && unencrypted["problem"]?.contains("SSL") == true, "\(unencrypted)")

        // What a user may not see is unknown, not zero or false.
        let file = try Selfheal.write("plain", "password", in: site.project.directory)
        chmod(file, 0o600)
        for (node, field) in [("db1", "replicas"), ("db2", "link_up")] {
            let result = try await site.probe(node, "user=plain", "password=${file:\(file)}")
            #expect(result["role"] != nil && result[field] == nil, "\(result)")
            #expect(result["problem"]?.contains("pg_monitor") == true, "\(result)")
        }
    }

    private func checkLag(_ site: ProbedDatabase, _ primary: PostgresServer, _ replica: PostgresServer) async throws {
        try await replica.execute("select pg_wal_replay_pause()")
        try await primary.execute("create table numbers as select generate_series(1, 10000)")
        let end = ContinuousClock.now + Selfheal.timeLimit
        var behind: [String: String] = [:]
        while behind["lag_bytes"].flatMap(Int.init) ?? 0 < 100_000 {
            try #require(ContinuousClock.now < end, "\(behind)")
            behind = try await site.monitor("db2")
        }
        let ahead = try await site.monitor("db1")
        let numbers = [ahead["offset"], behind["offset"], ahead["replica_lag_bytes"]].compactMap {
            $0.flatMap(Int.init)
        }
        #expect(numbers.count == 3 && numbers[0] - numbers[1] >= 100_000 && numbers[2] >= 100_000, "\(numbers)")
        try await replica.execute("select pg_wal_replay_resume()")
        _ = try await site.waitUntil("db2", has: "lag_bytes", "0")
    }

    @Test(arguments: ["", "HTTP/1.1 400 Bad Request\r\n\r\n"])
    func `a server that hangs or speaks another protocol is unknown`(reply: String) async throws {
        let server = try ScriptedServer { connection, _ in
            connection.send(reply)
            connection.waitUntilClosed()
        }
        defer { server.stop() }
        let result = try await ProbedDatabase("postgres", ports: [server.port]).probe("db1", timeout: "1s")
        #expect(result["answered"] == nil && result["accepting"] == nil && result["problem"] != "", "\(result)")
    }
}
