// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Monitoring
import RunActions
import RunCore
import RunPlan
import RunPorts
import RunTestSupport
import RunVocabulary
import Synchronization
import Testing
import WatchSettings

@testable import SelfhealEngine

/// Tests the blast-radius limits, which no runbook can disable.
@Suite struct BlastRadiusTests {
    /// Without `step`, each node has its own condition, so that the limits count the nodes only as they are changed.
    private static func binding(_ effect: String = "restarts", step: String? = nil) throws -> RunBinding {
        let step =
            (step ?? "{ for_each: { as: n, in: nodes }, steps: [{ when: ALWAYS, run: { targets: n, CHANGE } }] }")
            .replacing("ALWAYS", with: "run.elapsed >= duration('0s')")
            .replacing("CHANGE", with: "command: [a], effect: \(effect)")
        let plan = try PlanFixture.plan(
            """
            runbook: all
            targets: { nodes: { role: node } }
            steps:
              - \(step)
            """
        )
        let nodes = (1...4).map { number in
            var node = Node(name: NodeName("n\(number)"), host: "n\(number)", roles: ["node"])
            node.datacenter = "north"
            node.rack = number < 3 ? "a" : "b"
            return node
        }
        return RunBinding(
            run: "run-1",
            plan: plan,
            parameters: [:],
            inventory: Inventory(clusterName: "c", clusterID: "", nodes: nodes, services: []),
            requestedBy: "requester"
        )
    }

    /// Reports success for every command, and records its target.
    private final class Recorder: CommandRunner {
        let sent = AsyncStream<NodeName>.makeStream()

        func run(
            _ act: Action,
            on node: Node?,
            onOutput: @escaping @Sendable (CommandOutput) -> Void
        ) async -> CommandReport {
            self.sent.continuation.yield(node?.name ?? "here")
            return CommandReport(.exited(status: 0))
        }

        func inquire(_ act: Action, on node: Node?) async -> CommandReport {
            CommandReport(.exited(status: 0))
        }

        func stop(_ effect: EffectID) async {}
    }

    private struct NoProbes: ProbeRunner {
        func probe(_ order: ProbeRequest, in inventory: Inventory) async -> [ProbeReport] { [] }
        func observe(_ nodes: [NodeName], in inventory: Inventory) async -> [ProbeReport] { [] }
    }

    private static func guardRails(
        _ limits: @escaping @autoclosure @Sendable () -> BlastRadiusLimits,
        for binding: RunBinding,
        after journal: RunJournal? = nil,
        records: SharedRecords = SharedRecords(),
        at now: Instant = Instant(milliseconds: 1_000)
    ) -> AdmissionGuard {
        AdmissionGuard(
            Admission(binding, isUnattended: false, panicThreshold: 40, after: journal?.changes.map(\.action) ?? []),
            records: records,
            probes: AdmissionProbes(runner: NoProbes(), inventory: binding.inventory) { _ in nil },
            limits: limits,
            clock: ManualClock(now)
        )
    }

    private static func firstAct() throws -> Action {
        var machine = RunMachine(binding: try Self.binding())
        let effects = try machine.handle(.started(at: Instant(milliseconds: 1_000)))
        return try #require(effects.compactMap { if case .act(let act) = $0 { act } else { nil } }.first)
    }

    /// Sends the binding's command to a node, and returns the reason if it was not sent.
    private func refusal(
        by guardRails: AdmissionGuard,
        of node: NodeName,
        ending: CommandReport.Ending = .exited(status: 0)
    ) async throws -> String? {
        var act = try Self.firstAct()
        act.target = node
        let report = await guardRails.send(act) { CommandReport(ending) }
        return if case .notSent(let reason) = report.ending { reason } else { nil }
    }

    /// Drives the run manually through the limits, and returns the commands sent and the events.
    private func drive(
        _ binding: RunBinding,
        _ limits: BlastRadiusLimits,
        stoppingAfter count: Int = .max,
        records: SharedRecords = SharedRecords(),
        at now: Instant = Instant(milliseconds: 1_000)
    ) async throws -> (sent: [NodeName], refused: [String], events: [RunEvent]) {
        let recorder = Recorder()
        let touched = Self.guardRails(limits, for: binding, records: records, at: now)
        let commands = ActionPipeline([touched], commands: recorder)
        var machine = RunMachine(binding: binding)
        var (events, refused, sent): ([RunEvent], [String], Int) = ([.started(at: now)], [], 0)
        var effects = try machine.handle(events[0])
        while case .act(let act)? = effects.first(where: { if case .act = $0 { true } else { false } }), sent < count {
            sent += 1
            let report = await commands.run(act, on: act.target.flatMap { binding.inventory[$0] }) { _ in }
            if case .notSent(let reason) = report.ending {
                refused.append(reason)
            }
            let update: [RunEvent] = [.began(act.effect, at: now), .ended(act.effect, report, at: now)]
            effects = []
            for event in update {
                events.append(event)
                effects += try machine.handle(event)
            }
        }
        recorder.sent.continuation.finish()
        var names: [NodeName] = []
        for await name in recorder.sent.stream {
            names.append(name)
        }
        return (names, refused, events)
    }

    @Test func `a run changes targets up to its limit, and the next is refused with the reason`() async throws {
        let driven = try await self.drive(try Self.binding(), BlastRadiusLimits(perRun: 2))
        #expect(driven.sent == ["n1", "n2"])
        #expect(driven.refused == ["this run has already changed 2 targets, and the blast-radius limit per run is 2"])
    }

    @Test(arguments: [
        (BlastRadiusLimits(perRun: 3), "this run would change 4 targets, and the blast-radius limit per run is 3"),
        (
            BlastRadiusLimits(perDomain: 1),
            "this run would change 2 targets in north/a, and the blast-radius limit per failure domain is 1"
        ),
        (BlastRadiusLimits(perRun: 4), nil),
    ])
    func `a run that is certain to exceed a limit changes nothing`(
        limits: BlastRadiusLimits,
        reason: String?
    ) async throws {
        for step in [
            "run: { targets: nodes, expect_targets: 1..9, CHANGE }",
            "run: { targets: \"nodes.filter(n, ALWAYS)\", expect_targets: 1..9, CHANGE }",
            "{ for_each: { as: n, in: \"nodes.filter(n, ALWAYS)\" }, steps: [run: { targets: n, CHANGE }] }",
            "{ for_each: { as: n, in: nodes }, steps: [run: { local: true, CHANGE }, run: { targets: n, CHANGE }] }",
            "{ for_each: { as: x, in: \"['x']\" }, steps: [{ when: ALWAYS, run: { targets: nodes, CHANGE } }] }",
        ] {
            let driven = try await self.drive(try Self.binding(step: step), limits)
            let count = step.contains("local") ? 8 : 4
            #expect(driven.sent.count == (reason == nil ? count : 0) && driven.refused.first == reason, "\(step)")
        }
    }

    @Test func `a run has a lower limit per failure domain`() async throws {
        let driven = try await self.drive(try Self.binding(), BlastRadiusLimits(perDomain: 1))
        #expect(driven.sent == ["n1"])
        let reason =
            "this run has already changed 1 target in north/a, and the blast-radius limit per failure domain is 1"
        #expect(driven.refused == [reason])
    }

    @Test func `read-only commands are not counted, and without a limit nothing is refused`() async throws {
        #expect(try await self.drive(try Self.binding("reads"), BlastRadiusLimits(perRun: 1)).sent.count == 4)
        #expect(try await self.drive(try Self.binding(), BlastRadiusLimits()).sent.count == 4)
    }

    @Test func `a resumed run counts its earlier changes`() async throws {
        let binding = try Self.binding()
        let driven = try await self.drive(binding, BlastRadiusLimits(perRun: 3), stoppingAfter: 2)
        #expect(driven.sent == ["n1", "n2"])
        let touched = Self.guardRails(
            BlastRadiusLimits(perRun: 3),
            for: binding,
            after: try RunJournal.stored(driven.events, of: binding)
        )
        #expect(try await self.refusal(by: touched, of: "n1") == nil)
        #expect(try await self.refusal(by: touched, of: "n3") == nil)
        #expect(
            try await self.refusal(by: touched, of: "n4")
                == "this run has already changed 3 targets, and the blast-radius limit per run is 3"
        )
        #expect(try await self.refusal(by: touched, of: "n2") == nil)
    }

    @Test func `a changed limit applies to a run in progress`() async throws {
        let most = Atomic(1)
        let touched = Self.guardRails(BlastRadiusLimits(perRun: most.load(ordering: .relaxed)), for: try Self.binding())
        #expect(try await self.refusal(by: touched, of: "n1") == nil)
        #expect(try await self.refusal(by: touched, of: "n2") != nil)
        most.store(2, ordering: .relaxed)
        #expect(try await self.refusal(by: touched, of: "n2") == nil)
        #expect(try await self.refusal(by: touched, of: "n3") != nil)
    }

    @Test func `an unsent command does not count as a change`() async throws {
        let limits = BlastRadiusLimits(perRun: 1, together: SharedBlastRadiusLimits(targets: 1))
        let touched = Self.guardRails(limits, for: try Self.binding())
        #expect(try await self.refusal(by: touched, of: "n1", ending: .notSent(reason: "no route")) == "no route")
        #expect(try await self.refusal(by: touched, of: "n2") == nil)
        #expect(try await self.refusal(by: touched, of: "n3") != nil)
    }

    @Test(arguments: [(false, []), (true, [EffectClass.starts, .changes])])
    func `while connectivity is suspect a run may only repair what it began`(
        hasActed: Bool,
        allowed: [EffectClass]
    ) async throws {
        let binding = try Self.binding()
        var act = try Self.firstAct()
        for effect in EffectClass.allCases.filter(\.isMutating) {
            act.effectClass = effect
            let guardRails = AdmissionGuard(
                Admission(binding, isUnattended: true, panicThreshold: 40, after: hasActed ? [act] : []),
                records: SharedRecords(),
                probes: AdmissionProbes(runner: NoProbes(), inventory: binding.inventory) { _ in nil },
                connectivityProblem: { "blind" }
            )
            let ending = await guardRails.send(act) { CommandReport(.exited(status: 0)) }.ending
            #expect(ending == (allowed.contains(effect) ? .exited(status: 0) : .notSent(reason: "blind")))
        }
    }

    // A runbook cannot bypass the limits with HTTP requests. The test sends one to a node's host, one to a host that is
    // not a node, one over the limit, and one read-only request.
    @Test func `a request counts as a change of the host that it is sent to`() async throws {
        let plan = try PlanFixture.plan(
            """
            runbook: ask
            steps:
              - id: node
                request: { method: POST, url: "http://user@N1:8080/restart", effect: changes }
              - id: again
                request: { method: POST, url: "http://n1/restart", effect: changes }
              - id: stranger
                request: { method: POST, url: "https://[::1]:9090?all", effect: changes }
              - id: look
                request: { url: "http://n4/" }
              - id: too_many
                request: { method: DELETE, url: "http://n2", effect: changes }
            """
        )
        var binding = try Self.binding()
        binding.plan = plan
        let now = Instant(milliseconds: 1_000)
        let touched = Self.guardRails(BlastRadiusLimits(perRun: 2), for: binding)
        let requests = ActionPipeline([touched], commands: FakeHosts(), requests: Answerer()).requests
        var machine = RunMachine(binding: binding)
        var events: [RunEvent] = [.started(at: now)]
        var effects = try machine.handle(events[0])
        var answers: [CommandReport.Ending] = []
        while case .act(let act)? = effects.first(where: { if case .act = $0 { true } else { false } }) {
            let report = await requests.send(act)
            answers.append(report.ending)
            let update: [RunEvent] = [.began(act.effect, at: now), .ended(act.effect, report, at: now)]
            events += update
            effects = try update.flatMap { try machine.handle($0) }
        }
        let reason = "this run has already changed 2 targets, and the blast-radius limit per run is 2"
        #expect(
            answers.dropLast() == [
                .exited(status: 200), .exited(status: 200), .exited(status: 200), .exited(status: 200),
            ]
        )
        #expect(answers.last == .notSent(reason: reason))
        #expect(
            try RunJournal.stored(events, of: binding).lastChanges.mapValues(\.at) == ["n1": now, "::1": now]
        )
    }

    private struct Answerer: RequestRunner {
        func send(_ act: Action) async -> CommandReport {
            CommandReport(.exited(status: 200))
        }

        func inquire(_ act: Action) async -> CommandReport {
            CommandReport(.exited(status: 200))
        }

        func stop(_ effect: EffectID) async -> Bool {
            false
        }
    }

    // MARK: Shared limits

    private static let two = BlastRadiusLimits(together: SharedBlastRadiusLimits(targets: 2, window: .minutes(10)))

    @Test func `all runs share a limit that resets after its window`() async throws {
        let records = SharedRecords()
        let binding = try Self.binding()
        let first = try await self.drive(binding, Self.two, stoppingAfter: 1, records: records)
        #expect(first.sent == ["n1"])
        let now = Instant(milliseconds: 61_000)
        let second = try await self.drive(binding, Self.two, records: records, at: now)
        #expect(second.sent == ["n1", "n2"])
        let reason =
            "runs have changed 2 targets within 10m, and the blast-radius limit is 2; the next change is allowed in 10m"
        #expect(second.refused == [reason])
        let later = try await self.drive(binding, Self.two, records: records, at: Instant(milliseconds: 700_000))
        #expect(later.sent == ["n1", "n2"])
    }

    @Test func `an earlier engine's changes count, and unsent commands do not`() async throws {
        let binding = try Self.binding()
        let driven = try await self.drive(binding, BlastRadiusLimits(perRun: 1))
        #expect(driven.sent == ["n1"])
        #expect(driven.refused.count == 1)
        let touches = try RunJournal.stored(driven.events, of: binding).lastChanges.mapValues(\.at)
        #expect(touches == ["n1": Instant(milliseconds: 1_000)])
    }

    @Test func `all runs share a lower limit per failure domain`() async throws {
        let limits = BlastRadiusLimits(together: SharedBlastRadiusLimits(perDomain: 1, window: .minutes(10)))
        let driven = try await self.drive(try Self.binding(), limits)
        #expect(driven.sent == ["n1"])
        #expect(
            driven.refused.first?.contains("changed 1 target in north/a within 10m, and the blast-radius limit is 1")
                == true
        )
    }

    @Test func `a stored change is found among runs that cannot change a target`() async throws {
        let fixture = Fixture()
        let engine = try Engine.open(fixture.configuration)
        let binding = try Self.binding()
        try await engine.create(binding, source: "")
        let events = try await self.drive(binding, BlastRadiusLimits(perRun: 1)).events
        let entries = try RunJournal(deciding: events, of: binding).entries
        try await StoreLog(store: engine.store).append(entries, to: binding.run, from: 1, update: nil)
        for name in ["local-1", "local-2"] {
            var local = try PlanFixture.binding(Fixture.here)
            local.run = RunID(name)
            try await engine.create(local, source: "")
        }
        let changes = try await engine.store.lastChanges(within: .minutes(10), before: Instant(milliseconds: 61_000))
            .mapValues(\.at)
        #expect(changes == ["n1": Instant(milliseconds: 1_000)])
        await engine.close()
    }
}
