// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import ServerFixtures
import TestSupport
import Testing

/// The `redis` probe against Debian's redis-server, and against servers that misbehave.
@Suite struct RedisProbeTests {
    /// A server that requires the password, and that has the ACL user `watcher`.
    private final class Server {
        let reserved: ClosedPort
        let directory = "/tmp/selfheal-redis-\(UUID().uuidString.prefix(8))"
        private var process: TestProcess?

        var port: UInt16 { self.reserved.port }

        init() throws {
            self.reserved = try ClosedPort()
        }

        func start(_ options: [String] = []) throws {
            try FileManager.default.createDirectory(atPath: self.directory, withIntermediateDirectories: true)
            let password = ProbedDatabase.password
            let common = [
                "--bind", "127.0.0.1", "--port", "\(self.port)", "--dir", self.directory, "--save", "",
                "--requirepass", password, "--masterauth", password, "--repl-diskless-sync-delay", "0",
            ]
            let user = ["--user", "watcher", "on", "nopass", "+info"]
            self.process = try TestProcess("/usr/bin/redis-server", common + user + options)
        }

        func stop() {
            self.process.take()?.stop()
        }

        func send(_ words: String...) async throws {
            let options = ["-e", "-p", "\(self.port)", "-h", "127.0.0.1", "-a", ProbedDatabase.password]
            try #require(try await runProgram("/usr/bin/redis-cli", options + words) == 0)
        }

        deinit {
            self.stop()
            try? FileManager.default.removeItem(atPath: self.directory)
        }
    }

    private static let password = "password: '${PASSWORD}'"

    @Test func `a primary and its replica report their replication, also after the primary dies`() async throws {
        let (primary, replica) = (try Server(), try Server())
        defer { for server in [primary, replica] { server.stop() } }
        try primary.start()
        try replica.start(["--replicaof", "127.0.0.1", "\(primary.port)"])
        let files = ["check.yaml": ProbedDatabase.runbook("redis: { \(Self.password) }")]
        let site = try ProbedDatabase(
            "redis",
            ports: [primary.port, replica.port],
            arguments: Self.password,
            files: files
        )
        _ = try await site.waitUntil("db2", has: "link_up", "true")
        _ = try await site.waitUntil("db1", has: "replicas", "1")
        try await primary.send("SET", "key", "value")

        let first = try await site.waitUntil("db1", has: "replica_lag_bytes", "0")
        #expect(first["role"] == "primary" && first["health"] == "up" && first["link_up"] == nil, "\(first)")
        #expect(first["version"]?.first?.isNumber == true && first["loading"] == "false", "\(first)")
        let second = try await site.probe("db2", "password=${PASSWORD}")
        #expect(second["role"] == "replica" && second["primary_address"] == "127.0.0.1:\(primary.port)", "\(second)")
        let offsets = [first, second].compactMap { $0["offset"].flatMap(Int.init) }
        #expect(offsets.count == 2 && offsets[0] > 0 && offsets[1] >= offsets[0], "\(offsets)")

        let run = try await site.run(["run", "check.yaml"])
        #expect(run.status == 0 && "\(run)".contains("role replica"), "\(run)")
        #expect(try !site.storeHasPassword())

        primary.stop()
        #expect(try await site.waitUntil("db2", has: "link_up", "false")["health"] == "up")
        let dead = try await site.monitor("db1")
        #expect(dead["answered"] == "false" && dead["health"] == "down", "\(dead)")
    }

    @Test func `a failed login leaves the health unknown, and an ACL user logs in`() async throws {
        let server = try Server()
        defer { server.stop() }
        try server.start()
        let site = try ProbedDatabase("redis", ports: [server.port], arguments: "password: '${WRONG}'")
        let wrong = try await site.waitUntil("db1", has: "answered", "true")
        #expect(wrong["health"] == nil && wrong["problem"]?.contains("WRONGPASS") == true, "\(wrong)")
        #expect(try await site.probe("db1")["problem"]?.contains("'password'") == true)
        #expect(try await site.probe("db1", "password=${UNSET}")["problem"]?.contains("'UNSET'") == true)
        #expect(try await site.probe("db1", "user=watcher")["role"] == "primary")
        let file = try Selfheal.write(ProbedDatabase.password + "\n", "password", in: site.project.directory)
        chmod(file, 0o600)
        #expect(try await site.probe("db1", "user=default", "password=${file:\(file)}")["role"] == "primary")
    }

    @Test func `a server that is loading its data is down`() async throws {
        let server = try Server()
        defer { server.stop() }
        try server.start(["--enable-debug-command", "local"])
        let site = try ProbedDatabase("redis", ports: [server.port], arguments: Self.password)
        _ = try await site.waitUntil("db1", has: "health", "up")
        try await server.send("DEBUG", "POPULATE", "100000")
        try await server.send("SAVE")
        server.stop()
        try server.start(["--key-load-delay", "3000", "--loading-process-events-interval-bytes", "1024"])
        #expect(try await site.waitUntil("db1", has: "loading", "true")["health"] == "down")
    }

    /// What the server sends before it hangs, whether that counts as an answer, and a part of the problem.
    @Test(arguments: [
        ("", false, "time"), ("+OK\r\n$9999\r\nredis_version:7\r\nloading:0", false, "time"),
        ("+OK\r\n$9223372036854775807\r\n", false, "time"), ("+OK\r\n$-5\r\n", true, "not Redis"),
        ("HTTP/1.1 400 Bad Request\r\n", true, "not Redis"), ("+OK\r\n$2\r\nhi\r\n", true, "not Redis"),
        ("-ERR unknown command 'AUTH', with args beginning with: 'pl4nted'\r\n", true, "unknown command"),
    ])
    func `a broken reply leaves the fields unknown`(reply: String, isAnswer: Bool, problem: String) async throws {
        let server = try ScriptedServer { connection, _ in
            while let line = connection.line(), !line.contains("QUIT") {}
            connection.send(reply)
            if !isAnswer { connection.waitUntilClosed() }
        }
        defer { server.stop() }
        let site = try ProbedDatabase("redis", ports: [server.port])
        let result = try await site.probe("db1", "password=${PASSWORD}", timeout: isAnswer ? "2m" : "1s")
        #expect(result["answered"] == (isAnswer ? "true" : nil) && result["loading"] == nil, "\(result)")
        #expect(result["problem"]?.contains(problem) == true, "\(result)")
    }

    @Test func `an endless reply is cut off`() async throws {
        let server = try ScriptedServer { connection, _ in
            connection.send("$99999999\r\n" + String(repeating: "x", count: 300_000))
            connection.waitUntilClosed()
        }
        defer { server.stop() }
        let result = try await ProbedDatabase("redis", ports: [server.port]).probe("db1")
        #expect(result["answered"] == nil && result["problem"]?.contains("limit") == true, "\(result)")
    }
}
