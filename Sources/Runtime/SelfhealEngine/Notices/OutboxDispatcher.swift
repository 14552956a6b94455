// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import Outbox
package import RunStorage
package import RunVocabulary
import Synchronization

/// Runs an ``OutboxScheduler``: reads new rows, stores its decisions and makes the attempts.
///
/// After a store failure it continues in memory, so that the daemon can still notify operators of that failure.
package final class OutboxDispatcher: Sendable {
    package struct Channels: Sendable {
        var policies: [String: ChannelPolicy]
        var attempt: @Sendable (OutboxRow, _ state: String?) async -> DeliveryAttempt

        package init(
            policies: [String: ChannelPolicy],
            attempt: @escaping @Sendable (OutboxRow, _ state: String?) async -> DeliveryAttempt
        ) {
            self.policies = policies
            self.attempt = attempt
        }

        var withFollowUps: Set<String> { Set(self.policies.filter(\.value.wantsFollowUps).keys) }
    }

    package enum Event: Sendable {
        case delivery(OutboxEvent)
        /// The outbox could not be read, and is read again after a pause.
        case unreadable(String)
    }

    /// The work that has arrived since the loop's last pass.
    private struct Inbox {
        var hasNewRows = false
        var cancelledKeys: Set<String> = []
        /// New rows that the store did not accept.
        var unstored: [OutboxRow] = []
        var results: [(row: OutboxRow, attempt: DeliveryAttempt)] = []
        /// The callers of ``OutboxDispatcher/drain(within:)``.
        var drains: [AsyncStream<Void>.Continuation] = []
    }

    private struct State {
        var channels: Channels
        var inbox = Inbox(hasNewRows: true)
        var task: Task<Void, Never>?
        var observer: (@Sendable (Event) -> Void)?
        /// The callers that wait for a row's first result, by the row's id and a number of their own.
        var waiters: [String: [Int: AsyncStream<OutboxRow>.Continuation]] = [:]
        var waiterCount = 0
    }

    private static let readPause = Milliseconds.seconds(5)

    private let store: any OutboxStore
    let clock: any WallClock
    private let state: Mutex<State>
    private let wakeUps = AsyncStream.makeStream(of: Void.self, bufferingPolicy: .bufferingNewest(1))

    package init(store: any OutboxStore, clock: any WallClock, channels: Channels) {
        self.store = store
        self.clock = clock
        self.state = Mutex(State(channels: channels))
    }

    var channels: Channels {
        get { self.state.withLock { $0.channels } }
        set { self.change { $0.channels = newValue } }
    }

    /// Starts delivering, unless that has been done.
    package func start(observer: (@Sendable (Event) -> Void)? = nil) {
        self.state.withLock { state in
            // Every run calls this. Passing the stored closure through '??' would wrap it in another thunk each time.
            if let observer {
                state.observer = observer
            }
            state.task = state.task ?? Task { await self.run() }
        }
    }

    /// Aborts the attempts in progress without recording them, and returns the task that is ending.
    @discardableResult
    package func stop() -> Task<Void, Never>? {
        let task = self.state.withLock { state in
            state.observer = nil
            return state.task
        }
        task?.cancel()
        return task
    }

    /// Stores changes that accompany no other write; if the store has failed, the new rows are sent anyway.
    package func submit(_ changes: OutboxChanges) async {
        guard !changes.isEmpty else {
            return
        }
        do {
            try await self.store.changeOutbox(changes)
            self.didStore(changes)
        } catch {
            self.change { $0.inbox.unstored += changes.added.filter { !$0.channel.isEmpty } }
        }
    }

    /// Takes note of changes that have become durable.
    package func didStore(_ changes: OutboxChanges) {
        guard !changes.added.isEmpty || !changes.cancelled.isEmpty else {
            return
        }
        self.change { state in
            state.inbox.hasNewRows = true
            state.inbox.cancelledKeys.formUnion(changes.cancelled.keys)
        }
    }

    /// Waits until every due row has a first result and no attempt is in progress, or until the time is over.
    package func drain(within limit: Milliseconds) async {
        let (stream, continuation) = AsyncStream.makeStream(of: Void.self)
        self.change { $0.inbox.drains.append(continuation) }
        _ = await self.first(of: stream, ending: continuation, at: self.clock.now + limit)
    }

    /// Waits for the first result of a row, or of the summary that replaced it; returns `nil` at the deadline.
    package func result(of id: String, before deadline: Instant) async -> OutboxRow? {
        let (stream, continuation) = AsyncStream.makeStream(of: OutboxRow.self)
        let number = self.state.withLock { state in
            state.waiterCount += 1
            state.waiters[id, default: [:]][state.waiterCount] = continuation
            return state.waiterCount
        }
        var row = await self.storedResult(of: id)
        if row == nil {
            row = await self.first(of: stream, ending: continuation, at: deadline)
        }
        if row == nil, !Task.isCancelled {
            // The loop never sees a row that was cancelled before it was read.
            row = await self.storedResult(of: id)
        }
        self.state.withLock { state in
            state.waiters[id]?[number] = nil
            if state.waiters[id]?.isEmpty == true {
                state.waiters[id] = nil
            }
        }
        guard let summary = row?.summary else {
            return row
        }
        return await self.result(of: summary, before: deadline)
    }

    private func storedResult(of id: String) async -> OutboxRow? {
        try? await self.store.outbox(.id(id)).first(where: \.hasResult)
    }

    private func first<Value: Sendable>(
        of stream: AsyncStream<Value>,
        ending continuation: AsyncStream<Value>.Continuation,
        at deadline: Instant
    ) async -> Value? {
        let timer = Task {
            await self.clock.sleep(until: deadline)
            continuation.finish()
        }
        defer { timer.cancel() }
        return await stream.first { _ in true }
    }

    private func change(_ body: (inout State) -> Void) {
        self.state.withLock { body(&$0) }
        self.wakeUps.continuation.yield()
    }

    // MARK: The loop

    private func run() async {
        var scheduler = OutboxScheduler(policies: [:], statuses: (try? await self.store.channelStatuses()) ?? [:])
        var lastNumber: Int64 = 0
        var drains: [AsyncStream<Void>.Continuation] = []
        var timer: (at: Instant, task: Task<Void, Never>)?
        self.wakeUps.continuation.yield()
        await withDiscardingTaskGroup { attempts in
            for await _ in self.wakeUps.stream where !Task.isCancelled {
                let (inbox, channels, observer) = self.state.withLock { state in
                    defer { state.inbox = Inbox() }
                    return (state.inbox, state.channels, state.observer)
                }
                scheduler.policies = channels.policies
                drains += inbox.drains
                var hasRead = true
                do {
                    try await self.read(inbox, after: &lastNumber, into: &scheduler, channels)
                } catch {
                    hasRead = false
                    observer?(.unreadable(EngineError(describing: error).message))
                    self.state.withLock { state in
                        state.inbox.hasNewRows = true
                        state.inbox.cancelledKeys.formUnion(inbox.cancelledKeys)
                    }
                }
                let now = self.clock.now
                scheduler.add(inbox.unstored, at: now)
                for result in inbox.results {
                    scheduler.finish(result.row, result.attempt, at: now)
                }
                let decisions = scheduler.advance(to: now)
                await self.submit(decisions.changes)
                self.publish(decisions, to: observer)
                for row in decisions.sends {
                    _ = attempts.addTaskUnlessCancelled { await self.attempt(row, on: channels) }
                }
                if decisions.isSettled, self.state.withLock({ $0.inbox.unstored.isEmpty && !$0.inbox.hasNewRows }) {
                    for drain in drains {
                        drain.finish()
                    }
                    drains = []
                }
                let wakeAt = [decisions.wakeAt, hasRead ? nil : now + Self.readPause].compactMap { $0 }.min()
                if wakeAt != timer?.at {
                    timer?.task.cancel()
                    timer = wakeAt.map { ($0, self.wake(at: $0)) }
                }
            }
        }
        timer?.task.cancel()
    }

    private func wake(at moment: Instant) -> Task<Void, Never> {
        Task {
            await self.clock.sleep(until: moment)
            if !Task.isCancelled {
                self.wakeUps.continuation.yield()
            }
        }
    }

    /// Passes new and cancelled rows to the scheduler, and addresses the follow-ups.
    private func read(
        _ inbox: Inbox,
        after lastNumber: inout Int64,
        into scheduler: inout OutboxScheduler,
        _ channels: Channels
    ) async throws {
        guard inbox.hasNewRows else {
            return
        }
        var hasCopies = true
        // The copies of a follow-up must be queued before a later message of its incident is sent.
        while hasCopies {
            let rows = try await self.store.pendingRows(after: lastNumber)
            let followUps = try await self.addressingFollowUps(among: rows, to: channels.withFollowUps)
            await self.submit(followUps)
            scheduler.add(rows.filter { !$0.channel.isEmpty }, at: self.clock.now)
            (lastNumber, hasCopies) = (rows.last?.number ?? lastNumber, !followUps.added.isEmpty)
        }
        for key in inbox.cancelledKeys {
            // A fallback's copy may have been stored just after the cancellation.
            let cancelled = try await self.store.outbox(.escalation(key))
                .filter { $0.state == .cancelled || $0.fallbackOf != nil }
            scheduler.withdraw(cancelled, at: self.clock.now)
        }
    }

    private func addressingFollowUps(among rows: [OutboxRow], to channels: Set<String>) async throws -> OutboxChanges {
        var followUps = OutboxChanges()
        for incident in Set(rows.filter { $0.channel.isEmpty || $0.fallbackOf != nil }.map(\.message.incident)) {
            let history = try await self.store.outbox(.incident(incident))
            // A follow-up that arrived after these rows is addressed in the next pass.
            let known = history.filter { $0.number <= rows.last?.number ?? 0 }
            followUps.addressFollowUps(in: known, to: channels, at: self.clock.now)
        }
        return followUps
    }

    private func publish(_ decisions: OutboxScheduler.Decisions, to observer: (@Sendable (Event) -> Void)?) {
        for event in decisions.events {
            observer?(.delivery(event))
        }
        for row in decisions.changes.updated where row.hasResult {
            for waiter in self.state.withLock({ $0.waiters[row.id] ?? [:] }).values {
                waiter.yield(row)
            }
        }
    }

    private func attempt(_ row: OutboxRow, on channels: Channels) async {
        let attempt: DeliveryAttempt
        do {
            let thread = try await self.store.outboxThread(channel: row.channel, incident: row.message.incident)
            let isSkipped = thread == nil && row.message.kind.isFollowUp
            attempt = isSkipped ? DeliveryAttempt(.skipped) : await channels.attempt(row, thread?.state)
        } catch {
            // A message outside its thread is better than none.
            attempt = await channels.attempt(row, nil)
        }
        self.change { $0.inbox.results.append((row, attempt)) }
    }
}
