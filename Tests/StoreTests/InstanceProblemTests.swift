// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import RunVocabulary
import ServerFixtures
import TestSupport
import Testing

/// Runs daemons against a PostgreSQL of their own, and reads what PagerDuty received.
@Suite(.serialized) struct InstanceProblemTests {
    private let project: Project
    private let server: PostgresServer
    private let pagerDuty: VendorMock
    private let ports: [ClosedPort]

    init() async throws {
        (self.project, self.pagerDuty) = (try Project(["password": "first"]), try VendorMock.pagerDuty())
        self.ports = [try ClosedPort(), try ClosedPort()]
        self.server = try await PostgresServer(password: "root")
        try await self.server.start()
        try await self.server.execute("CREATE ROLE heal LOGIN PASSWORD 'first'; GRANT ALL ON SCHEMA public TO heal")
    }

    private func write(_ text: String, _ name: String) throws {
        _ = try Selfheal.write(text + "\n", name, in: self.project.directory)
    }

    private func start(_ id: String, among ids: [String]) async throws -> Running {
        let nodes = zip(ids, self.ports).map { "{ id: \($0), host: 127.0.0.1, port: \($1.port) }" }
        let text = """
            cluster: {}
            store:
              folder: store-\(id)
              postgres: "postgres://heal:${file:password}@127.0.0.1:\(self.server.port)/postgres"
            security: { audit: { key_directory: keys } }
            http: { listen: "127.0.0.1:\(self.ports[ids.firstIndex(of: id) ?? 0].port)" }
            notifications:
              channels: { pager: { kind: pagerduty, routing_key: \(VendorMock.routingKey), url: "\(self.pagerDuty.url)/v2/enqueue" } }
            watch: { manual: [work-\(id).yaml], channels: [pager] }
            high_availability:
              instance: \(id)
              lease: 4s
              cluster: { nodes: [\(nodes.joined(separator: ", "))] }
              data_distribution: { sync_interval: 1 }
            """
        try self.write(text, "\(id).yaml")
        try self.write("runbook: work\nsteps: [{ id: a, pause: 1s }]", "work-\(id).yaml")
        let daemon = try Running(["serve", "--config", "\(self.project.directory)/\(id).yaml"])
        try await daemon.writes("the leader is \(ids[0])")
        return daemon
    }

    private func run(_ words: String...) async throws -> Selfheal.Outcome {
        try await Selfheal.run(words + ["--config", "\(self.project.directory)/b.yaml"])
    }

    /// Waits until the last event of the alert that mentions `words` has this action.
    private func waitForAlert(_ words: String, _ action: String) async throws {
        try await waitUntil("'\(action)' for '\(words)'") {
            let events = self.pagerDuty.accepted
            let key = events.first { $0.text.contains(words) }?["dedup_key"]
            return key != nil && events.last { $0["dedup_key"] == key }?["event_action"]?.stringValue == action
        }
    }

    @Test func `a daemon with a bad edit and a rotated password pages, and leads again once they are fixed`()
        async throws
    {
        defer { self.pagerDuty.stop() }
        let daemon = try await self.start("b", among: ["b"])
        defer { daemon.signal(SIGKILL) }
        try self.write("runbook: work\nstepz: []", "work-b.yaml")
        try await self.waitForAlert("work-b.yaml", "trigger")
        try await self.server.execute("ALTER ROLE heal PASSWORD 'second'")
        try await self.server.execute("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = 'heal'")
        try await self.waitForAlert("cannot become the leader", "trigger")
        try self.write("second", "password")
        try await self.waitForAlert("cannot become the leader", "resolve")
        try await daemon.writes("b is the leader", times: 2)
        try await self.waitForAlert("work-b.yaml", "trigger")
        try self.write("runbook: work\nsteps: [{ id: a, pause: 2s }]", "work-b.yaml")
        try await self.waitForAlert("work-b.yaml", "resolve")
        // Since the daemon's exec, Foundation waits for its end and notices that of no other process.
        daemon.signal(SIGKILL)
        let export = try await self.run("audit", "export").output
        #expect(export.split(separator: "\n").count { $0.contains("changed_runbooks") && $0.contains("work") } == 1)
    }

    @Test func `different runbooks and a takeover are paged and shown until they are over`() async throws {
        defer { self.pagerDuty.stop() }
        let a = try await self.start("a", among: ["a", "b"])
        defer { a.signal(SIGKILL) }
        let b = try await self.start("b", among: ["a", "b"])
        defer { b.signal(SIGKILL) }
        #expect(try await !self.run("cluster", "status").output.contains("differs"))
        try self.write("runbook: work\nsteps: [{ id: a, pause: 2s }]", "work-a.yaml")
        let difference = "b differs from a in: runbooks"
        try await self.waitForAlert(difference, "trigger")
        #expect(try await self.run("cluster", "status").output.contains(difference))
        #expect(try await self.run("doctor", "--format", "json").output.contains(difference))

        a.signal(SIGKILL)
        try await self.waitForAlert("Unplanned takeover", "trigger")
        try await self.waitForAlert(difference, "resolve")
        #expect(try await self.run("doctor", "--format", "json").output.contains("instance a is down"))
        try self.write("runbook: work\nsteps: [{ id: a, pause: 1s }]", "work-a.yaml")
        let again = try Running(["serve", "--config", "\(self.project.directory)/a.yaml"])
        defer { again.signal(SIGKILL) }
        try await self.waitForAlert("Unplanned takeover", "resolve")
    }
}
