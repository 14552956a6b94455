// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// The wall clock of the engine.
package protocol WallClock: Sendable {
    var now: Instant { get }
    /// Returns at the moment, or earlier by cancellation.
    func sleep(until moment: Instant) async
}
