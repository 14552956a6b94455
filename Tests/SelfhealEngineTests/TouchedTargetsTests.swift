// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ClusterWatch
import RunCore
import RunPlan
import RunPorts
import RunTestSupport
import RunVocabulary
import Synchronization
import Testing

@testable import SelfhealEngine

/// What one run may change, counted where no runbook can switch it off.
@Suite struct TouchedTargetsTests {
    private static func binding(_ effect: String = "restarts") throws -> RunBinding {
        let plan = try PlanFixture.plan(
            """
            runbook: all
            targets: { nodes: { role: node } }
            steps:
              - id: act
                run: { targets: nodes, expect_targets: 1..9, command: ["true"], effect: \(effect) }
                timeout: 20s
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

    /// Says that everything went well, and remembers whom it was sent to.
    private final class Recorder: CommandRunner {
        let sent = AsyncStream<NodeName>.makeStream()

        func run(
            _ act: Act,
            on node: Node?,
            onOutput: @escaping @Sendable (CommandOutput) -> Void
        ) async -> CommandReport {
            self.sent.continuation.yield(node?.name ?? "here")
            return CommandReport(.exited(status: 0))
        }

        func inquire(_ act: Act, on node: Node?) async -> CommandReport {
            CommandReport(.exited(status: 0))
        }

        func stop(_ effect: EffectID) async {}
    }

    /// Drives the run by hand, sending through the limits; returns what was sent and the events.
    private func drive(
        _ binding: RunBinding,
        _ limits: TouchLimits,
        stoppingAfter count: Int = .max,
        ledger: TouchLedger = TouchLedger(),
        at now: Instant = Instant(milliseconds: 1_000)
    ) async throws -> (sent: [NodeName], refused: [String], events: [RunEvent]) {
        let recorder = Recorder()
        let touched = TouchedTargets(limits, in: binding.inventory, after: [], ledger: ledger, clock: ManualClock(now))
        let commands = GuardedCommands(base: recorder, safeguards: [touched])
        var machine = RunMachine(binding: binding)
        var (events, refused, sent): ([RunEvent], [String], Int) = ([.started(at: now)], [], 0)
        var effects = try machine.handle(events[0])
        while case .act(let act)? = effects.first(where: { if case .act = $0 { true } else { false } }), sent < count {
            sent += 1
            let report = await commands.run(act, on: act.target.flatMap { binding.inventory[$0] }) { _ in }
            if case .notSent(let reason) = report.ending {
                refused.append(reason)
            }
            let news: [RunEvent] = [.began(act.effect, at: now), .ended(act.effect, report, at: now)]
            effects = []
            for event in news {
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

    @Test func `a run changes as many targets as it may, and is told why it may not change the next`() async throws {
        let driven = try await self.drive(try Self.binding(), TouchLimits(perRun: 2))
        #expect(driven.sent == ["n1", "n2"])
        #expect(driven.refused == ["this run has changed 2 targets already, and 2 are the most for one run"])
    }

    @Test func `of one failure domain it changes fewer`() async throws {
        let driven = try await self.drive(try Self.binding(), TouchLimits(perDomain: 1))
        #expect(driven.sent == ["n1"])
        let reason = "this run has changed 1 target of north/a already, and 1 are the most for one failure domain"
        #expect(driven.refused == [reason])
    }

    @Test func `what only reads is not counted, and without a limit nothing is refused`() async throws {
        #expect(try await self.drive(try Self.binding("reads"), TouchLimits(perRun: 1)).sent.count == 4)
        #expect(try await self.drive(try Self.binding(), TouchLimits()).sent.count == 4)
    }

    @Test func `a run that is taken up again has changed what it had changed`() async throws {
        let binding = try Self.binding()
        let driven = try await self.drive(binding, TouchLimits(perRun: 3), stoppingAfter: 2)
        #expect(driven.sent == ["n1", "n2"])
        let touched = TouchedTargets(
            TouchLimits(perRun: 3),
            in: binding.inventory,
            after: binding.changes(in: driven.events)
        )
        #expect(touched.refusal(of: "n1", at: Instant(milliseconds: 2_000)) == nil)
        #expect(touched.refusal(of: "n3", at: Instant(milliseconds: 2_000)) == nil)
        #expect(
            touched.refusal(of: "n4", at: Instant(milliseconds: 2_000))
                == "this run has changed 3 targets already, and 3 are the most for one run"
        )
        #expect(touched.refusal(of: "n2", at: Instant(milliseconds: 2_000)) == nil)
    }

    @Test func `a limit that is changed holds for a run that is under way`() throws {
        let most = Atomic(1)
        let inventory = try Self.binding().inventory
        let touched = TouchedTargets(TouchLimits(perRun: most.load(ordering: .relaxed)), in: inventory, after: [])
        let moment = Instant(milliseconds: 1_000)
        #expect(touched.refusal(of: "n1", at: moment) == nil && touched.refusal(of: "n2", at: moment) != nil)
        most.store(2, ordering: .relaxed)
        #expect(touched.refusal(of: "n2", at: moment) == nil && touched.refusal(of: "n3", at: moment) != nil)
    }

    @Test func `what was not sent has changed nothing`() async throws {
        let touched = TouchedTargets(TouchLimits(perRun: 1), in: try Self.binding().inventory, after: [])
        var machine = RunMachine(binding: try Self.binding())
        let effects = try machine.handle(.started(at: Instant(milliseconds: 1_000)))
        guard case .act(let act)? = effects.first(where: { if case .act = $0 { true } else { false } }) else {
            Issue.record("nothing is sent")
            return
        }
        let moment = Instant(milliseconds: 1_000)
        _ = await touched.send(act) { CommandReport(.notSent(reason: "frozen")) }
        #expect(touched.refusal(of: "n2", at: moment) == nil)
        _ = await touched.send(act) { CommandReport(.exited(status: 0)) }
        #expect(touched.refusal(of: "n3", at: moment) != nil)
    }

    // Goal: a runbook cannot get around the limits by HTTP.
    // Method: one request to a node by its host, one to a host that is no node, then one too many, and one that only reads.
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
        let touched = TouchedTargets(TouchLimits(perRun: 2), in: binding.inventory, after: [], clock: ManualClock(now))
        let requests = GuardedRequests(base: Answerer(), safeguards: [touched])
        var machine = RunMachine(binding: binding)
        var events: [RunEvent] = [.started(at: now)]
        var effects = try machine.handle(events[0])
        var answers: [CommandReport.Ending] = []
        while case .act(let act)? = effects.first(where: { if case .act = $0 { true } else { false } }) {
            let report = await requests.send(act)
            answers.append(report.ending)
            let news: [RunEvent] = [.began(act.effect, at: now), .ended(act.effect, report, at: now)]
            events += news
            effects = try news.flatMap { try machine.handle($0) }
        }
        let reason = "this run has changed 2 targets already, and 2 are the most for one run"
        #expect(
            answers.dropLast() == [
                .exited(status: 200), .exited(status: 200), .exited(status: 200), .exited(status: 200),
            ]
        )
        #expect(answers.last == .notSent(reason: reason))
        #expect(
            TouchedTargets.touches(by: binding.changes(in: events), in: binding.inventory) == ["n1": now, "::1": now]
        )
    }

    private struct Answerer: RequestRunner {
        func send(_ act: Act) async -> CommandReport {
            CommandReport(.exited(status: 200))
        }

        func inquire(_ act: Act) async -> CommandReport {
            CommandReport(.exited(status: 200))
        }

        func stop(_ effect: EffectID) async -> Bool {
            false
        }
    }

    // MARK: All runs together

    private static let two = TouchLimits(together: TogetherLimits(targets: 2, window: .minutes(10)))

    @Test func `all runs together change as many targets as they may, and later again`() async throws {
        let ledger = TouchLedger()
        let binding = try Self.binding()
        let first = try await self.drive(binding, Self.two, stoppingAfter: 1, ledger: ledger)
        #expect(first.sent == ["n1"])
        let now = Instant(milliseconds: 61_000)
        let second = try await self.drive(binding, Self.two, ledger: ledger, at: now)
        #expect(second.sent == ["n1", "n2"])
        let reason =
            "all runs together have changed 2 targets within 10m, and 2 are the most; one more may be in 10m"
        #expect(second.refused == [reason])
        let later = try await self.drive(binding, Self.two, ledger: ledger, at: Instant(milliseconds: 700_000))
        #expect(later.sent == ["n1", "n2"])
    }

    @Test func `what an earlier engine changed counts, and what was never sent does not`() async throws {
        let binding = try Self.binding()
        let driven = try await self.drive(binding, TouchLimits(perRun: 1))
        #expect(driven.sent == ["n1"])
        #expect(driven.refused.count == 1)
        let touches = TouchedTargets.touches(by: binding.changes(in: driven.events), in: binding.inventory)
        #expect(touches == ["n1": Instant(milliseconds: 1_000)])
    }

    @Test func `of one failure domain all runs together change fewer`() async throws {
        let limits = TouchLimits(together: TogetherLimits(perDomain: 1, window: .minutes(10)))
        let driven = try await self.drive(try Self.binding(), limits)
        #expect(driven.sent == ["n1"])
        #expect(driven.refused.first?.contains("changed 1 target of north/a within 10m, and 1 are the most") == true)
    }
}
