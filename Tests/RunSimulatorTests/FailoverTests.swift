// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunSimulator
import RunVocabulary
import Testing

/// Tests the failover runbook's decision matrix: which approvers are asked, and that nothing happens before approval.
@Suite struct FailoverTests {
    /// The commands that the secondary needs to take over, excluding its consumers.
    private static let takeover = [
        "control1: /opt/failover/hold-automation",
        "control1: /opt/failover/lock take rehearsal",
        "control1: /opt/failover/fence us-east-1",
        "mirror1: stop mirror_maker",
        "control1: /opt/failover/promote us-west-2",
        "control1: /opt/failover/offsets apply us-west-2",
    ]
    private static let conclusion = [
        "control1: /opt/failover/switch producers us-west-2 100",
        "control1: /opt/failover/record us-west-2 rehearsal",
        "control1: /opt/failover/lock release rehearsal",
    ]

    private static func switching(_ shares: [Int]) -> [String] {
        shares.map { "control1: /opt/failover/switch consumers us-west-2 \($0)" }
    }

    private static func simulateRun(_ scenario: String) throws -> SimulationResult {
        try SimulationFixture.run(
            SimulationFixture.plan("superseded/site_failover"),
            in: SimulationFixture.scenario(scenario)
        )
    }

    @Test func `an outage of under five minutes is only watched`() throws {
        let result = try Self.simulateRun("failover_short_partition")
        #expect(result.outcome == .notNeeded)
        #expect(result.path.dropLast(2).suffix(3) == ["watch", "tell_return", "it_came_back"])
        #expect(!result.timeline.contains { $0.kind == .act || $0.kind == .gate })
        #expect(try result.entry(.notice, "us-east-1 is reachable again. No action taken").step == "tell_return")
    }

    @Test func `after five minutes the on-call engineer approves, and the secondary takes over`() throws {
        let result = try Self.simulateRun("failover_isolated")
        #expect(result.isSuccessful && result.outcome == .succeeded)
        #expect(result.commands == Self.takeover + Self.switching([100]) + Self.conclusion)
        try Self.expectNothingBeforeApproval(in: result, at: "ask_on_call", by: "ada")
    }

    @Test func `only the CTO is asked if records would be lost`() throws {
        let result = try Self.simulateRun("failover_data_loss")
        #expect(result.isSuccessful && result.outcome == .succeeded)
        #expect(result.commands == Self.takeover + Self.switching([100]) + Self.conclusion)
        #expect(try result.entry(.gate, "waiting for").text.contains("about 18000 records of 3 topics"))
        try Self.expectNothingBeforeApproval(in: result, at: "ask_cto", by: "grace")
    }

    @Test func `the VP is asked if consumers lag far behind, and they are moved in stages`() throws {
        let result = try Self.simulateRun("failover_consumer_lag")
        #expect(result.isSuccessful && result.outcome == .succeeded)
        #expect(result.commands == Self.takeover + Self.switching([10, 50, 100]) + Self.conclusion)
        try Self.expectNothingBeforeApproval(in: result, at: "ask_eng_vp", by: "edsger")
    }

    @Test func `without an approval other automation is paused and resumed, and nothing else runs`() throws {
        let result = try Self.simulateRun("failover_refused")
        #expect(result.outcome == .escalated)
        #expect(
            result.commands == [
                "control1: /opt/failover/hold-automation", "control1: /opt/failover/resume-automation",
            ]
        )
        #expect(result.path.contains("stop_declined"))
        #expect(try result.entry(.notice, "0 of 1 approvals when the time was up").step == "declined")
    }

    // No variation of the scenario promotes the secondary while the primary may accept writes. Each case adds one
    // blocking answer to a successful failover.
    @Test(arguments: [
        ("{ ssh: can-reach, on: witness2, silent: true, from: 1m }", "cannot_tell"),
        ("{ ssh: can-reach, on: witness2, exit_status: 2, from: 6m }", "cannot_tell"),
        ("{ ssh: can-reach, on: witness2, exit_status: 0, from: 6m }", "it_came_back"),
        ("{ kafka: { offline: 1 }, on: kafka4 }", "unfit"),
        ("{ kafka: {}, on: kafka4, silent: true }", "unfit"),
        ("{ ssh: [lock, held], exit_status: 1 }", "hand_over"),
        ("{ ssh: is-fenced, exit_status: 1 }", "not_fenced"),
        ("{ ssh: is-fenced, silent: true }", "not_fenced"),
        ("{ ssh: mirroring-stopped, exit_status: 1 }", "hand_over"),
    ])
    func `any uncertainty keeps the secondary from being promoted`(answer: String, step: String) throws {
        let text = try SimulationFixture.text("examples/scenarios/failover_isolated.yaml")
            .replacing("\npeople:", with: "  - \(answer)\n\npeople:")
        let result = try SimulationFixture.run(
            SimulationFixture.plan("superseded/site_failover"),
            in: SimulationFixture.scenario(text: text)
        )
        #expect(result.path.contains(StepKey(step)), "\(result.text)")
        #expect(!result.commands.contains { $0.contains("/promote ") || $0.contains("/offsets ") })
    }

    // The result does not depend on the durations of probes and commands.
    @Test(arguments: 2...20)
    func `a failover has the same result with every seed`(seed: UInt64) throws {
        let result = try SimulationFixture.run(
            SimulationFixture.plan("superseded/site_failover"),
            in: SimulationFixture.scenario("failover_isolated"),
            seed: seed
        )
        #expect(result.commands == Self.takeover + Self.switching([100]) + Self.conclusion)
    }

    private static func expectNothingBeforeApproval(
        in result: SimulationResult,
        at gate: StepKey,
        by person: String
    ) throws {
        let isolated = try result.entry(.fault, "disconnected").at
        let asked = try result.entry(.gate, "waiting for 1 approval")
        let granted = try result.entry(.gate, "granted by \(person)")
        #expect(asked.step == gate && granted.step == gate)
        #expect(asked.at.elapsed(since: isolated) > .minutes(5))
        // No other approver was asked, and no other vote counted.
        #expect(result.timeline.filter { $0.kind == .gate && $0.text.contains("approves") }.count == 1)
        #expect(result.timeline.allSatisfy { $0.kind != .gate || $0.step == gate })
        let first = try #require(result.timeline.first { $0.kind == .act && $0.step != "hold_automation" })
        #expect(first.at >= granted.at)
    }
}
