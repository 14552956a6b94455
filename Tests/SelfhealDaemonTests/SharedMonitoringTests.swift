// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ControlAPI
import HTTPService
import RunActions
import RunPlan
import RunPorts
import RunVocabulary
import SelfhealConfiguration
import ServerFixtures
import Synchronization
import TestSupport
import Testing

@testable import Peers

@Suite final class SharedMonitoringTests {
    /// The probes of a leader with a fixed opinion of every node.
    private struct Opinion: ProbeRunner {
        let isUp: Bool

        func probe(_ order: ProbeRequest, in inventory: Inventory) async -> [ProbeReport] { [] }

        func observe(_ nodes: [NodeName], in inventory: Inventory) async -> [ProbeReport] {
            nodes.map { ProbeReport(target: $0, facts: ["serving": .bool(self.isUp), "answered": .bool(self.isUp)]) }
        }
    }

    private static let nodes = (1...12).map { "k\($0)" }
    /// One open port for each node.
    private let ports: [ClosedPort]

    init() throws {
        self.ports = try Self.nodes.map { _ in try ClosedPort() }
        for port in self.ports {
            port.listenWithoutAnswering()
        }
    }

    private var settings: String {
        let nodes = zip(Self.nodes, self.ports).map { "{ name: \($0), host: 127.0.0.1, port: \($1.port) }" }
        return """
            cluster: { name: test, kafka_brokers: [\(nodes.joined(separator: ", "))] }
            monitoring: { interval: 1s, timeout: 900ms, down_after: 1, up_after: 1 }
            """
    }

    private static func sample(_ name: String, _ id: String) -> String {
        "selfheal_instance_\(name){instance_id=\"\(id)\"}"
    }

    @Test func `the ring follows the weights, and a new member takes keys only for itself`() {
        let (ring, grown) = (HashRing(weights: ["a": 100, "b": 50]), HashRing(weights: ["a": 100, "b": 50, "c": 50]))
        var shares: [String: Int] = [:]
        for key in (0..<4_000).map({ "node\($0)" }) {
            let members = grown.members(for: key)
            shares[members[0], default: 0] += 1
            #expect(members.filter { $0 != "c" } == ring.members(for: key))
        }
        for (member, share) in ["a": 2_000, "b": 1_000, "c": 1_000] {
            #expect(abs(shares[member, default: 0] - share) < share / 6, "\(shares)")
        }
        #expect(HashRing(weights: [:]).members(for: "node").isEmpty)
    }

    @Test(arguments: [true, false])
    func `the roster applies the strategy, the intervals and the threshold`(usesWeights: Bool) {
        let rules = PeerRoster.Rules(
            usesWeights: usesWeights,
            healthCheckInterval: .seconds(30),
            syncInterval: .seconds(70),
            failureThreshold: 2
        )
        let instances = [("a", 10, false), ("b", 90, false), ("c", 90, true)].map {
            Instance(id: $0, url: "http://\($0)", version: "1", weight: $1, isStandby: $2, isAlive: true)
        }
        var roster = PeerRoster()
        roster.adopt(
            InstanceView(own: "a", leader: nil, term: 1, instances: instances, peerKey: nil, storeProblem: nil),
            rules
        )
        let start = ContinuousClock.now
        func check(at seconds: Int, _ outcome: PeerRoster.Outcome) -> String {
            let due = roster.beginDueChecks(at: start + .seconds(seconds), rules)
            let change = due.isEmpty ? nil : roster.record(outcome, of: "b", endsCheck: true, rules)
            return (due.map { $0.compares ? "sync" : "health" } + [change?.rawValue ?? "-"]).joined(separator: " ")
        }
        func share() -> Int {
            (0..<1_000).count { roster.instances(for: "node\($0)")[0] == "b" }
        }
        #expect(share() == 0)
        #expect(check(at: 0, .matched) == "sync peer_sharing")
        #expect(abs(share() - (usesWeights ? 900 : 500)) < 80)
        #expect(check(at: 29, .answered) == "-")
        #expect(check(at: 30, .failed("")) == "health -")
        #expect(check(at: 60, .failed("")) == "health peer_excluded")
        #expect(share() == 0)
        #expect(check(at: 70, .mismatched) == "sync peer_mismatch")
        #expect(check(at: 100, .answered) == "health -")
        #expect(check(at: 140, .matched) == "sync peer_sharing")
    }

    @Test func `a node that a second instance reaches is not down, and a standby probes nothing`() async throws {
        let site = try Instances(self.settings)
        site.shared.withLock { $0.standbys = ["c"] }
        try await site.start("b")
        try await site.start("c")
        try await site.start("a", monitors: Opinion(isUp: false))
        let own = try #require(Self.nodes.first { HashRing(weights: ["a": 1, "b": 1]).members(for: $0)[0] == "a" })
        try await waitUntil("the leader's own node is up and disputed") {
            let page = try await RawClient.get(port: site.port("a"), "/metrics").text
            return page.contains("selfheal_probe_disagreement{node_id=\"\(own)\"} 1")
                && page.split(separator: "\n").count { $0.contains("node_health_status{") && $0.hasSuffix(" 1") } == 12
        }
        #expect(
            site.logged("probe_disagreement").contains { $0.contains("\(own): it is down for 'a', it is up for 'b'") }
        )
        #expect(try await site.metric("selfheal_follower_probes_total", of: "b") ?? 0 >= 12)
        #expect(try await site.metric("selfheal_follower_probes_total", of: "c") == 0)
        try await site.stop()
    }

    @Test func `a silent, dead or misconfigured instance never makes a node fail`() async throws {
        let site = try Instances(self.settings)
        try await site.start("b")
        try await site.start("c")
        try await site.start("a", monitors: Opinion(isUp: true)) { configuration in
            // Only batches can find the failures, and no second result can hide a wrong one.
            configuration.highAvailability.replicationFactor = 1
            configuration.highAvailability.healthCheckInterval = .minutes(10)
            configuration.highAvailability.syncInterval = .minutes(10)
            configuration.highAvailability.failureThreshold = 8
        }
        for id in ["a", "b", "c"] {
            try await waitUntil("\(id) probes") { try await site.metric(Self.sample("probes_total", id)) != nil }
        }
        let paused = try await site.replace("b") { _ in
            try? await Task.sleep(for: .seconds(600))
            return HTTPAnswer(200, "")
        }
        try await site.stop("c")
        try await site.start("c") { configuration in
            for index in configuration.inventory.nodes.indices {
                configuration.inventory.nodes[index].host = "127.0.0.9"
            }
        }
        try await waitUntil("both are left out") {
            site.logged("peer_excluded").contains { $0.contains("'b'") } && !site.logged("peer_mismatch").isEmpty
        }
        let before = try await site.metric(Self.sample("probes_total", "a")) ?? 0
        try await waitUntil("the leader probes") {
            try await site.metric(Self.sample("probes_total", "a")) ?? 0 >= before + 12
        }
        #expect(site.logged("health").filter { $0.contains("is down") || $0.contains("instance") } == [])
        #expect(try await site.metric(Self.sample("probe_failures_total", "b")) ?? 0 >= 8)
        #expect(try await site.metric("selfheal_follower_probes_total", of: "c") == 0)
        await paused.stop(grace: .zero)
        try await site.stop()
    }
}
