// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunVocabulary

/// Decides how the daemon responds to `monitoring.memory_limit_mb`: it sheds caches, and then slows probes.
///
/// Runs, alerts and notifications are never refused for lack of memory.
package struct MemoryGovernor: Hashable, Sendable {
    package enum Response: Hashable, Sendable {
        /// `isFirst` is false while the memory stays above the limit.
        case shedCaches(isFirst: Bool)
        /// Multiply the probe intervals by this factor.
        case slowProbes(Int)
        case recover(wasSlowed: Bool)
    }

    /// The time that shedding gets to take effect, before probes are slowed.
    private static let shedWait = Milliseconds.seconds(2)
    /// The time between later responses.
    private static let responseWait = Milliseconds.seconds(30)
    private static let maxSlowdown = 4
    /// The memory must stay at or below this percentage of the limit for ``recoveryWait`` (hysteresis).
    private static let recoveryPercentage = 90
    private static let recoveryWait = Milliseconds.seconds(2)

    package private(set) var slowdown = 1
    /// The time of the next response; `nil` until the limit is exceeded.
    private var nextResponse: Instant?
    private var lowSince: Instant?

    package init() {}

    /// Takes a measurement; `limit` is `nil` if there is none.
    package mutating func handle(used: Int, limit: Int?, at moment: Instant) -> Response? {
        guard let limit, used * 100 > limit * Self.recoveryPercentage else {
            return self.handleLowUse(at: moment)
        }
        self.lowSince = nil
        guard used > limit else {
            return nil
        }
        guard let next = self.nextResponse else {
            self.nextResponse = moment + Self.shedWait
            return .shedCaches(isFirst: true)
        }
        guard next <= moment else {
            return nil
        }
        self.nextResponse = moment + Self.responseWait
        guard self.slowdown < Self.maxSlowdown else {
            return .shedCaches(isFirst: false)
        }
        self.slowdown *= 2
        return .slowProbes(self.slowdown)
    }

    private mutating func handleLowUse(at moment: Instant) -> Response? {
        guard self.nextResponse != nil else {
            return nil
        }
        let since = self.lowSince ?? moment
        self.lowSince = since
        guard moment.elapsed(since: since) >= Self.recoveryWait else {
            return nil
        }
        defer { self = Self() }
        return .recover(wasSlowed: self.slowdown > 1)
    }
}
