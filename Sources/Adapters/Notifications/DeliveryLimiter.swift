// Selfheal
// SPDX-License-Identifier: Apache-2.0

internal import Synchronization

/// Limits the concurrent deliveries of one channel, and queues the rest.
final class DeliveryLimiter: Sendable {
    /// The maximum number of concurrent deliveries.
    static let limit = 4
    /// The maximum number of queued deliveries.
    ///
    /// Further ones are rejected.
    static let waitingLimit = 64

    enum Entrance: Hashable, Sendable {
        case entered
        case rejected
        case timedOut
        case cancelled
    }

    private struct Waiter {
        let number: Int
        let continuation: CheckedContinuation<Bool, Never>
    }

    private struct State {
        var free = DeliveryLimiter.limit
        /// The number of deliveries that are queued or about to be.
        var queued = 0
        var waiters: [Waiter] = []
        /// The waiters that were cancelled before they joined the queue.
        var cancelled: Set<Int> = []
        var nextNumber = 0
    }

    private let state = Mutex(State())

    /// Acquires a slot, waiting for at most `patience`.
    ///
    /// A caller that gets ``Entrance/entered`` must call ``leave()``.
    func enter<C: Clock<Duration>>(timeLimit: Duration, clock: C) async -> Entrance {
        let isFree = self.state.withLock { state -> Bool? in
            if state.free > 0 {
                state.free -= 1
                return true
            }
            guard state.queued < Self.waitingLimit else { return nil }
            state.queued += 1
            return false
        }
        switch isFree {
        case true?: return .entered
        case nil: return .rejected
        case false?: break
        }
        defer { self.state.withLock { $0.queued -= 1 } }
        return await withTaskGroup(of: Entrance.self) { group in
            group.addTask { await self.wait() ? .entered : .cancelled }
            group.addTask {
                try? await clock.sleep(for: timeLimit)
                return .timedOut
            }
            let first = await group.next() ?? .cancelled
            group.cancelAll()
            // A slot may have been granted just as the wait timed out. The caller then owns it and must release it.
            let second = await group.next() ?? .cancelled
            if first == .entered || second == .entered { return .entered }
            return Task.isCancelled ? .cancelled : .timedOut
        }
    }

    /// Releases the slot to the first waiter.
    func leave() {
        let next = self.state.withLock { state -> Waiter? in
            guard state.waiters.isEmpty else { return state.waiters.removeFirst() }
            state.free += 1
            return nil
        }
        next?.continuation.resume(returning: true)
    }

    /// Returns `false` if the task was cancelled before its turn came.
    private func wait() async -> Bool {
        let number = self.state.withLock { state in
            state.nextNumber += 1
            return state.nextNumber
        }
        // Remove the entry of a task that was cancelled after its slot was granted, because nothing else would.
        defer { self.state.withLock { _ = $0.cancelled.remove(number) } }
        return await withTaskCancellationHandler {
            await withCheckedContinuation { continuation in
                let answer = self.state.withLock { state -> Bool? in
                    if state.cancelled.remove(number) != nil { return false }
                    if state.free > 0 {
                        state.free -= 1
                        return true
                    }
                    state.waiters.append(Waiter(number: number, continuation: continuation))
                    return nil
                }
                if let answer { continuation.resume(returning: answer) }
            }
        } onCancel: {
            let waiter = self.state.withLock { state -> Waiter? in
                guard let index = state.waiters.firstIndex(where: { $0.number == number }) else {
                    state.cancelled.insert(number)
                    return nil
                }
                return state.waiters.remove(at: index)
            }
            waiter?.continuation.resume(returning: false)
        }
    }
}
