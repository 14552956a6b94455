// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import ServerFixtures
import TestSupport
import Testing

/// The runbook `redis_failover` on Debian's redis-server: `redis1` is the primary of `redis2` and `redis3`.
@Suite(.enabled(if: getenv("SELFHEAL_INTEGRATION") != nil, "scripts/test runs it"))
struct RedisFailoverTests {
    private struct Site {
        let host: ServiceHost
        let ports: [ClosedPort]
        let password: String?

        init(password: String?) async throws {
            (self.host, self.password) = (try await ServiceHost(), password)
            self.ports = try (1...3).map { _ in try ClosedPort() }
        }

        func start(settings: String = "") async throws {
            for (index, port) in self.ports.enumerated() {
                let name = "redis\(index + 1)"
                let directory = "\(self.host.directory)/\(name)"
                var lines = ["bind 127.0.0.1", "port \(port.port)", "dir \(directory)", "save ''"]
                lines += ["repl-diskless-sync-delay 0"]
                lines += self.password.map { ["requirepass '\($0)'", "masterauth '\($0)'"] } ?? []
                lines += index == 0 ? [] : ["replicaof 127.0.0.1 \(self.ports[0].port)"]
                let file = try Selfheal.write(lines.joined(separator: "\n"), "redis.conf", in: directory)
                try await self.host.add(name, role: "redis", port: port.port, command: ["/usr/bin/redis-server", file])
                try await self.wait(for: index + 1, toSay: index == 0 ? "role:master" : "master_link_status:up")
            }
            let secret = self.password == nil ? "" : #", redis_password: "${REDIS_PASSWORD}""#
            try self.host.configure(
                "settings: { redis_config_file: \(self.host.directory)/redis1/redis.conf\(secret)\(settings) }"
            )
        }

        @discardableResult
        func send(_ number: Int, _ words: String...) async throws -> String {
            let address = ["-h", "127.0.0.1", "-p", "\(self.ports[number - 1].port)"]
            let login = self.password.map { ["REDISCLI_AUTH": $0] } ?? [:]
            return try await Running(address + words, program: "/usr/bin/redis-cli", environment: login).end().output
        }

        func wait(for number: Int, toSay text: String) async throws {
            try await waitUntil(text) { try await self.send(number, "INFO").contains(text) }
        }

        func failOver(from primary: String = "redis1") throws -> Running {
            let environment = ["REDIS_PASSWORD": self.password ?? "none"]
            return try self.host.start("redis_failover", "primary=\(primary)", environment: environment)
        }
    }

    @Test func `the replica with the most data is promoted, and the old primary returns as a replica`() async throws {
        let site = try await Site(password: "pl4nted $word")
        defer { site.host.stop() }
        try await site.start()
        // The first replica cannot log in again, so it misses the last write.
        try await site.send(2, "CONFIG", "SET", "masterauth", "wrong")
        try await site.send(2, "CLIENT", "KILL", "TYPE", "master")
        try await site.send(1, "SET", "last", "write")
        try await waitUntil("replication") { try await site.send(3, "GET", "last") == "write\n" }
        try await site.host.control("stop", "redis1")
        try await site.send(2, "CONFIG", "SET", "masterauth", "pl4nted $word")
        #expect(try await site.send(2, "GET", "last") == "\n")

        let run = try site.failOver()
        defer { run.signal(SIGKILL) }
        try await run.says("--digest ")
        #expect(try await site.send(3, "ROLE").hasPrefix("slave"))
        try await site.host.approve(run)
        let outcome = try await run.end()
        #expect(outcome.status == 0 && site.host.ledger == ["stop redis1"], "\(outcome)")
        #expect(!"\(outcome)".contains("pl4nted"), "\(outcome)")
        #expect(try await site.send(3, "SET", "next", "write") == "OK\n")
        #expect(try await site.send(2, "GET", "last") == "write\n")
        #expect(!site.host.text(of: "redis3/redis.conf").contains("replicaof"))

        try await site.host.control("start", "redis1")
        try await site.wait(for: 1, toSay: "master_link_status:up")
        #expect(try await site.send(1, "SET", "split", "brain").hasPrefix("READONLY"))
    }

    @Test func `a replica with the priority 0 is passed over, and the approver is told that it has more data`()
        async throws
    {
        let site = try await Site(password: "secret")
        defer { site.host.stop() }
        try await site.start()
        try await site.send(3, "CONFIG", "SET", "replica-priority", "0")
        try await site.send(2, "CONFIG", "SET", "masterauth", "wrong")
        try await site.send(2, "CLIENT", "KILL", "TYPE", "master")
        try await site.send(1, "SET", "last", "write")
        try await waitUntil("replication") { try await site.send(3, "GET", "last") == "write\n" }
        try await site.host.control("stop", "redis1")

        let run = try site.failOver()
        defer { run.signal(SIGKILL) }
        try await site.host.approve(run)
        let outcome = try await run.end()
        let text = "\(outcome)".split(whereSeparator: \.isWhitespace).joined(separator: " ")
        #expect(outcome.status == 0 && text.contains("although redis3 has more data"), "\(outcome)")
        #expect(try await site.send(2, "ROLE").hasPrefix("master"))
        #expect(try await site.send(3, "ROLE").hasPrefix("slave"))
    }

    @Test func `a primary that does not answer is replaced only after the fence program has succeeded`() async throws {
        let site = try await Site(password: nil)
        defer { site.host.stop() }
        let directory = site.host.directory
        let program = "\(directory)/fence"
        try await writeProgram("#!/bin/sh\nkill -KILL $(cat \(directory)/$1.pid)\n", to: program)
        try await site.start(settings: ", redis_fence_program: \(program)")
        // The primary still accepts connections, but tells neither the probe nor its replicas anything.
        try await site.send(1, "ACL", "SETUSER", "default", "-psync", "-sync", "-info")
        try await site.send(1, "CLIENT", "KILL", "TYPE", "replica")
        let run = try await site.failOver().end()
        #expect(run.status == 1 && "\(run)".contains("there would be two primaries"), "\(run)")

        kill(try #require(Int32(site.host.text(of: "redis1.pid").dropLast())), SIGSTOP)
        let second = try site.failOver()
        defer { second.signal(SIGKILL) }
        try await site.host.approve(second)
        let outcome = try await second.end()
        #expect(outcome.status == 0 && site.host.ledger == [], "\(outcome)")
        #expect(try await site.send(1, "PING") == "")
        let roles = try await [site.send(2, "ROLE"), site.send(3, "ROLE")]
        #expect(roles.count { $0.hasPrefix("master") } == 1, "\(roles)")
    }

    @Test func `no replica is promoted where Sentinel manages the servers`() async throws {
        let site = try await Site(password: nil)
        defer { site.host.stop() }
        try await site.start()
        let port = try ClosedPort()
        // One Sentinel never reaches a quorum of two, so the roles stay as they are.
        let lines = "bind 127.0.0.1\nport \(port.port)\nsentinel monitor main 127.0.0.1 \(site.ports[0].port) 2\n"
        let file = try Selfheal.write(lines, "sentinel.conf", in: site.host.directory)
        let sentinel = try Running([file, "--sentinel"], program: "/usr/bin/redis-server")
        defer { sentinel.signal(SIGKILL) }
        try await site.wait(for: 2, toSay: "pubsub_channels:1")
        try await site.host.control("stop", "redis1")
        let run = try await site.failOver().end()
        #expect(run.status == 1 && site.host.notices.contains("Sentinel manages these servers"), "\(run)")
        for replica in [2, 3] {
            #expect(try await site.send(replica, "ROLE").hasPrefix("slave"))
        }
    }

    @Test func `no replica is promoted if an ACL hides Sentinel`() async throws {
        let site = try await Site(password: nil)
        defer { site.host.stop() }
        try await site.start()
        try await site.send(2, "ACL", "SETUSER", "default", "-pubsub")
        try await site.host.control("stop", "redis1")
        let run = try await site.failOver().end()
        #expect(run.status == 1 && site.host.notices.contains("PUBSUB NUMSUB") && site.host.ledger == [], "\(run)")
    }

    @Test func `no replica is promoted beside a primary`() async throws {
        let site = try await Site(password: nil)
        defer { site.host.stop() }
        try await site.start()
        let running = try await site.failOver().end()
        #expect(running.status == 1 && "\(running)".contains("there would be two primaries"), "\(running)")

        try await site.host.control("stop", "redis2")
        let mistaken = try await site.failOver(from: "redis2").end()
        #expect(mistaken.status == 1 && site.host.notices.contains("redis1: primary"), "\(mistaken)")

        try await site.host.control("stop", "redis1")
        try await site.host.control("start", "redis2")
        try await site.wait(for: 2, toSay: "loading:0")
        let run = try site.failOver()
        defer { run.signal(SIGKILL) }
        try await run.says("--digest ")
        try await site.host.control("start", "redis1")
        try await site.wait(for: 1, toSay: "role:master")
        try await site.host.approve(run)
        let returned = try await run.end()
        #expect(returned.status == 1 && site.host.ledger == [], "\(returned)")
        for replica in [2, 3] {
            #expect(try await site.send(replica, "ROLE").hasPrefix("slave"))
        }
    }
}
