// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Monitoring
import RunActions
import RunPlan
import RunTestSupport
import RunVocabulary
import Testing

/// Tests nodes with several monitors, each with its own interval.
@Suite struct MonitorTests {
    private static let up: [String: Fact] = ["serving": .bool(true), "answered": .bool(true)]
    private static let down: [String: Fact] = ["serving": .bool(false), "problem": .string("status 503")]
    private static let silent: [String: Fact] = ["problem": .string("timed out")]

    private static func machine(
        optional: Bool = false,
        condition: String = "nodes.exists(n, n.health == 'down')"
    ) throws -> MonitorMachine {
        var node = Node(name: "n1", host: "n1", roles: ["node"])
        node.monitor = .tcp(port: "app")
        node.monitors = [
            NodeMonitor(name: "socket", probe: .tcp(port: "app")),
            NodeMonitor(
                name: "page",
                probe: .http(HTTPProbeSpec(url: nil, port: "app", path: nil)),
                every: .seconds(30),
                timeout: .seconds(1),
                isOptional: optional
            ),
        ]
        let inventory = Inventory(clusterName: "c", clusterID: "", nodes: [node], services: [])
        let settings = MonitorFixture.settings()
        let plan = try PlanFixture.plan(
            """
            runbook: heal
            targets: { nodes: { role: node } }
            triggers: [{ condition: "\(condition)" }]
            autonomy: automatic
            mass_failure: true
            steps: [{ id: done, finish: { outcome: succeeded } }]
            """
        )
        var machine = MonitorMachine(
            settings: settings,
            inventory: inventory,
            runbooks: [WatchedRunbook(plan: plan, parameters: [:], inventory: inventory, settings: settings)]
        )
        _ = machine.handle(.began(at: Instant(milliseconds: 0)))
        return machine
    }

    private static func healthCheck(
        _ machine: inout MonitorMachine,
        _ monitor: String,
        _ facts: [String: Fact],
        at second: Int64
    ) -> [MonitorEffect] {
        machine.handle(
            .healthChecked(
                [ProbeReport(target: "n1", facts: facts)],
                by: monitor,
                at: Instant(milliseconds: second * 1_000)
            )
        )
    }

    @Test func `each monitor has its own interval and at most one probe in flight`() throws {
        var machine = try Self.machine()
        // The first round of probes was issued at startup.
        _ = Self.healthCheck(&machine, "page", Self.up, at: 0)
        var healthChecks: [(String, Int64)] = []
        for second in Int64(0)...60 {
            for effect in machine.handle(.clockReached(at: Instant(milliseconds: second * 1_000))) {
                if case .healthCheck(_, let monitor) = effect {
                    healthChecks.append((monitor, second))
                    // The socket does not answer for half a minute.
                    if monitor == "page" || second > 30 {
                        _ = Self.healthCheck(&machine, monitor, Self.up, at: second)
                    }
                }
            }
            if second == 30 {
                _ = Self.healthCheck(&machine, "socket", Self.silent, at: second)
            }
        }
        #expect(healthChecks.filter { $0.0 == "page" }.map(\.1) == [30, 60])
        #expect(healthChecks.filter { $0.0 == "socket" }.map(\.1) == [40, 50, 60])
    }

    @Test func `one monitor marks the node down after reaching its own threshold`() throws {
        var machine = try Self.machine()
        _ = Self.healthCheck(&machine, "socket", Self.up, at: 1)
        #expect(machine.health(of: "n1") == nil && !machine.hasProbedAllNodes)
        _ = Self.healthCheck(&machine, "page", Self.up, at: 2)
        #expect(machine.health(of: "n1") == .up && machine.hasProbedAllNodes)
        _ = Self.healthCheck(&machine, "page", Self.down, at: 30)
        // Results from other monitors in between count neither for nor against this one.
        _ = Self.healthCheck(&machine, "socket", Self.up, at: 31)
        #expect(machine.health(of: "n1") == .up)
        let effects = Self.healthCheck(&machine, "page", Self.down, at: 60)
        #expect(machine.health(of: "n1") == .down)
        #expect(effects.contains(.note(.health("n1", .down, problem: "page: status 503"))))
        #expect(effects.contains { if case .start = $0 { true } else { false } })
    }

    @Test(arguments: [(false, HealthModel.Health.unknown), (true, .up)])
    func `an unknown monitor does not mean down, and is ignored if it is optional`(
        isOptional: Bool,
        health: HealthModel.Health
    ) throws {
        var machine = try Self.machine(optional: isOptional)
        _ = Self.healthCheck(&machine, "page", Self.silent, at: 1)
        _ = Self.healthCheck(&machine, "socket", Self.up, at: 2)
        #expect(machine.health(of: "n1") == health)
    }

    @Test func `a result is valid until the next one is overdue`() throws {
        var machine = try Self.machine(condition: "nodes.exists(n, !n.serving)")
        _ = Self.healthCheck(&machine, "page", Self.up, at: 0)
        for second in stride(from: Int64(0), through: 90, by: 10) {
            _ = Self.healthCheck(&machine, "socket", Self.up, at: second)
        }
        #expect(machine.decision(on: "heal")?.kind == .quiet)
        // Three intervals and the timeout have passed.
        _ = Self.healthCheck(&machine, "socket", Self.up, at: 92)
        let decision = try #require(machine.decision(on: "heal"))
        #expect(decision.kind == .unknown)
        #expect(decision.reason.contains("page: the last probe result is "), "\(decision.reason)")
    }

    @Test func `a removed monitor no longer counts`() throws {
        var machine = try Self.machine()
        _ = Self.healthCheck(&machine, "socket", Self.up, at: 1)
        _ = Self.healthCheck(&machine, "page", Self.down, at: 1)
        #expect(machine.health(of: "n1") == .down)
        var node = Node(name: "n1", host: "n1", roles: ["node"])
        node.monitor = .tcp(port: "app")
        node.monitors = [NodeMonitor(name: "socket", probe: .tcp(port: "app"))]
        let inventory = Inventory(clusterName: "c", clusterID: "", nodes: [node], services: [])
        _ = machine.reconfigure(
            settings: MonitorFixture.settings(),
            inventory: inventory,
            runbooks: [],
            at: Instant(milliseconds: 5_000)
        )
        _ = Self.healthCheck(&machine, "socket", Self.up, at: 11)
        #expect(machine.health(of: "n1") == .up)
    }
}
