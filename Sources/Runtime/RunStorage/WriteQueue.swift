// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Synchronization

/// Queues the writes of many callers, and hands them to a store's only writer in groups that share a transaction.
///
/// The first failure is final: the failed group may or may not be durable, which only reopening the store can determine.
package final class WriteQueue: Sendable {
    package typealias Completion = @Sendable (StoreError?) -> Void

    package struct Call: Sendable {
        package let work: StoreWrite
        package let completion: Completion
    }

    fileprivate struct Inbox {
        var pending: [Call] = []
        /// Callers that wait for room in `pending`.
        var waiting: [CheckedContinuation<Void, Never>] = []
        var isDraining = false
        /// The number of times that the writer has asked for a group.
        var turns = 0
        /// The alerts in the open transaction whose answers are expected shortly.
        var unanswered: Set<Int64> = []
        /// Whether the open transaction waits for those answers.
        var isWaitingForAnswers = false
        /// Set once, never cleared: a failed write, or the store was closed.
        var fault: StoreError?
    }

    private let inbox = Mutex(Inbox())
    private let wake: @Sendable () -> Void

    /// `wake` is called when work arrives for an open transaction that waits, or when no more is expected.
    package init(wake: @escaping @Sendable () -> Void = {}) {
        self.wake = wake
    }

    /// Returns when the work is durable, or throws if it was refused.
    ///
    /// Cancellation does not end the wait, because the caller must learn whether its record is durable.
    /// `startDrain` is called if the writer is idle.
    package func perform(_ work: StoreWrite, startDrain: () -> Void) async throws(StoreError) {
        await self.waitForCapacity()
        let refusal = await withCheckedContinuation { (continuation: CheckedContinuation<StoreError?, Never>) in
            self.submit(work, startDrain) { continuation.resume(returning: $0) }
        }
        if let refusal {
            throw refusal
        }
    }

    /// Keeps the transaction open for the answers to these alerts.
    ///
    /// Work in that transaction calls this.
    package func expectAnswers(to alerts: [Int64]) {
        self.inbox.withLock { $0.unanswered.formUnion(alerts) }
    }

    /// Declares that these alerts get no answer yet, so that the flush need not wait.
    package func leaveUnanswered(_ alerts: [Int64]) {
        self.inbox.withLock { inbox in
            inbox.unanswered.subtract(alerts)
            self.endWait(&inbox)
        }
    }

    package var fault: StoreError? {
        self.inbox.withLock { $0.fault }
    }

    /// A number that changes whenever the writer makes progress; `nil` while it is idle or has failed.
    package var currentWrite: Int? {
        self.inbox.withLock { $0.isDraining && $0.fault == nil ? $0.turns : nil }
    }

    package var isBusy: Bool {
        self.inbox.withLock { !$0.pending.isEmpty }
    }

    /// Refuses new work; the accepted work is still written.
    package func close(with error: StoreError) {
        self.inbox.withLock { $0.fault = $0.fault ?? error }
    }

    /// Refuses new work, and fails the work that is still queued.
    package func fail(with fault: StoreError) {
        let (behind, waiting) = self.inbox.withLock { inbox in
            inbox.fault = fault
            defer {
                inbox.pending = []
                inbox.waiting = []
            }
            return (inbox.pending, inbox.waiting)
        }
        for continuation in waiting {
            continuation.resume()
        }
        for call in behind {
            call.completion(fault)
        }
    }

    private func waitForCapacity() async {
        await withCheckedContinuation { (continuation: CheckedContinuation<Void, Never>) in
            let hasRoom = self.inbox.withLock { inbox in
                guard inbox.pending.count >= JournalLimits.pendingCalls, inbox.fault == nil else {
                    return true
                }
                inbox.waiting.append(continuation)
                return false
            }
            if hasRoom {
                continuation.resume()
            }
        }
    }

    private func submit(_ work: StoreWrite, _ startDrain: () -> Void, completion: @escaping Completion) {
        let (fault, mustStart) = self.inbox.withLock { inbox -> (StoreError?, Bool) in
            if let fault = inbox.fault {
                return (fault, false)
            }
            inbox.pending.append(Call(work: work, completion: completion))
            inbox.unanswered.subtract(work.answeredAlerts)
            self.endWait(&inbox)
            defer { inbox.isDraining = true }
            return (nil, !inbox.isDraining)
        }
        if let fault {
            completion(fault)
        } else if mustStart {
            startDrain()
        }
    }

    private func endWait(_ inbox: inout Inbox) {
        if inbox.isWaitingForAnswers, inbox.hasJoinableWork || inbox.unanswered.isEmpty {
            inbox.isWaitingForAnswers = false
            self.wake()
        }
    }

    /// Returns the calls for the next transaction, or `nil` if there are none.
    ///
    /// The next caller then restarts the drain.
    package func nextGroup() -> [Call]? {
        let group = self.inbox.withLock { inbox in
            let group = inbox.take(beside: [])
            inbox.isDraining = !group.isEmpty
            inbox.turns &+= 1
            return group
        }
        self.admit(group.count)
        return group.isEmpty ? nil : group
    }

    /// Waits for calls that can join the open transaction while it expects answers to its alerts.
    ///
    /// Returns none when it is time to commit. `wait` blocks until `wake` is called, or returns `false` at its time limit.
    package func joiningCalls(to group: [Call], wait: () -> Bool) -> [Call] {
        repeat {
            let (calls, mustWait) = self.inbox.withLock { inbox in
                let calls = inbox.take(beside: group)
                inbox.isWaitingForAnswers = calls.isEmpty && !inbox.hasJoinableWork && !inbox.unanswered.isEmpty
                return (calls, inbox.isWaitingForAnswers)
            }
            guard mustWait else {
                self.admit(calls.count)
                return calls
            }
        } while wait()
        return []
    }

    /// Ends the wait for answers, because the open transaction is about to be committed.
    package func stopExpectingAnswers() {
        self.inbox.withLock { $0.unanswered = [] }
    }

    /// Admits as many waiting callers as there is now room for.
    private func admit(_ count: Int) {
        let admitted = self.inbox.withLock { inbox in
            let admitted = inbox.waiting.prefix(count)
            inbox.waiting.removeFirst(admitted.count)
            return admitted
        }
        for continuation in admitted {
            continuation.resume()
        }
    }
}

extension WriteQueue.Inbox {
    /// Whether any pending call may join an open transaction that has room.
    fileprivate var hasJoinableWork: Bool {
        self.pending.contains { $0.work.mayJoin }
    }

    /// Removes the calls that fit into the transaction beside `group`.
    ///
    /// The first call always fits.
    fileprivate mutating func take(beside group: [WriteQueue.Call]) -> [WriteQueue.Call] {
        var weight = group.reduce(StoreWrite.Weight(records: 0, bytes: 0)) { $0 + $1.work.weight }
        var taken: [WriteQueue.Call] = []
        var left: [WriteQueue.Call] = []
        for (index, call) in self.pending.enumerated() {
            guard group.isEmpty || call.work.mayJoin else {
                left.append(call)
                continue
            }
            weight = weight + call.work.weight
            guard group.isEmpty && taken.isEmpty || weight.fitsTransaction else {
                left += self.pending[index...]
                break
            }
            taken.append(call)
        }
        self.pending = left
        return taken
    }
}
