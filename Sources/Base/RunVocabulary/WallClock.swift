// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// The wall clock of the engine.
package protocol WallClock: Sendable {
    var now: Instant { get }
    /// Sleeps until `moment`, or until the task is cancelled.
    func sleep(until moment: Instant) async
}
