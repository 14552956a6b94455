// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Synchronization

/// Suspends tasks until it is opened, and then stays open.
final class Latch: Sendable {
    /// `nil` once it is open.
    private let waiters = Mutex<[AsyncStream<Never>.Continuation]?>([])

    func open() {
        for waiter in self.waiters.withLock({ $0.take() }) ?? [] {
            waiter.finish()
        }
    }

    /// Returns when it is open, or when the task is cancelled.
    func wait() async {
        let stream: AsyncStream<Never>? = self.waiters.withLock { waiters in
            waiters == nil ? nil : AsyncStream { waiters?.append($0) }
        }
        if let stream {
            for await _ in stream {}
        }
    }
}
