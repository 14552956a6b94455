// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import RunActions
import RunCore
import RunPlan
import RunPorts
import RunVocabulary
import Synchronization

@testable import RunSimulator

/// A simulated cluster with operators and a disk, which outlives the engines that use it.
///
/// Hosts keep receipts as real ones do. Everything takes virtual time, and an engine's call returns at its scheduled
/// time if that engine is still alive. Invariants are checked after each event (``complain(_:)``).
final class EngineEnvironment: Sendable {
    enum ClusterEvent: Sendable {
        case answers(Int)
        case ends(EffectID)
        case votes(StepKey, Scenario.Person)
        case fault(Scenario.Fault)
        case cancels
        case settles(StepKey, NodeName?)
    }

    /// The state of a command on its host.
    enum Receipt: Hashable {
        case running
        case done(CommandReport.Ending)
        case sealed
    }

    struct Entry {
        let act: Action
        let life: Int
    }

    struct State {
        var cluster: SimulatedCluster
        var generator: SplitMix64
        var queue = EventQueue<ClusterEvent>()
        var now: Instant
        var life = 1
        var isDead = false
        // The disk.
        var flushed: [EventRecord] = []
        var unflushed: [EventRecord] = []
        /// Whether the engine is waiting for the disk, during which no timer fires.
        var isFlushing = false
        // The hosts.
        var receipts: [EffectID: Receipt] = [:]
        var ledger: [Entry] = []
        var reports: [EffectID: CommandReport] = [:]
        var happens: Set<EffectID> = []
        /// The calls that are waiting for a command to end.
        var waiters: [EffectID: [Int]] = [:]
        // The engine's calls.
        var calls: [Int: CheckedContinuation<Void, Never>] = [:]
        var lastCall = 0
        var sleepers: [Int: (until: Instant, wake: CheckedContinuation<Void, Never>)] = [:]
        /// The accepted requests, which must stay in the journal.
        var promised: [String] = []
        var gates: [StepKey: Gate] = [:]
        /// The state machine rebuilt from the journal, used to determine when the engine must wake.
        var shadow: RunMachine?
        var violations: [String] = []
        var transcript: [String] = []
        var isCancelAsked = false
    }

    let scenario: Scenario
    let trial: Trial
    let planted: PlantedFault?
    let state: Mutex<State>
    private let timer = DispatchSemaphore(value: 0)

    init(_ scenario: Scenario, _ trial: Trial, planted: PlantedFault?, startingAt start: Instant) {
        self.scenario = scenario
        self.trial = trial
        self.planted = planted
        var cluster = SimulatedCluster(scenario, seed: trial.seed)
        var queue = EventQueue<ClusterEvent>()
        for fault in scenario.faults {
            let moment = Instant(milliseconds: fault.at.count)
            if moment <= start {
                cluster.advance(to: moment)
                cluster.inject(fault.kind, fault.nodes)
            } else {
                queue.add(.fault(fault), at: moment)
            }
        }
        cluster.advance(to: start)
        var state = State(cluster: cluster, generator: SplitMix64(seed: ~trial.seed), now: start)
        state.queue = queue
        self.state = Mutex(state)
    }

    var inventory: Inventory {
        self.state.withLock { $0.cluster.inventory }
    }

    var now: Instant {
        self.state.withLock(\.now)
    }

    var violations: [String] {
        self.state.withLock(\.violations)
    }

    func notify(_ text: String) {
        self.state.withLock { Self.notify(text, &$0) }
    }

    static func notify(_ text: String, _ state: inout State) {
        let moment = Milliseconds(state.now.milliseconds)
        state.transcript.append("T+\(moment)  life \(state.life)  \(text)")
    }

    static func complain(_ text: String, _ state: inout State) {
        self.notify("✗ \(text)", &state)
        state.violations.append(text)
    }

    func complain(_ text: String) {
        self.state.withLock { Self.complain(text, &$0) }
    }

    /// The state that a crash would leave behind, ignoring the time.
    ///
    /// Run states are compared as in the verifier: a wait that has probed ten times is equivalent to one that has
    /// probed nine times.
    struct Footprint: Hashable {
        let run: StateFingerprint?
        let unflushed: [String]
        let receipts: [EffectID: Receipt]
        let promised: Int
    }

    func footprint(_ view: PlanRelevance) -> Footprint {
        self.state.withLock { state in
            Footprint(
                run: state.shadow?.fingerprint(view),
                unflushed: state.unflushed.map(\.kind),
                receipts: state.receipts,
                promised: state.promised.count
            )
        }
    }

    // MARK: Crashes and restarts

    /// Crashes the engine.
    ///
    /// Unflushed records are lost, and the engine has no further effects.
    func crash() {
        let calls = self.state.withLock { state -> [CheckedContinuation<Void, Never>] in
            state.isDead = true
            let kept = self.trial.tears ? Int(state.generator.number(below: UInt64(state.unflushed.count) + 1)) : 0
            state.flushed += state.unflushed.prefix(kept)
            state.unflushed = []
            Self.notify("the engine ends; \(state.flushed.count) records are on the disk", &state)
            defer {
                state.calls = [:]
                state.waiters = [:]
            }
            return state.calls.sorted { $0.key < $1.key }.map(\.value)
        }
        for call in calls {
            call.resume()
        }
    }

    /// Starts a new engine, and returns the events on the disk.
    func revive() throws -> [RunEvent] {
        let records = self.state.withLock { state in
            state.life += 1
            state.isDead = false
            state.isFlushing = false
            state.gates = [:]
            if self.planted == .forgetLastRecord, !state.flushed.isEmpty {
                state.flushed.removeLast()
            }
            return state.flushed
        }
        return try records.map { try RunEvent($0) }
    }

    var journal: [RunEvent] {
        get throws { try self.state.withLock(\.flushed).map { try RunEvent($0) } }
    }

    // MARK: Time

    /// Waits until the engine's call is due, and returns whether the engine is still alive.
    func hop(_ life: Int, after length: Milliseconds) async -> Bool {
        await withCheckedContinuation { (continuation: CheckedContinuation<Void, Never>) in
            let isDead = self.state.withLock { state in
                guard !state.isDead, state.life == life else {
                    return true
                }
                state.lastCall += 1
                state.calls[state.lastCall] = continuation
                state.queue.add(.answers(state.lastCall), at: state.now + length)
                return false
            }
            if isDead {
                continuation.resume()
            }
        }
        return self.lives(life)
    }

    func lives(_ life: Int) -> Bool {
        self.state.withLock { !$0.isDead && $0.life == life }
    }

    /// Draws a duration.
    ///
    /// When reordering is enabled, it is occasionally much longer.
    func draw(_ varying: DurationDistribution) -> Milliseconds {
        self.state.withLock { state in
            let length = state.generator.length(in: varying)
            guard self.trial.reorders, state.generator.number(below: 8) == 0 else {
                return length
            }
            return length + Milliseconds(Int64(state.generator.number(below: 5_000)))
        }
    }

    func sleep(until moment: Instant) async {
        let number = self.state.withLock { state in
            state.lastCall += 1
            return state.lastCall
        }
        await withTaskCancellationHandler {
            await withCheckedContinuation { (continuation: CheckedContinuation<Void, Never>) in
                let isOver = self.state.withLock { state in
                    guard !Task.isCancelled, !state.isDead else {
                        return true
                    }
                    state.sleepers[number] = (moment, continuation)
                    return false
                }
                if isOver {
                    continuation.resume()
                } else {
                    self.timer.signal()
                }
            }
        } onCancel: {
            self.state.withLock { $0.sleepers.removeValue(forKey: number) }?.wake.resume()
        }
    }

    enum Advance {
        case happened(ClusterEvent)
        case moved
        case wake(Instant)
        case nothing
    }

    /// Advances to the next scheduled event.
    ///
    /// The engine's timer fires before other events at the same time.
    func advance() -> Advance {
        self.state.withLock { state in
            let wake = state.shadow.flatMap { $0.outcome == nil && !state.isFlushing ? $0.wakeAt : nil }
            let others = [state.queue.nextMoment, state.cluster.nextMoment].compactMap { $0 }.min()
            if let wake, wake <= others ?? wake {
                state.now = max(state.now, wake)
                state.cluster.advance(to: state.now)
                return .wake(wake)
            }
            guard let next = others else {
                return .nothing
            }
            state.now = max(state.now, next)
            state.cluster.advance(to: state.now)
            guard let moment = state.queue.nextMoment, moment <= state.now, let due = state.queue.take() else {
                return .moved
            }
            return .happened(due.event)
        }
    }

    /// Fires the engine's timer, waiting for it to start sleeping if necessary.
    func ring(_ moment: Instant, timeLimit: Double) -> Bool {
        let end = DispatchTime.now() + timeLimit
        while true {
            let sleeper = self.state.withLock { state -> CheckedContinuation<Void, Never>? in
                guard let found = state.sleepers.first(where: { $0.value.until == moment }) else {
                    return nil
                }
                return state.sleepers.removeValue(forKey: found.key)?.wake
            }
            if let sleeper {
                if self.planted != .loseWake {
                    sleeper.resume()
                    return true
                }
                // The timer keeps sleeping until it is cancelled with its engine.
                self.state.withLock { $0.sleepers[-1] = (Instant(milliseconds: .max), sleeper) }
                return false
            }
            guard self.timer.wait(timeout: end) == .success else {
                return false
            }
        }
    }

    func wakeEveryone() {
        let sleepers = self.state.withLock { state in
            defer { state.sleepers = [:] }
            return state.sleepers.values.map(\.wake)
        }
        for sleeper in sleepers {
            sleeper.resume()
        }
    }
}
