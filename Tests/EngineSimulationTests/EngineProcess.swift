// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunCore
import RunExecutor
import RunPlan
import RunPorts
import RunVocabulary
import Synchronization

@testable import RunSimulator

/// The simulated dependencies of one engine process, from start to crash.
struct EngineProcess: RunLog, CommandRunner, RequestRunner, ProbeRunner, Notifier, RunObserver, WallClock {
    struct Ended: Error {}

    let dependencies: EngineEnvironment
    let life: Int

    private static let short = DurationDistribution(Milliseconds(1)...Milliseconds(20))

    // MARK: Disk

    func append(_ entries: [JournalEntry], to run: RunID, from sequence: Int64, update: RunStatus?) async throws {
        let (dependencies, events) = (self.dependencies, entries.map(\.event))
        let written = try dependencies.state.withLock { state -> Int in
            guard !state.isDead, state.life == self.life else {
                throw Ended()
            }
            let kept = events.filter { event in
                if dependencies.planted == .dropBegan, case .began = event { false } else { true }
            }
            let count = state.flushed.count + state.unflushed.count
            if dependencies.planted != .dropBegan, Int(sequence) != count + 1 {
                EngineEnvironment.complain("record \(sequence) was written after \(count)", &state)
            }
            state.unflushed += kept.map(\.record)
            state.isFlushing = dependencies.planted != .sendBeforeDurable
            return state.flushed.count + state.unflushed.count
        }
        if dependencies.planted == .sendBeforeDurable {
            return
        }
        guard await dependencies.hop(self.life, after: dependencies.draw(Self.short)) else {
            throw Ended()
        }
        dependencies.state.withLock { state in
            state.isFlushing = false
            let new = max(0, written - state.flushed.count)
            let records = Array(state.unflushed.prefix(new))
            state.flushed += records
            state.unflushed.removeFirst(new)
            dependencies.checkTruth(of: records, &state)
        }
    }

    // MARK: Commands

    func run(
        _ act: Action,
        on node: Node?,
        onOutput: @escaping @Sendable (CommandOutput) -> Void
    ) async -> CommandReport {
        let broke = CommandReport(.inDoubt(reason: "the engine ended"))
        guard await self.dependencies.hop(self.life, after: self.dependencies.draw(Self.short)) else {
            return broke
        }
        self.dependencies.claim(act, by: self.life)
        return self.notified(await self.awaitEnd(of: act) ?? broke)
    }

    /// Returns the report as the engine sees it, which a planted fault may alter.
    private func notified(_ report: CommandReport) -> CommandReport {
        switch (self.dependencies.planted, report.ending) {
        case (.everythingWentWell, .exited), (.everythingWentWell, .timedOut): CommandReport(.exited(status: 0))
        case (.brokenMeansNotSent, .inDoubt), (.brokenMeansNotSent, .timedOut), (.brokenMeansNotSent, .stopped):
            CommandReport(.notSent(reason: "the connection broke"))
        default: report
        }
    }

    func inquire(_ act: Action, on node: Node?) async -> CommandReport {
        let broke = CommandReport(.inDoubt(reason: "the engine ended"))
        guard await self.dependencies.hop(self.life, after: self.dependencies.draw(Self.short)) else {
            return broke
        }
        if self.dependencies.planted == .sendInsteadOfAsking {
            self.dependencies.claim(act, by: self.life)
        }
        guard act.repeating != .never else {
            return CommandReport(.inDoubt(reason: "the command leaves no receipt"))
        }
        let isSealed = self.dependencies.state.withLock { state in
            if state.receipts[act.effect] == nil {
                state.receipts[act.effect] = .sealed
            }
            return state.receipts[act.effect] == .sealed
        }
        if isSealed {
            return CommandReport(.notSent(reason: "it never started, and can no longer start"))
        }
        return self.notified(await self.awaitEnd(of: act) ?? broke)
    }

    private func awaitEnd(of act: Action) async -> CommandReport? {
        let isRunning = self.dependencies.state.withLock { $0.receipts[act.effect] == .running }
        if isRunning {
            guard await self.dependencies.waitForEnd(of: act.effect, self.life) else {
                return nil
            }
        }
        guard await self.dependencies.hop(self.life, after: self.dependencies.draw(Self.short)) else {
            return nil
        }
        return self.dependencies.state.withLock { $0.reports[act.effect] }
    }

    func stop(_ effect: EffectID) async {
        guard await self.dependencies.hop(self.life, after: self.dependencies.draw(Self.short)) else {
            return
        }
        self.dependencies.stop(effect)
    }

    func send(_ act: Action) async -> CommandReport {
        await self.run(act, on: nil) { _ in }
    }

    func inquire(_ act: Action) async -> CommandReport {
        // Requests have no receipt, so one that may not be repeated is in doubt.
        await self.inquire(act, on: nil)
    }

    func stop(_ effect: EffectID) async -> Bool {
        false
    }

    // MARK: Probes and notifications

    func probe(_ order: ProbeRequest, in inventory: Inventory) async -> [ProbeReport] {
        guard !order.targets.isEmpty else {
            guard
                await self.dependencies.hop(
                    self.life,
                    after: self.dependencies.draw(self.dependencies.scenario.durations.probe)
                )
            else {
                return []
            }
            let facts = self.dependencies.state.withLock { $0.cluster.scriptedFacts(of: nil, asking: order.question) }
            return [ProbeReport(target: nil, facts: facts)]
        }
        return await self.healthCheck(order.targets, timeout: order.timeout, order.question)
    }

    func observe(_ nodes: [NodeName], in inventory: Inventory) async -> [ProbeReport] {
        await self.healthCheck(nodes, timeout: self.dependencies.scenario.monitors.timeout, nil)
    }

    /// Probes the targets.
    ///
    /// Without a probe specification, each node is probed as its monitor would.
    private func healthCheck(
        _ targets: [NodeName],
        timeout: Milliseconds,
        _ question: ProbeRequest.Question?
    ) async -> [ProbeReport] {
        func staysSilent(_ node: NodeName, in cluster: SimulatedCluster) -> Bool {
            question.map { cluster.isSilent(node, to: $0) } ?? cluster.areMonitorsSilent(of: node)
        }
        let isSilent = self.dependencies.state.withLock { state in
            targets.contains { staysSilent($0, in: state.cluster) }
        }
        let length = isSilent ? timeout : self.dependencies.draw(self.dependencies.scenario.durations.probe)
        guard await self.dependencies.hop(self.life, after: length) else {
            return []
        }
        return self.dependencies.state.withLock { state in
            targets.map { target in
                var facts = SimulatedProcess.silence
                if !staysSilent(target, in: state.cluster) {
                    facts =
                        question.map { state.cluster.facts(of: target, asking: $0) }
                        ?? state.cluster.observedFacts(of: target)
                }
                switch facts["serving"] {
                case .bool(true): facts["health"] = .string("up")
                case .bool(false): facts["health"] = .string("down")
                default: facts["health"] = nil
                }
                return ProbeReport(target: target, facts: facts)
            }
        }
    }

    func notify(_ notice: Notice, of binding: RunBinding, at moment: Instant) async -> [Delivery] {
        let length = self.dependencies.draw(self.dependencies.scenario.durations.notice)
        let isNotified = await self.dependencies.hop(self.life, after: length)
        return notice.channels.map { Delivery(channel: $0, failure: isNotified ? nil : "the engine ended") }
    }

    // MARK: Observer

    func happened(_ event: RunEvent, in run: RunID) {
        self.dependencies.state.withLock { state in
            guard !state.isDead, state.life == self.life else {
                return
            }
            EngineEnvironment.notify(
                "\(event.record.kind) \(String(decoding: event.record.body, as: UTF8.self))",
                &state
            )
            _ = try? state.shadow?.handle(event)
        }
        self.dependencies.cancelIfDue()
    }

    func decided(_ effect: RunEffect, at moment: Instant, in run: RunID) {
        self.dependencies.state.withLock { state in
            guard !state.isDead, state.life == self.life else {
                return
            }
            switch effect {
            case .openGate(let gate): self.dependencies.open(gate, &state)
            case .closeGate(let step): state.gates[step] = nil
            case .note(.inDoubt(let step, let target, _)):
                state.queue.add(.settles(step, target), at: state.now + .minutes(1))
            default: break
            }
        }
    }

    func printed(_ output: CommandOutput, in run: RunID) {}

    // MARK: Clock

    var now: Instant {
        self.dependencies.now
    }

    func sleep(until moment: Instant) async {
        await self.dependencies.sleep(until: moment)
    }
}
