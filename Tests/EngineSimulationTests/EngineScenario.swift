// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import RunActions
import RunCore
import RunExecutor
import RunPlan
import RunReplay
import RunSimulator
import RunTestSupport
import RunVocabulary
import Synchronization

/// A runbook and a scenario that the real engine executes under a trial's injected faults.
struct EngineScenario: Sendable {
    let plan: Plan
    let scenario: Scenario
    let start: Instant
    let parameters: [String: Fact]

    /// The maximum number of jobs per engine process, far more than any run needs.
    private static let jobLimit = 200_000
    private static let lifeLimit = 20

    /// Runs the trial on a dedicated thread, because the simulation blocks while the engine works elsewhere.
    func run(_ trial: Trial, planted: PlantedFault? = nil, timeLimit: Double = 60) async -> Verdict {
        await withCheckedContinuation { continuation in
            Thread.detachNewThread {
                continuation.resume(returning: self.runHere(trial, planted, timeLimit))
            }
        }
    }

    private func runHere(_ trial: Trial, _ planted: PlantedFault?, _ timeLimit: Double) -> Verdict {
        let dependencies = EngineEnvironment(self.scenario, trial, planted: planted, startingAt: self.start)
        let binding = RunBinding(
            run: "run-1",
            plan: self.plan,
            parameters: self.parameters,
            inventory: dependencies.inventory,
            requestedBy: "selfheal"
        )
        var verdict = Verdict()
        var crashes = trial.crashes
        for _ in 0..<Self.lifeLimit {
            let history: [RunEvent]
            do {
                history = try verdict.jobs.isEmpty ? [] : dependencies.revive()
            } catch {
                dependencies.complain("the journal cannot be read: \(error)")
                break
            }
            let crash = crashes.isEmpty ? nil : crashes.removeFirst()
            let life = EngineIncarnation(dependencies, binding, number: verdict.jobs.count + 1, history: history)
            verdict.jobs.append(life.live(crashingBefore: crash, limit: Self.jobLimit, timeLimit: timeLimit))
            if verdict.jobs.count == 1 {
                verdict.places = life.places
            }
            dependencies.checkPromises()
            verdict.outcome = life.outcome
            if verdict.outcome != nil || !dependencies.violations.isEmpty {
                break
            }
            if !life.hasCrashed {
                dependencies.complain("the engine ended by itself: \(life.failure ?? "without a word")")
                break
            }
        }
        self.judge(&verdict, binding, dependencies)
        return verdict
    }

    private func judge(_ verdict: inout Verdict, _ binding: RunBinding, _ dependencies: EngineEnvironment) {
        if verdict.outcome == nil, dependencies.violations.isEmpty {
            dependencies.complain("the run does not end")
        }
        if dependencies.violations.isEmpty, let journal = try? dependencies.journal {
            let replay = Replay(Recording(binding: binding, events: journal, outcome: verdict.outcome?.rawValue))
            if !replay.isSame {
                dependencies.complain("the journal does not lead to what was done: \(replay.verdict)")
            }
            // A crash at any record leaves a run that continues, whether it has its decisions or is converted.
            var older = UnconvertedRun(of: binding, events: journal) { nil }
            older.outcome = verdict.outcome
            let stored = try? RunJournal.stored(journal, of: binding)
            older.wait = stored?.state.position.doubts.isEmpty == false ? .settle : nil
            if let difference = stored?.difference ?? older.converted().difference {
                dependencies.complain("record \(difference.record) would end the run: \(difference.text)")
            } else if stored == nil {
                dependencies.complain("the decisions cannot be stored")
            }
        }
        dependencies.state.withLock { state in
            verdict.violations = state.violations
            verdict.transcript = state.transcript
            verdict.records = state.flushed.count
            verdict.sent = state.ledger.count
        }
    }

    /// Shrinks the trial to the fewest faults that still violate the same invariant.
    func shrink(_ trial: Trial, planted: PlantedFault? = nil, timeLimit: Double = 60) async -> (Trial, Verdict) {
        var best = trial
        var verdict = await self.run(trial, planted: planted, timeLimit: timeLimit)
        var attempts = 0
        var hasShrunk = true
        while hasShrunk, attempts < 60 {
            hasShrunk = false
            for simpler in best.simpler {
                attempts += 1
                let next = await self.run(simpler, planted: planted, timeLimit: timeLimit)
                if !next.violations.isEmpty {
                    best = simpler
                    verdict = next
                    hasShrunk = true
                    break
                }
            }
        }
        return (best, verdict)
    }
}

/// One engine process on a deterministic executor.
private final class EngineIncarnation: Sendable {
    private struct State {
        var outcome: RunOutcome?
        var failure: String?
        var isOver = false
        var hasCrashed = false
        var footprints: Set<EngineEnvironment.Footprint> = []
        var places: [Int] = []
    }

    private let dependencies: EngineEnvironment
    private let driver: RunDriver
    private let history: [RunEvent]
    private let loom: DeterministicExecutor
    /// The plan's relevance data, set when distinct crash points are being recorded.
    private let view: PlanRelevance?
    private let state = Mutex(State())

    init(_ dependencies: EngineEnvironment, _ binding: RunBinding, number: Int, history: [RunEvent]) {
        self.dependencies = dependencies
        self.history = history
        self.loom = DeterministicExecutor(seed: dependencies.trial.seed &+ UInt64(number))
        self.view = dependencies.trial.crashes.isEmpty ? PlanRelevance(of: binding.plan) : nil
        let ports = EngineProcess(dependencies: dependencies, life: number)
        self.driver = RunDriver(
            binding: binding,
            dependencies: RunDriver.Dependencies(
                log: ports,
                commands: ports,
                requests: ports,
                probes: ports,
                messenger: ports,
                observer: ports,
                clock: ports
            ),
            // This window uses the real clock, but time is virtual here.
            batchWindow: .zero
        )
        var shadow = RunMachine(binding: binding)
        for event in history {
            _ = try? shadow.handle(event)
        }
        dependencies.state.withLock { state in
            state.shadow = shadow
            // An operator repeats a request if the engine crashed before accepting it.
            for doubt in shadow.doubts {
                state.queue.add(.settles(doubt.step, doubt.target), at: state.now + .minutes(1))
            }
        }
    }

    var outcome: RunOutcome? { self.state.withLock(\.outcome) }
    var failure: String? { self.state.withLock(\.failure) }
    var hasCrashed: Bool { self.state.withLock(\.hasCrashed) }
    var places: [Int] { self.state.withLock(\.places) }
    private var isOver: Bool { self.state.withLock(\.isOver) }

    /// Runs until the run ends or the engine crashes, and returns the number of jobs executed.
    func live(crashingBefore crash: Int?, limit: Int, timeLimit: Double) -> Int {
        let dependencies = self.dependencies
        Task(executorPreference: self.loom) {
            do {
                let outcome = try await self.driver.run(history: self.history)
                self.state.withLock { $0.outcome = outcome }
            } catch {
                self.state.withLock { $0.failure = "\(error)" }
            }
            self.state.withLock { $0.isOver = true }
        }
        var jobs = 0
        while !self.isOver, jobs < limit, dependencies.violations.isEmpty {
            if !self.loom.isIdle {
                jobs += 1
                self.notePlace(jobs)
                if jobs == crash {
                    self.end(timeLimit)
                    return jobs
                }
                self.loom.runOne(shuffled: dependencies.trial.reorders)
                continue
            }
            switch dependencies.advance() {
            case .happened(let happening): self.happen(happening)
            case .moved: break
            case .wake(let moment):
                guard dependencies.ring(moment, timeLimit: timeLimit), self.loom.waitForJob(timeLimit) else {
                    dependencies.complain("the engine sleeps past the moment at which it must wake")
                    break
                }
            case .nothing: dependencies.complain("the engine waits, and nothing will happen any more")
            }
        }
        if !self.isOver {
            self.end(timeLimit)
        }
        return jobs
    }

    private func notePlace(_ job: Int) {
        guard let view = self.view else {
            return
        }
        let footprint = self.dependencies.footprint(view)
        self.state.withLock { state in
            if state.footprints.insert(footprint).inserted {
                state.places.append(job)
            }
        }
    }

    /// Crashes the engine and lets its tasks wind down without affecting the simulated cluster.
    private func end(_ timeLimit: Double) {
        self.state.withLock { $0.hasCrashed = true }
        self.dependencies.crash()
        // Wake a driver that is waiting for an event. It then fails to persist the event.
        Task(executorPreference: self.loom) {
            _ = await self.driver.handle.submit { .cancelRequested(by: "nobody", because: "", at: $0) }
        }
        while !self.isOver {
            guard self.loom.waitForJob(timeLimit) else {
                break
            }
            self.loom.runOne(shuffled: false)
        }
        self.dependencies.wakeEveryone()
        while !self.loom.isIdle {
            self.loom.runOne(shuffled: false)
        }
        self.state.withLock { $0.outcome = nil }
    }

    private func happen(_ happening: EngineEnvironment.ClusterEvent) {
        switch happening {
        case .answers(let call):
            self.dependencies.state.withLock { $0.calls.removeValue(forKey: call) }?.resume()
        case .ends(let effect): self.dependencies.end(effect)
        case .fault(let fault): self.dependencies.state.withLock { $0.cluster.inject(fault.kind, fault.nodes) }
        case .votes(let step, let person):
            guard let gate = self.dependencies.state.withLock({ $0.gates[step] }) else {
                return
            }
            let vote = Vote(
                person: person.name,
                roles: person.roles,
                decision: person.answer == .deny ? .denied : .granted,
                digest: gate.digest,
                comment: ""
            )
            self.submit { .voted(step, vote, at: $0) }
        case .cancels: self.submit { .cancelRequested(by: "ada", because: "enough", at: $0) }
        case .settles(let step, let target):
            let happened = self.dependencies.state.withLock { state in
                state.ledger.last { $0.act.step == step && $0.act.target == target }.map {
                    state.happens.contains($0.act.effect)
                } ?? false
            }
            let word = Settlement(target: target, happened: happened, by: "ada", because: "I looked")
            self.submit { .settled(step, word, at: $0) }
        }
    }

    /// Submits an event to the engine.
    ///
    /// An accepted event must be in the journal from then on.
    private func submit(_ event: @escaping @Sendable (Instant) -> RunEvent) {
        let dependencies = self.dependencies
        let said = Box()
        let handle = self.driver.handle
        Task(executorPreference: self.loom) {
            let isTaken: Bool
            if dependencies.planted == .swallowCancel, case .cancelRequested = event(Instant(milliseconds: 0)) {
                said.value.withLock { $0 = dependencies.now }
                isTaken = true
            } else {
                isTaken = await handle.submit { moment in
                    said.value.withLock { $0 = moment }
                    return event(moment)
                }
            }
            guard isTaken, let moment = said.value.withLock({ $0 }) else {
                return
            }
            let record = event(moment).record
            dependencies.state.withLock { state in
                state.promised.append("\(record.kind) \(String(decoding: record.body, as: UTF8.self))")
            }
        }
    }
}

/// The time at which the engine accepted an event, shared between a task and the engine's callback.
private final class Box: Sendable {
    let value = Mutex<Instant?>(nil)
}
