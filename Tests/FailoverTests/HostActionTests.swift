// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import ServerFixtures
import Synchronization
import TestSupport
import Testing

/// Runs the failover's building blocks that act on hosts, over a real sshd.
@Suite struct HostActionTests {
    private let project: Project

    init() throws {
        self.project = try Project([:])
    }

    /// Writes a configuration with one node for each text, which has the node's keys.
    private func configure(_ server: TestServer?, nodes: [String], _ more: String = "") throws {
        let list = nodes.enumerated().map { "{ name: node\($0 + 1), host: 127.0.0.1, \($1) }" }.joined(separator: ", ")
        let text = "cluster: { name: site, nodes: [\(list)] }\n\(try server?.configuration() ?? "")\n\(more)\n"
        _ = try Selfheal.write(text, "selfheal.yaml", in: self.project.directory)
    }

    /// A service whose commands append their verb and `name` to the file `log`.
    private func service(_ name: String) -> String {
        let commands = ["start", "stop", "restart"].map { verb in
            "\(verb): [sh, -c, 'echo \(verb) \(name) >>\(self.project.directory)/log']"
        }
        return "{ \(commands.joined(separator: ", ")) }"
    }

    @Test(.enabled("it needs a network namespace with nftables") { await canFilterInPrivateNetwork() })
    func `witnesses tell an isolated cluster from a reachable one and from their own isolation`() async throws {
        let network = try await PrivateNetwork()
        let server = try await TestServer.withOwnHome(self.project, options: [network.sshdOption])
        try self.configure(server, nodes: ["roles: [witness]", "roles: [witness]"])
        // Replies from 127.0.0.2 are dropped, as in a one-way partition. Port 9093 refuses connections.
        let chain = "add chain inet test swallow { type filter hook input priority 0; }"
        try await network.nft("add table inet test; \(chain); add rule inet test swallow ip saddr 127.0.0.2 drop")
        let rows = [
            ("127.0.0.2:9092,127.0.0.3:9093", "127.0.0.4:9092", "isolated", "succeeded"),
            ("127.0.0.3:9093,127.0.0.3:9092", "127.0.0.4:9092", "isolated", "not_needed"),
            ("127.0.0.3:9093", "127.0.0.4:9093", "isolated", "failed"),
            ("127.0.0.3:9092", "127.0.0.4:9092", "reachable", "succeeded"),
            ("127.0.0.3:9093", "127.0.0.4:9092", "reachable", "failed"),
        ]
        for (brokers, others, expected, outcome) in rows {
            let run = try await self.project.runBuiltin(
                "failover_witnesses",
                "brokers=\(brokers)",
                "other_brokers=\(others)",
                "expect=\(expected)"
            )
            #expect(run.runOutcome == outcome, "\(brokers), \(others): \(run)")
        }
        withExtendedLifetime((network, server)) {}
    }

    @Test(.enabled("it needs a network namespace with nftables") { await canFilterInPrivateNetwork() })
    func `the firewall blocks the clients of one datacenter, also after a reboot`() async throws {
        let network = try await PrivateNetwork()
        let server = try await TestServer.withOwnHome(self.project, options: [network.sshdOption])
        let rules = "\(self.project.directory)/rules"
        let settings = "settings: { fence_directory: \(rules), fence_allow: '127.0.0.9, 127.0.1.0/24' }"
        try self.configure(server, nodes: ["roles: [fence]"], settings)
        func run(_ action: String, _ outcome: String, brokers: String = "127.0.0.2:9092,[::1]:9092") async throws {
            let parameters = ("action=\(action)", "datacenter=us-east-1", "brokers=\(brokers)")
            let run = try await self.project.runBuiltin("failover_fence", parameters.0, parameters.1, parameters.2)
            #expect(run.runOutcome == outcome, "\(action): \(run)")
        }
        try await run("ready", "succeeded")
        try await run("check", "failed")
        #expect(try await network.connects(to: "127.0.0.2"))

        try await run("fence", "succeeded")
        #expect(try await !network.connects(to: "127.0.0.2"))
        #expect(try await !network.connects(to: "[::1]", from: "::1"))
        #expect(try await network.connects(to: "127.0.0.3"))
        #expect(try await network.connects(to: "127.0.0.2", from: "127.0.0.9"))
        try await run("check", "failed", brokers: "127.0.0.2:9092,127.0.0.3:9092")

        try await run("fence", "succeeded", brokers: "127.0.0.3:9092")
        #expect(try await !network.connects(to: "127.0.0.2"))
        #expect(try await !network.connects(to: "127.0.0.3"))

        try await network.nft("flush ruleset")
        try await network.nft("--file", "\(rules)/selfheal_fence_us-east-1.nft")
        try await run("check", "succeeded")

        try await run("unfence", "succeeded")
        #expect(
            try await network.connects(to: "127.0.0.2") && FileManager.default.contentsOfDirectory(atPath: rules) == []
        )
        withExtendedLifetime(server) {}
    }

    @Test(.enabled("it needs a network namespace with nftables") { await canFilterInPrivateNetwork() })
    func `a fence covers a translated address, and fails while a test client connects`() async throws {
        let network = try await PrivateNetwork()
        let server = try await TestServer.withOwnHome(self.project, options: [network.sshdOption])
        let chain = "add chain ip test out { type nat hook output priority -100; }"
        try await network.nft("add table ip test; \(chain); add rule ip test out ip daddr 127.0.0.2 dnat to 127.0.0.3")
        for (allowed, outcome) in [("127.0.0.0/8", "failed"), ("127.0.0.9", "succeeded")] {
            let settings = "settings: { fence_directory: \(self.project.directory)/rules, fence_allow: \(allowed) }"
            try self.configure(server, nodes: ["roles: [fence]", "roles: [test_client]"], settings)
            let run = try await self.project.runBuiltin(
                "failover_fence",
                "action=fence",
                "datacenter=east",
                "brokers=127.0.0.2:9092"
            )
            #expect(run.runOutcome == outcome, "\(run)")
            #expect(try await network.connects(to: "127.0.0.2") == (outcome == "failed"))
        }
        withExtendedLifetime(server) {}
    }

    @Test func `the site's programs fence a datacenter and switch its clients`() async throws {
        let server = try await TestServer.withOwnHome(self.project)
        let directory = self.project.directory
        let settings = "settings: { fence_method: program, switch_method: program }"
        try self.configure(server, nodes: ["roles: [failover_control]"], settings)
        let site = ("site_folder=\(directory)", "datacenter=east")
        let missing = try await self.project.runBuiltin("failover_fence", site.0, site.1)
        #expect(missing.runOutcome == "failed" && missing.mentions("fence is not an executable file"), "\(missing)")

        let programs = [
            "fence": #"touch "fenced-$1""#, "unfence": "true", "is-fenced": #"[ -e "fenced-$1" ]"#,
            "switch": #"echo "$*" >>log"#,
        ]
        for (name, line) in programs {
            try await writeProgram("#!/bin/sh\ncd \(directory) && \(line)\n", to: "\(directory)/\(name)")
        }
        // This 'unfence' succeeds without an effect, which the check after it must notice.
        for (action, outcome) in [("fence", "succeeded"), ("unfence", "failed")] {
            let run = try await self.project.runBuiltin("failover_fence", "action=\(action)", site.0, site.1)
            #expect(run.runOutcome == outcome, "\(run)")
        }
        let run = try await self.project.runBuiltin("failover_clients", "action=switch", "share=10", site.0, site.1)
        #expect(self.project.text("log") == "consumers east 10\n", "\(run)")
        withExtendedLifetime(server) {}
    }

    @Test func `a fence with the brokers' rules is not lifted without them`() async throws {
        let server = try await TestServer.withOwnHome(self.project)
        let directory = self.project.directory
        for (name, line) in ["fence": "echo on >state", "unfence": "echo off >state", "is-fenced": "grep -q on state"] {
            try await writeProgram("#!/bin/sh\ncd \(directory) && \(line)\n", to: "\(directory)/\(name)")
        }
        let rows = [
            ("fence", true, "succeeded", "on\n"), ("unfence", false, "failed", "on\n"),
            ("unfence", true, "succeeded", "off\n"), ("unfence", false, "succeeded", "off\n"),
        ]
        for (action, fencesBrokers, outcome, state) in rows {
            let settings = "settings: { fence_method: program, fence_brokers: \(fencesBrokers) }"
            try self.configure(server, nodes: ["roles: [failover_control], datacenter: east"], settings)
            let run = try await self.project.runBuiltin(
                "failover_fence",
                "action=\(action)",
                "datacenter=east",
                "brokers=127.0.0.2:9092",
                "site_folder=\(directory)"
            )
            #expect(run.runOutcome == outcome && self.project.text("state") == state, "\(run)")
        }
        withExtendedLifetime(server) {}
    }

    @Test func `clients are switched in stages by their properties files`() async throws {
        let server = try await TestServer.withOwnHome(self.project)
        let old = "acks=all\n bootstrap.servers = e1:9092\nclient.id=shop"
        let nodes = try ["a", "b", "c"].map { name in
            let path = try Selfheal.write(old, name, in: self.project.directory)
            chmod(path, 0o640)
            let service = "services: { kafka_client: \(self.service(name)) }"
            return "roles: [kafka_consumer], labels: { client_file: \(path) }, \(service)"
        }
        try self.configure(server, nodes: nodes, "settings: { switch_method: file, client_check: 'true' }")
        func run(_ action: String, from previous: Int, to share: Int) async throws {
            let run = try await self.project.runBuiltin(
                "failover_clients",
                "action=\(action)",
                "datacenter=west",
                "bootstrap_servers=w1:9092,w2:9092",
                "previous_share=\(previous)",
                "share=\(share)"
            )
            #expect(run.runOutcome == "succeeded", "\(run)")
        }
        let new = "acks=all\nclient.id=shop\nbootstrap.servers=w1:9092,w2:9092\n"
        try await run("ready", from: 0, to: 100)
        try await run("switch", from: 0, to: 10)
        #expect(["a", "b", "c"].map(self.project.text) == [new, old, old])
        try await run("switch", from: 10, to: 100)
        #expect(["a", "b", "c"].map(self.project.text) == [new, new, new])
        #expect(self.project.text("log") == "restart a\nrestart b\nrestart c\n")
        let mode = try FileManager.default.attributesOfItem(atPath: "\(self.project.directory)/a")[.posixPermissions]
        #expect(mode as? Int == 0o640)
        withExtendedLifetime(server) {}
    }

    @Test func `only the mirror into the named datacenter is stopped and started as a service`() async throws {
        let server = try await TestServer.withOwnHome(self.project)
        let nodes = ["east", "west"].map {
            "roles: [mirror], datacenter: \($0), services: { mirror_maker: \(self.service($0)) }"
        }
        try self.configure(server, nodes: nodes)
        for action in ["ready", "stop", "start"] {
            let run = try await self.project.runBuiltin("failover_mirror", "action=\(action)", "datacenter=west")
            #expect(run.runOutcome == "succeeded", "\(run)")
        }
        #expect(self.project.text("log") == "stop west\nstart west\n")
        withExtendedLifetime(server) {}
    }

    // The server imitates Kafka Connect: it answers 409 during a rebalance, and its tasks end after its response.
    @Test func `a connector is stopped through Connect's REST API, and its tasks are awaited`() async throws {
        let requests = Mutex<[String]>([])
        let connect = try ScriptedServer { connection, _ in
            guard let request = connection.request() else { return }
            let line = request.head[0].split(separator: " ").prefix(2).joined(separator: " ")
            let number = requests.withLock { requests in
                requests.append(line)
                return requests.count
            }
            let tasks = number < 5 ? #"[{"id": 0, "state": "RUNNING"}]"# : "[]"
            let status = #"{"connector": {"state": "\#(number == 1 ? "RUNNING" : "STOPPED")"}, "tasks": \#(tasks)}"#
            let code = line.hasPrefix("GET") ? "200 OK" : number == 2 ? "409 Conflict" : "204 No Content"
            connection.answer(code, headers: ["Connection: close"], body: line.hasPrefix("GET") ? status : "")
        }
        defer { connect.stop() }
        let labels = "{ connect_url: 'http://127.0.0.1:\(connect.port)/', connectors: 'east->west.Source' }"
        try self.configure(nil, nodes: ["roles: [mirror], datacenter: west, labels: \(labels)"])
        let run = try await self.project.runBuiltin("failover_mirror", "action=stop", "datacenter=west")
        #expect(run.runOutcome == "succeeded", "\(run)")
        let (status, stop) = ("GET /connectors/east-%3Ewest.Source/status", "PUT /connectors/east-%3Ewest.Source/stop")
        #expect(requests.withLock { $0 } == [status, stop, stop] + Array(repeating: status, count: 4))
    }
}
