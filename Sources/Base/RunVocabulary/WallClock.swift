// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// The wall clock of the engine.
///
/// Setting the system's time does not move it, so it also measures intervals.
package protocol WallClock: Sendable {
    var now: Instant { get }
    /// Sleeps until `moment`, or until the task is cancelled.
    func sleep(until moment: Instant) async
}

extension WallClock {
    /// Sleeps for `span`, and returns `false` if the task was cancelled.
    @discardableResult
    package func sleep(for span: Milliseconds) async -> Bool {
        await self.sleep(until: self.now + span)
        return !Task.isCancelled
    }
}
