// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunSimulator
import RunVocabulary
import Testing

/// Tests that the failback runbook moves no client before all data is copied, and that only one side accepts writes at
/// a time.
@Suite struct FailbackTests {
    private static let moving = [
        "control1: /opt/failover/fence us-west-2",
        "mirror2: stop mirror_back",
        "control1: /opt/failover/promote us-east-1",
        "control1: /opt/failover/offsets apply us-east-1",
        "control1: /opt/failover/unfence us-east-1",
        "control1: /opt/failover/switch consumers us-east-1 10",
        "control1: /opt/failover/switch consumers us-east-1 100",
        "control1: /opt/failover/switch producers us-east-1 100",
        "mirror1: start mirror_maker",
        "control1: /opt/failover/record us-east-1 rehearsal",
        "control1: /opt/failover/resume-automation",
        "control1: /opt/failover/lock release rehearsal",
    ]
    private static let preparing = [
        "control1: /opt/failover/lock take rehearsal",
        "control1: /opt/failover/hold-automation",
        "control1: /opt/failover/reconcile us-east-1",
        "mirror2: start mirror_back",
    ]

    private static func simulateRun(
        _ scenario: String = "failback",
        adding answer: String? = nil,
        seed: UInt64 = 1
    ) throws -> SimulationResult {
        var text = try SimulationFixture.text("examples/scenarios/\(scenario).yaml")
        if let answer {
            text = text.replacing("\n\npeople:", with: "\n  - \(answer)\n\npeople:")
        }
        return try SimulationFixture.run(
            SimulationFixture.plan("superseded/site_failback"),
            in: SimulationFixture.scenario(text: text),
            seed: seed
        )
    }

    @Test(arguments: 1...10)
    func `a failback copies everything, moves the clients, and mirrors forward again`(seed: UInt64) throws {
        let result = try Self.simulateRun(seed: seed)
        #expect(result.isSuccessful && result.outcome == .succeeded, "\(result.text)")
        #expect(result.commands == Self.preparing + Self.moving)
        // Each gate was granted before the actions that it guards.
        let gates = result.timeline.filter { $0.kind == .gate && $0.text.hasPrefix("granted") }.map(\.step)
        #expect(gates == ["may_they_go", "may_we_begin", "may_producers_stop"])
    }

    @Test func `producers stay where they were if the last records do not arrive`() throws {
        let result = try Self.simulateRun("failback_does_not_drain")
        #expect(result.outcome == .escalated)
        #expect(result.commands.last == "control1: /opt/failover/unfence us-west-2")
        #expect(!result.commands.contains { $0.contains("/promote ") || $0.contains("unfence us-east-1") })
        #expect(try result.entry(.notice, "us-west-2 accepts writes again").step == "went_back")
    }

    @Test func `a primary that takes writes is not copied over`() throws {
        let result = try Self.simulateRun("failback_unfenced")
        #expect(result.outcome == .escalated && result.commands == [])
        #expect(result.path.suffix(2) == ["both_may_write", "stop_unfenced"])
    }

    // No variation of the scenario lets the primary accept writes while the secondary may, or before all data is
    // copied. Each case adds one blocking answer to a successful failback.
    @Test(arguments: [
        ("{ ssh: can-reach, on: witness2, exit_status: 1 }", "not_ready"),
        ("{ ssh: can-reach, on: witness2, silent: true }", "not_ready"),
        ("{ ssh: has-no-clients, exit_status: 1 }", "not_ready"),
        ("{ ssh: [is-fenced, us-east-1], exit_status: 2 }", "both_may_write"),
        ("{ ssh: [is-fenced, us-east-1], silent: true }", "not_ready"),
        ("{ ssh: [is-fenced, us-east-1], from: 30m, exit_status: 1 }", "both_may_write"),
        ("{ ssh: only-here, exit_status: 7 }", "not_ready"),
        ("{ ssh: only-here, from: 1h25m, exit_status: 1 }", "hand_over"),
        ("{ ssh: [lock, held], exit_status: 1 }", "hand_over"),
        ("{ kafka: { under_replicated: 3 }, on: kafka4 }", "not_ready"),
        ("{ kafka: { under_replicated: 3 }, on: kafka1, from: 4h }", "hand_over"),
        ("{ ssh: [caught-up, us-east-1], from: 5h, exit_status: 1 }", "hand_over"),
        ("{ ssh: [is-fenced, us-west-2], from: 5h20m, exit_status: 1 }", "go_back"),
        ("{ ssh: [is-fenced, us-west-2], from: 5h20m, silent: true }", "go_back"),
        ("{ ssh: mirroring-stopped, exit_status: 1 }", "go_back"),
    ])
    func `any uncertainty keeps the primary from taking writes`(answer: String, step: String) throws {
        let result = try Self.simulateRun(adding: answer)
        #expect(result.path.contains(StepKey(step)), "\(result.text)")
        #expect(!result.commands.contains { $0.contains("/promote ") || $0.contains("unfence us-east-1") })
    }

    @Test func `nothing starts without the required approvals`() throws {
        let text = try SimulationFixture.text("examples/scenarios/failback.yaml")
        for person in ["ada: { roles: [sre, on_call]", "edsger: { roles: [eng_vp]", "grace: { roles: [cto]"] {
            let silent = text.replacing("\(person), answer: grant", with: "\(person), answer: never")
            #expect(silent != text)
            let result = try SimulationFixture.run(
                SimulationFixture.plan("superseded/site_failback"),
                in: SimulationFixture.scenario(text: silent)
            )
            #expect(result.outcome == .escalated && result.commands == [])
        }
    }
}
