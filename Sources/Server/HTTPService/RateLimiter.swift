// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// A token bucket for each client, in bounded memory.
///
/// A bucket is stored as the time at which it is full again (the generic cell rate algorithm), so a full one needs no entry.
package struct RateLimiter<Client: Hashable & Sendable>: Sendable {
    private let capacity: Int
    /// The buckets that are not full; the clients beyond the capacity share the one for `nil`.
    private var fullAt: [Client?: ContinuousClock.Instant] = [:]
    private var nextSweep: ContinuousClock.Instant?

    package init(capacity: Int) {
        self.capacity = capacity
    }

    package var count: Int { self.fullAt.count }

    /// Takes a token, or returns the time until there is one.
    package mutating func delay(
        for client: Client,
        perMinute: Int,
        burst: Int,
        at now: ContinuousClock.Instant
    ) -> Duration? {
        if self.fullAt.count >= self.capacity, now >= self.nextSweep ?? now {
            self.fullAt = self.fullAt.filter { $0.value > now }
            self.nextSweep = now + .seconds(1)
        }
        let key = self.fullAt.count < self.capacity || self.fullAt[client] != nil ? client : nil
        let interval = Duration.seconds(60) / perMinute
        // The upper bound matters after a reload has raised the rate.
        let debt = min(max((self.fullAt[key] ?? now) - now, .zero), interval * burst)
        let delay = debt - interval * (burst - 1)
        self.fullAt[key] = now + debt + (delay > .zero ? .zero : interval)
        return delay > .zero ? delay : nil
    }
}
