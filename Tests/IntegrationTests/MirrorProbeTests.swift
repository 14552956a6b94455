// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import LabBrokers
import ServerFixtures
import TestSupport
import Testing

/// The `mirror` probe against the lab's brokers and mirror, and in previews.
@Suite struct MirrorProbeTests {
    @Test(arguments: [false, true])
    func `a current mirror has a lag in seconds, and in records if the source answers`(keepsNames: Bool) async throws {
        let pair = try MirroredPair(keepsNames: keepsNames)
        let start = LabClient.now
        // The offsets of the two clusters differ, because the copy already has records.
        try pair.west.client.ensureTopic(keepsNames ? "orders" : "east.orders", partitions: 6)
        try pair.west.write(3, to: keepsNames ? "orders" : "east.orders", at: start - 900_000)
        try pair.east.write(50, at: start - 2_000)
        try pair.east.client.commit(50, of: "orders", for: "billing")
        try pair.mirror.copy(now: start)
        let arguments = ["stale_after=1h", "policy=\(keepsNames ? "identity" : "default")"]

        let alone = try await pair.probe(arguments[0], arguments[1])
        #expect(alone.text("state") == "current" && alone.text("problem") == "", "\(alone)")
        #expect(alone.number("lag_seconds") ?? .max < 200 && alone.number("lag_records") == nil, "\(alone)")
        #expect(alone.number("topics") == 2 && alone.number("groups") == 1, "\(alone)")
        #expect(alone.number("pending_groups") == 1 && alone.number("active_groups") == 0, "\(alone)")
        #expect(alone.number("consumer_lag_seconds") == 0, "\(alone)")

        let drained = try await pair.probe(arguments[0], arguments[1], "source_broker=e2", "target_alias=west")
        #expect(drained.number("lag_records") == 0, "\(drained)")
        // A topic can be behind while the heartbeats are not.
        try pair.east.write(7, at: start - 1_000)
        try pair.east.write(4, to: "payments", 1, at: start - 600_000)
        let behind = try await pair.probe(arguments[0], arguments[1], "source_broker=e2", "target_alias=west")
        #expect(behind.number("lag_records") == 11 && behind.number("lag_seconds") ?? 0 >= 600, "\(behind)")

        pair.east.kill()
        let cut = try await pair.probe(arguments[0], arguments[1], "source_broker=e2", "target_alias=west")
        #expect(cut.number("lag_records") == nil && cut.text("problem") != "", "\(cut)")
        #expect(cut.number("groups") == 1, "\(cut)")
    }

    @Test func `a dead mirror and a lost source have an unknown lag, and an estimate of the loss`() async throws {
        let pair = try MirroredPair()
        let never = try await pair.probe()
        #expect(never.text("state") == "absent" && never.number("heartbeat_age_seconds") == nil, "\(never)")

        let then = LabClient.now - 7_200_000
        try pair.east.write(1, to: "payments", at: then - 3_600_000)
        try pair.east.write(50, at: then - 1_000)
        try pair.east.client.commit(1, of: "orders", for: "billing")
        try pair.mirror.copy(now: then)
        let dead = try await pair.probe("source_broker=e1", "target_alias=west")
        #expect(dead.text("state") == "stopped" && dead.text("problem") != "", "\(dead)")
        #expect(dead.number("lag_seconds") == nil && dead.number("lag_records") == nil, "\(dead)")

        pair.east.kill()
        #expect(throws: LabClient.Failure.self) { try pair.mirror.copy() }
        let cut = try await pair.probe("stale_after=1h")
        let age = try #require(cut.number("heartbeat_age_seconds"), "\(cut)")
        #expect(cut.text("state") == "stalled" && cut.number("lag_seconds") == nil, "\(cut)")
        #expect((7_200..<7_500).contains(age) && cut.number("worst_case_seconds") ?? 0 >= 10_800, "\(cut)")
        #expect(cut.number("records_at_risk") == 10 * (age + 1), "\(cut)")
        #expect(cut.number("checkpoint_age_seconds") ?? 0 >= 7_200, "\(cut)")
        #expect(cut.number("consumer_lag_seconds") ?? 0 >= 7_201, "\(cut)")
        let orders = try await pair.probe("topics=orders")
        #expect(orders.number("topics") == 1 && orders.number("worst_case_seconds") ?? .max < 7_500, "\(orders)")
    }

    @Test func `a topic that is no longer copied is not reported as no records at risk`() async throws {
        let pair = try MirroredPair()
        try pair.east.write(50, at: LabClient.now - 600_000)
        try pair.mirror.copy()
        try pair.east.write(50, at: LabClient.now - 1_000)
        let reply = try await pair.probe("stale_after=1h")
        #expect(reply.text("state") == "current" && reply.number("records_at_risk") == nil, "\(reply)")
    }

    @Test func `wrong names, clocks and records leave the fields unknown`() async throws {
        let pair = try MirroredPair()
        try pair.mirror.copy()
        let names = try await pair.probe("topics=orders, odrers", "groups=biling")
        #expect(names.number("records_at_risk") == nil && names.number("pending_groups") == nil, "\(names)")
        #expect(["odrers", "biling"].allSatisfy { names.text("problem")?.contains($0) == true }, "\(names)")
        for wrong in ["stale_after=soon", "source_broker=e1", "source_broker=nowhere"] {
            let reply = try await pair.probe(wrong)
            let name = wrong.prefix { $0 != "=" }
            #expect(reply.text("state") == nil && reply.text("problem")?.contains(name) == true, "\(reply)")
        }

        try pair.mirror.copy(now: LabClient.now + 3_600_000)
        let future = try await pair.probe()
        #expect(future.text("state") == nil && future.text("problem")?.contains("clocks") == true, "\(future)")
        try pair.west.write(1, to: "east.heartbeats", at: LabClient.now)
        let foreign = try await pair.probe()
        #expect(foreign.text("state") == nil && foreign.text("problem")?.contains("offset 2") == true, "\(foreign)")
    }

    @Test func `tests and verify give the probe results`() async throws {
        let runbook = """
            runbook: promote
            targets: { standby: { role: kafka_broker } }
            steps:
              - id: caught_up
                wait: { targets: standby, mirror: { source_alias: east }, until: result.lag_seconds < 5 }
                timeout: 1m
              - { id: read, probe: { targets: standby, mirror: { source_alias: east } } }
              - id: move
                when: steps.read.results.exists(r, r.state == 'stalled' && has(r.last_heartbeat) && r.records_at_risk > 5000)
                run: { targets: standby, command: [move], effect: moves_data }
                timeout: 1m
            """
        let tests = """
            tests: runbook.yaml
            given: { cluster: { nodes: { w1: { roles: kafka_broker } } }, start: { at: 1m } }
            cases:
              - { case: current, answers: [{ mirror: east }], expect: { outcome: succeeded } }
              - { case: behind, answers: [{ mirror: east, lag_seconds: 30 }], expect: { outcome: failed } }
              - case: dead
                answers: [{ mirror: east, state: stopped, heartbeat_age_seconds: 1 }]
                expect: { outcome: failed }
            """
        let project = try Project(["runbook.yaml": runbook, "runbook.test.yaml": tests])
        defer { withExtendedLifetime(project) {} }
        let tested = try await Selfheal.run("test", "\(project.directory)/runbook.test.yaml")
        #expect(tested.status == 0, "\(tested)")
        let verified = try await Selfheal.run("verify", "\(project.directory)/runbook.yaml")
        let lines = verified.output.split(separator: "\n")
        #expect(lines.contains { $0.hasPrefix("✗") && $0.contains("approv") }, "\(verified)")
    }
}
