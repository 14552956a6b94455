// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunCore
import RunVocabulary
import Synchronization

/// A run's single event queue, which preserves arrival order.
final class RunInbox: Sendable {
    struct Entry: Sendable {
        let event: @Sendable (Instant) -> RunEvent
        let done: (@Sendable () -> Void)?
    }

    private struct State {
        var entries: [Entry] = []
        var waiter: CheckedContinuation<Void, Never>?
        var isClosed = false
        var wasWoken = false
        /// The callers that wait for a snapshot.
        var snapshotWaiters: [CheckedContinuation<RunMachine?, Never>] = []
        /// The final machine of an ended run.
        var last: RunMachine?
        var alarm: Task<Void, Never>?
        var alarmAt: Instant?
    }

    private let limit: Int
    private let state = Mutex(State())

    init(limit: Int) {
        self.limit = limit
    }

    /// Enqueues the result of one of the run's own effects.
    ///
    /// No limit applies, because the machine bounds their number.
    func post(_ event: @escaping @Sendable (Instant) -> RunEvent) {
        self.add(Entry(event: event, done: nil), bounded: false)
    }

    /// Enqueues an operator's event, and waits until it is durable and handled.
    ///
    /// - Returns: Whether the run accepted it. An ended run or a full inbox does not.
    func submit(_ event: @escaping @Sendable (Instant) -> RunEvent) async -> Bool {
        await withCheckedContinuation { continuation in
            let answer = OneAnswer(continuation)
            if !self.add(Entry(event: event, done: { answer.give(true) }), bounded: true, refusal: answer) {
                answer.give(false)
            }
        }
    }

    private final class OneAnswer: Sendable {
        private let continuation: Mutex<CheckedContinuation<Bool, Never>?>

        init(_ continuation: CheckedContinuation<Bool, Never>) {
            self.continuation = Mutex(continuation)
        }

        func give(_ answer: Bool) {
            self.continuation.withLock { continuation -> CheckedContinuation<Bool, Never>? in
                defer { continuation = nil }
                return continuation
            }?.resume(returning: answer)
        }

        deinit {
            self.give(false)
        }
    }

    @discardableResult
    private func add(_ entry: Entry, bounded: Bool, refusal: OneAnswer? = nil) -> Bool {
        let (isAdded, waiter) = self.state.withLock { state -> (Bool, CheckedContinuation<Void, Never>?) in
            guard !state.isClosed, !bounded || state.entries.count < self.limit else {
                return (false, nil)
            }
            state.entries.append(entry)
            defer { state.waiter = nil }
            return (true, state.waiter)
        }
        waiter?.resume()
        return isAdded
    }

    var hasWaiting: Bool {
        self.state.withLock { !$0.entries.isEmpty }
    }

    /// Returns all queued entries, suspending until there is an entry, a snapshot request or an alarm.
    func take() async -> [Entry] {
        await withCheckedContinuation { (continuation: CheckedContinuation<Void, Never>) in
            let isReady = self.state.withLock { state in
                guard state.entries.isEmpty, state.snapshotWaiters.isEmpty, !state.wasWoken, !state.isClosed else {
                    return true
                }
                state.waiter = continuation
                return false
            }
            if isReady {
                continuation.resume()
            }
        }
        return self.state.withLock { state in
            state.wasWoken = false
            defer { state.entries = [] }
            return state.entries
        }
    }

    /// Sets the alarm to fire when `sleep` returns, and cancels any alarm for another time.
    func arm(_ moment: Instant, _ sleep: @escaping @Sendable () async -> Void) {
        let isArmed = self.state.withLock { $0.alarmAt == moment }
        guard !isArmed else {
            return
        }
        let alarm = Task {
            await sleep()
            guard !Task.isCancelled else {
                return
            }
            self.ring(moment)
        }
        self.state.withLock { state in
            state.alarm?.cancel()
            state.alarm = alarm
            state.alarmAt = moment
        }
    }

    /// Wakes the consumer, even if there are no events.
    func wake() {
        self.state.withLock { state -> CheckedContinuation<Void, Never>? in
            state.wasWoken = true
            defer { state.waiter = nil }
            return state.waiter
        }?.resume()
    }

    private func ring(_ moment: Instant) {
        self.state.withLock { state -> CheckedContinuation<Void, Never>? in
            state.wasWoken = true
            if state.alarmAt == moment {
                state.alarmAt = nil
            }
            defer { state.waiter = nil }
            return state.waiter
        }?.resume()
    }

    /// Returns a snapshot of the machine with all handled events durable, or `nil` if the run was interrupted or too
    /// many callers are waiting.
    ///
    /// Snapshots are taken only on request, because a retained copy would force each event to copy all earlier step
    /// results.
    func inspect() async -> RunMachine? {
        await withCheckedContinuation { (continuation: CheckedContinuation<RunMachine?, Never>) in
            let (isQueued, last, waiter) = self.state.withLock {
                state -> (Bool, RunMachine?, CheckedContinuation<Void, Never>?) in
                guard !state.isClosed, state.snapshotWaiters.count < self.limit else {
                    return (false, state.last, nil)
                }
                state.snapshotWaiters.append(continuation)
                defer { state.waiter = nil }
                return (true, nil, state.waiter)
            }
            if !isQueued {
                continuation.resume(returning: last)
            }
            waiter?.resume()
        }
    }

    /// Passes the machine to all waiting snapshot callers.
    func show(_ machine: RunMachine) {
        let snapshotWaiters = self.state.withLock { state in
            defer { state.snapshotWaiters = [] }
            return state.snapshotWaiters
        }
        for inspect in snapshotWaiters {
            inspect.resume(returning: machine)
        }
    }

    /// Stops accepting events, and fails the pending submissions.
    ///
    /// - Parameter machine: The snapshot to return from now on, or `nil` if its events may not be durable.
    func close(showing machine: RunMachine?) {
        let (entries, snapshotWaiters) = self.state.withLock {
            state -> ([Entry], [CheckedContinuation<RunMachine?, Never>]) in
            // A second close keeps the first snapshot.
            state.last = state.isClosed ? state.last : machine
            state.isClosed = true
            state.alarm?.cancel()
            state.alarm = nil
            defer {
                state.entries = []
                state.snapshotWaiters = []
            }
            return (state.entries, state.snapshotWaiters)
        }
        for inspect in snapshotWaiters {
            inspect.resume(returning: machine)
        }
        // Dropping an entry completes its submission with `false`.
        _ = consume entries
    }
}
