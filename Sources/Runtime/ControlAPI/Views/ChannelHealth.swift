// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunVocabulary

/// The state of delivery on one notification channel.
package struct ChannelHealth: Hashable, Sendable {
    /// The time for which an expired notification is counted.
    package static let expiryWindow = Milliseconds.minutes(24 * 60)

    package var name: String
    /// The number of notifications that are due and not delivered yet.
    package var queued: Int
    /// The number of notifications that expired within ``expiryWindow``.
    package var expired: Int
    /// `nil` unless the channel is failing.
    package var failingSince: Instant?
    /// The latest error of a failing channel.
    package var problem: String?

    package init(name: String, queued: Int, expired: Int, failingSince: Instant?, problem: String?) {
        self.name = name
        self.queued = queued
        self.expired = expired
        self.failingSince = failingSince
        self.problem = problem
    }

    /// A description for operators, or `nil` if the channel is not failing and nothing has expired.
    package var warning: String? {
        let failing = self.failingSince.map { since in
            "deliveries have failed since \(CivilDateTime(unixMilliseconds: since.milliseconds).rfc3339), "
                + "with \(self.queued.counted("notification")) queued"
        }
        let lost = "\(self.expired.counted("notification")) expired undelivered in the last 24 hours"
        let parts = [failing, self.expired > 0 ? lost : nil].compactMap { $0 }
        return parts.isEmpty ? nil : parts.joined(separator: ", and ") + (self.problem.map { ": \($0)" } ?? "")
    }
}
