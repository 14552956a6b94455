// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunVocabulary

/// A time in which one daemon monitored the nodes without interruption.
package struct ObservedPeriod: Hashable, Sendable, Codable {
    /// The number of periods that are kept; the times of older ones become gaps.
    private static let limit = 200

    package let since: Instant
    package var until: Instant

    package init(since: Instant, until: Instant) {
        self.since = since
        self.until = until
    }

    /// Returns the last week's periods with this one, which replaces its earlier version, at the end.
    package func appended(to periods: [ObservedPeriod]) -> [ObservedPeriod] {
        let earlier = periods.filter { $0.since < self.since && self.until <= $0.until + NodeHistory.lifetime }
            .map { ObservedPeriod(since: $0.since, until: min($0.until, self.since)) }
        return Array(earlier.suffix(Self.limit - 1)) + [self]
    }

    private enum CodingKeys: String, CodingKey {
        case since = "since"
        case until = "until"
    }
}
