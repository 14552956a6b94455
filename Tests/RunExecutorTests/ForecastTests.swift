// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunCore
import RunExecutor
import RunPlan
import RunPorts
import RunTestSupport
import RunVocabulary
import Synchronization
import Testing

/// Tests the forecast with which the driver opens a gate.
@Suite struct ForecastTests {
    private struct SlowProbes: ProbeRunner {
        let clock = ManualClock()

        func probe(_ order: ProbeRequest, in inventory: Inventory) async -> [ProbeReport] {
            await self.observe(order.targets, in: inventory)
        }

        func observe(_ nodes: [NodeName], in inventory: Inventory) async -> [ProbeReport] {
            await self.clock.sleep(for: .minutes(1))
            return []
        }
    }

    private final class CountedProbes: ProbeRunner {
        let count = Atomic(0)

        func probe(_ order: ProbeRequest, in inventory: Inventory) async -> [ProbeReport] {
            self.count.add(1, ordering: .relaxed)
            return await self.observe(order.targets, in: inventory)
        }

        func observe(_ nodes: [NodeName], in inventory: Inventory) async -> [ProbeReport] {
            nodes.map { ProbeReport(target: $0, facts: ["answered": .bool(true), "open": .bool(true)]) }
        }
    }

    @Test func `a forecast sends a probe once, although two steps have it`() async throws {
        let looks = zip(["look", "other", "again"], ["app", "8080", "app"]).map {
            "  - { id: \($0), probe: { targets: nodes, tcp: { port: \($1) } } }\n"
        }
        let text = Sample.gate.replacing("  - id: act", with: looks.joined() + "  - id: act")
        let (probes, witness) = (CountedProbes(), RecordingObserver())
        var dependencies = RunDriver.Dependencies(
            log: MemoryJournal([], fault: nil),
            commands: FakeHosts(),
            probes: probes,
            messenger: FakeNotifier(),
            observer: witness,
            clock: ManualClock()
        )
        dependencies.forecastTime = .seconds(4)
        let driver = RunDriver(binding: try PlanFixture.binding(text, nodes: 1), dependencies: dependencies)
        async let outcome = driver.run()
        await witness.wait { if case .openGate = $0 { true } else { false } }
        let gate = try #require(await driver.handle.snapshot()?.openGates.first?.gate)
        #expect(gate.briefing(request: nil).contains("Selfheal expects to run 'act' on "))
        let count = probes.count.load(ordering: .relaxed)
        #expect(count == 2)
        #expect(await driver.handle.submit { .cancelRequested(by: "ada", because: "", at: $0) })
        #expect(try await outcome == .cancelled)
    }

    @Test(arguments: [false, true])
    func `the request has its forecast or says that it is late, and no command is sent`(isSlow: Bool) async throws {
        let look = "  - { id: look, probe: { targets: nodes, tcp: { port: app } } }\n  - id: act"
        let binding = try PlanFixture.binding(Sample.gate.replacing("  - id: act", with: look), nodes: 1)
        let (journal, hosts) = (MemoryJournal([], fault: nil), FakeHosts())
        let (witness, clock) = (RecordingObserver(), ManualClock())
        var dependencies = RunDriver.Dependencies(
            log: journal,
            commands: hosts,
            probes: isSlow ? SlowProbes() : hosts,
            messenger: FakeNotifier(),
            observer: witness,
            clock: clock
        )
        dependencies.forecastTime = .seconds(4)
        let driver = RunDriver(binding: binding, dependencies: dependencies)
        async let outcome = driver.run()
        if isSlow {
            clock.set(await clock.nextAlarm())
        }
        await witness.wait { if case .openGate = $0 { true } else { false } }
        let gate = try #require(await driver.handle.snapshot()?.openGates.first?.gate)
        #expect(witness.effects.contains(.openGate(gate)))
        let lead =
            isSlow ? "The forecast was not ready in time. An approval lets it" : "If you approve, Selfheal expects to"
        #expect(gate.briefing(request: nil).hasPrefix("May we?\n\(lead) run 'act' on "))
        #expect(journal.events.map(\.record.kind) == ["run.started", "gate.forecasted"] && hosts.ledger.isEmpty)
        #expect(await driver.handle.submit { .cancelRequested(by: "ada", because: "", at: $0) })
        #expect(try await outcome == .cancelled)
    }
}
