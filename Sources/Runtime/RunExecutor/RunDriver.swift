// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
package import RunCore
package import RunPlan
package import RunPorts
package import RunVocabulary
package import SecretMasking

/// Drives one run against real hosts.
///
/// Each run has one task, which takes events from one inbox and is the only task that touches the machine. This type
/// alone implements the journal contract in ARCHITECTURE.md:
///
/// - An event is durable before its effects start. The machine may advance before the flush, because that has no side
///   effects. If the flush fails, the machine is discarded and the run stops.
/// - The *began* record is durable before a command's first byte is sent. It shares the flush of the event that caused
///   the command.
/// - Effects start after the flush, in the order that the machine returned them.
///
/// The flush of an event without effects may be delayed briefly for batching. This applies to the end of one of many
/// commands, which its host would report again after a crash. A wide step then needs a few flushes instead of one per
/// host.
package struct RunDriver: Sendable {
    package struct Dependencies: Sendable {
        package var log: any RunLog
        package var commands: any CommandRunner
        package var requests: any RequestRunner
        package var probes: any ProbeRunner
        package var messenger: any Notifier
        package var observer: any RunObserver
        package var clock: any WallClock
        package var secrets: RunSecrets
        /// Without it, no step that makes a secret is sent.
        package var keeper: (any SecretKeeper)?
        /// Called with the machine after each flush, before the effects start.
        package var onFlush: (@Sendable (RunMachine) async throws -> Void)?
        /// The longest that an approval request waits for its forecast, or `nil` for no forecasts.
        package var forecastTime: Milliseconds?
        package let recentOutput = RecentOutput()

        package init(
            log: any RunLog,
            commands: any CommandRunner,
            requests: any RequestRunner = NoRequests(),
            probes: any ProbeRunner,
            messenger: any Notifier,
            observer: any RunObserver,
            clock: any WallClock,
            secrets: RunSecrets = RunSecrets()
        ) {
            self.log = log
            self.commands = commands
            self.requests = requests
            self.secrets = secrets
            self.probes = probes
            self.messenger = messenger
            self.observer = observer
            self.clock = clock
        }
    }

    /// The maximum number of queued events, far above what operators and probes produce.
    private static let inboxLimit = 10_000

    let dependencies: Dependencies
    private let binding: RunBinding
    private let batchWindow: Milliseconds
    package let handle: Handle

    /// Creates a driver.
    ///
    /// `batchWindow` is how long the end of a command may wait to share a flush with others.
    package init(binding: RunBinding, dependencies: Dependencies, batchWindow: Milliseconds = Milliseconds(50)) {
        self.binding = binding
        self.dependencies = dependencies
        self.batchWindow = batchWindow
        self.handle = Handle(run: binding.run, limit: Self.inboxLimit)
    }

    /// A handle through which other parts of the engine submit events to a run and inspect it.
    package struct Handle: Sendable {
        package let run: RunID
        fileprivate let inbox: RunInbox

        fileprivate init(run: RunID, limit: Int) {
            self.run = run
            self.inbox = RunInbox(limit: limit)
        }

        /// Submits an event, and returns once it is durable and handled.
        ///
        /// Returns `false` if the run accepts no more events.
        package func submit(_ event: @escaping @Sendable (Instant) -> RunEvent) async -> Bool {
            await self.inbox.submit(event)
        }

        /// Stops accepting events.
        ///
        /// Pending submissions return `false`.
        package func close() {
            self.inbox.close(showing: nil)
        }

        /// Returns the machine's current or final state, or `nil` if the run was interrupted.
        package func snapshot() async -> RunMachine? {
            await self.inbox.inspect()
        }
    }

    /// Drives the run to its end, either from the start or from its journal.
    ///
    /// - Parameters:
    ///   - history: The durable events from before a restart.
    ///   - bindingDigest: The digest of the binding as it was stored, if it was read from the store.
    ///   - refusal: The reason to refuse a run that has not started.
    ///   - prelude: The events that such a run has missed, which are journaled together with its start.
    /// - Returns: The run's outcome.
    /// - Throws: A journal error or ``ReplayError``. The run then stops where it is and reports that.
    package func run(
        history: [RunEvent] = [],
        bindingDigest: String? = nil,
        refusal: String? = nil,
        prelude: [RunEvent] = []
    ) async throws -> RunOutcome {
        var position = Position(machine: RunMachine(recording: self.binding, digest: bindingDigest))
        var ended: RunMachine?
        defer { self.handle.inbox.close(showing: ended) }

        for event in history {
            do {
                _ = try position.machine.handle(event)
            } catch {
                throw ReplayError("record \(position.next) of run \(self.binding.run): \(error.message)")
            }
            position.next += 1
        }
        if let outcome = position.machine.outcome {
            ended = position.machine
            return outcome
        }
        let now = self.dependencies.clock.now
        let beginning = refusal.map { RunEvent.refused(reason: $0, at: now) } ?? .started(at: now)
        var batch = (history.isEmpty ? prelude + [beginning] : [.resumed(at: now)]).map { Input($0) }
        return try await withThrowingDiscardingTaskGroup { work in
            // When a run ends, only approval requests and flush timers can still be running.
            defer { work.cancelAll() }
            while true {
                try await self.take(batch, &position, &work)
                if let outcome = position.machine.outcome {
                    ended = position.machine
                    return outcome
                }
                repeat {
                    if position.held.isEmpty {
                        self.handle.inbox.show(position.machine)
                    }
                    batch = await self.next(wakeAt: position.machine.wakeAt)
                    if batch.isEmpty {
                        // The batching window has ended, or a snapshot was requested.
                        try await self.write(&position, &work)
                    }
                } while batch.isEmpty
            }
        }
    }

    /// A run's progress, in memory and on disk.
    private struct Position {
        var machine: RunMachine
        /// The number of the record that comes next.
        var next: Int64 = 1
        /// The events that the machine has handled but that are not yet journaled.
        var held: [JournalEntry] = []
        /// The time by which they must be journaled.
        private(set) var flushAt = Instant(milliseconds: 0)
        /// The running commands whose result can be recovered from their hosts' receipts.
        private var recoverable: Set<EffectID> = []
        /// The status last written to the run list, or `nil` until this engine has written it.
        private var listed: RunStatus?

        init(machine: RunMachine) {
            self.machine = machine
        }

        /// Returns the new status for the run list if it has changed.
        ///
        /// Each rewritten row is another page to flush.
        mutating func change(at moment: Instant) -> RunStatus? {
            let status = RunStatus(of: self.machine, at: moment)
            guard status.state != self.listed?.state || status.outcome != self.listed?.outcome else {
                return nil
            }
            self.listed = status
            return status
        }

        /// Records the steps, and returns whether their flush may wait.
        ///
        /// It may if they have no effects, can be recovered after a crash, and another flush will follow.
        mutating func mayWait(with steps: [JournalEntry], atMost window: Milliseconds, at now: Instant) -> Bool {
            if self.held.isEmpty {
                self.flushAt = now + window
            }
            var isHarmless = true
            for step in steps {
                isHarmless = self.isHarmless(step) && isHarmless
            }
            return isHarmless && !self.recoverable.isEmpty && self.held.count < RunDriver.heldLimit
                && now < self.flushAt
        }

        private mutating func isHarmless(_ step: JournalEntry) -> Bool {
            var isHarmless = false
            if case .ended(let effect, let report, _) = step.event, self.recoverable.remove(effect) != nil,
                case .exited = report.ending
            {
                isHarmless = true
            }
            for effect in step.effects {
                switch effect {
                case .note: break
                case .act(let act), .inquire(let act):
                    if act.repeating == .guarded {
                        self.recoverable.insert(act.effect)
                    }
                    isHarmless = false
                case .stop, .probe, .observe, .notify, .openGate, .closeGate, .finish: isHarmless = false
                }
            }
            return isHarmless
        }
    }

    /// The maximum number of events that wait for a shared flush.
    private static let heldLimit = 500

    private struct Input {
        var event: RunEvent
        var done: (@Sendable () -> Void)?

        init(_ event: RunEvent, done: (@Sendable () -> Void)? = nil) {
            self.event = event
            self.done = done
        }
    }

    /// Applies a batch of events to the machine.
    ///
    /// Unless the flush may wait, it then journals them and starts their effects.
    private func take(
        _ batch: [Input],
        _ position: inout Position,
        _ work: inout ThrowingDiscardingTaskGroup<any Error>
    ) async throws {
        var steps: [JournalEntry] = []
        for input in batch {
            var pending = [input.event]
            while !pending.isEmpty {
                let event = pending.removeFirst()
                let entry = try position.machine.entry(for: event)
                steps.append(entry)
                for act in entry.actions {
                    pending.append(.began(act.effect, at: event.moment))
                }
            }
        }
        try await self.addForecasts(to: &steps, &position.machine)
        let isFirst = position.held.isEmpty
        let mayWait = position.mayWait(with: steps, atMost: self.batchWindow, at: self.dependencies.clock.now)
        position.held += steps
        let answers = batch.compactMap(\.done)
        guard !mayWait || !answers.isEmpty else {
            if isFirst {
                work.addTask { [inbox = self.handle.inbox, clock = self.dependencies.clock, end = position.flushAt] in
                    await clock.sleep(until: end)
                    inbox.wake()
                }
            }
            return
        }
        try await self.write(&position, &work, answering: answers)
    }

    /// Gives each approval request its forecast, and adds the events that journal them in the same flush.
    private func addForecasts(to steps: inout [JournalEntry], _ machine: inout RunMachine) async throws {
        guard let time = self.dependencies.forecastTime else {
            return
        }
        var deadline: Instant?
        for index in steps.indices {
            for case (let place, .openGate(var gate)) in steps[index].effects.enumerated()
            where machine.canForecast(gate) {
                // A command of another branch has been cleared with fresh facts, and must not wait for probes.
                let hasCommand = steps.contains { if case .began = $0.event { true } else { false } }
                let end = deadline ?? self.dependencies.clock.now + (hasCommand ? self.batchWindow : time)
                deadline = end
                let (text, answers) = await self.dependencies.forecast(at: gate, of: machine, by: end)
                gate.forecast = text
                steps[index].effects[place] = .openGate(gate)
                let event = RunEvent.forecasted(
                    gate.step,
                    text: text,
                    answers: answers,
                    at: steps[steps.count - 1].event.moment
                )
                steps.append(try machine.entry(for: event))
            }
        }
    }

    /// Journals the pending events, then starts their effects.
    private func write(
        _ position: inout Position,
        _ work: inout ThrowingDiscardingTaskGroup<any Error>,
        answering answers: [@Sendable () -> Void] = []
    ) async throws {
        guard let last = position.held.last else {
            return
        }
        var steps = position.held
        position.held = []
        steps[steps.count - 1].position = position.machine.position
        let change = position.change(at: last.event.moment)
        try await self.dependencies.log.append(steps, to: self.binding.run, from: position.next, update: change)
        position.next += Int64(steps.count)
        try await self.dependencies.onFlush?(position.machine)
        for step in steps {
            if case .ended(let effect, _, _) = step.event {
                self.dependencies.recentOutput.remove(effect)
            }
            self.announce(step)
        }
        for answer in answers {
            answer()
        }
        for effect in steps.flatMap(\.effects) {
            self.start(effect, &work)
        }
    }

    /// Passes a durable entry to the observer.
    func announce(_ entry: JournalEntry) {
        self.dependencies.observer.happened(entry.event, in: self.binding.run)
        for effect in entry.effects {
            self.dependencies.observer.decided(effect, at: entry.event.moment, in: self.binding.run)
        }
    }

    /// Waits for events or for the machine's next wake-up time.
    private func next(wakeAt: Instant?) async -> [Input] {
        let inbox = self.handle.inbox
        let clock = self.dependencies.clock
        if let wakeAt {
            if wakeAt <= clock.now, !inbox.hasWaiting {
                return [Input(.clockReached(at: max(wakeAt, clock.now)))]
            }
            inbox.arm(wakeAt) { await clock.sleep(until: wakeAt) }
        }
        let waiting = await inbox.take()
        let now = clock.now
        var inputs = waiting.map { entry in Input(entry.event(now), done: entry.done) }
        if let wakeAt, now >= wakeAt {
            // Handle the timer first, so that a later event cannot start something that the timer would have ended.
            inputs.insert(Input(.clockReached(at: now)), at: 0)
        }
        return inputs
    }

    private func start(_ effect: RunEffect, _ work: inout ThrowingDiscardingTaskGroup<any Error>) {
        let dependencies = self.dependencies
        let inbox = self.handle.inbox
        let inventory = self.binding.inventory
        switch effect {
        case .act(let act):
            // Start immediately, so that the first byte is sent without waiting for a free pool thread.
            work.addImmediateTask { [run = self.binding.run] in
                let report = await dependencies.execute(act, in: inventory) { output in
                    dependencies.observer.printed(output, in: run)
                }
                inbox.post { .ended(act.effect, report.maskingCause(of: act), at: $0) }
            }
        case .inquire(let act):
            work.addTask {
                let report = await dependencies.inquire(act, in: inventory)
                inbox.post { .ended(act.effect, report.maskingCause(of: act), at: $0) }
            }
        case .stop(let effect):
            work.addTask {
                if await !dependencies.requests.stop(effect) {
                    await dependencies.commands.stop(effect)
                }
            }
        case .probe(let request, let order):
            work.addTask {
                let reports = dependencies.secrets.mask(await dependencies.probes.probe(order, in: inventory))
                inbox.post { .probed(request, reports: reports, at: $0) }
            }
        case .observe(let request, let nodes):
            work.addTask {
                let reports = dependencies.secrets.mask(await dependencies.probes.observe(nodes, in: inventory))
                inbox.post { .observed(request, reports: reports, at: $0) }
            }
        case .notify(let notice):
            work.addTask { [binding = self.binding] in
                let deliveries = await dependencies.messenger.notify(notice, of: binding, at: dependencies.clock.now)
                inbox.post { .notified(notice.id, deliveries: deliveries, at: $0) }
            }
        case .openGate(let gate):
            guard !gate.channels.isEmpty else {
                return
            }
            work.addTask { [binding = self.binding] in
                let notice = Notice(asking: gate, of: binding)
                let deliveries = await dependencies.messenger.notify(notice, of: binding, at: dependencies.clock.now)
                if deliveries.contains(where: { $0.problem != nil }) {
                    inbox.post { .notified(notice.id, deliveries: deliveries, at: $0) }
                }
            }
        case .closeGate, .note, .finish: break
        }
    }
}
