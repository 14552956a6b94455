// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVocabulary
import WatchSettings

/// Rate-limits notifications, so that a storm does not bury the important ones.
///
/// Notifications about individual start decisions have the lowest priority and their own quota. Critical notifications
/// have a reserved quota.
struct NotificationRateLimiter: Hashable, Sendable {
    enum Weight: Hashable, Sendable, CaseIterable {
        /// A deferred, refused or observed start.
        ///
        /// An alert storm produces one for each alert.
        case decision
        case usual
        case critical

        fileprivate var limit: Int {
            switch self {
            case .decision: MonitorSettings.notificationLimit / 2
            case .usual, .critical: MonitorSettings.notificationLimit
            }
        }
    }

    private var said: [Weight: [Instant]] = [:]
    private var swallowed = 0

    /// The time of the last notification on each topic.
    private var topics: [String: Instant] = [:]

    /// Counts a message with a topic that the caller has stopped retrying.
    mutating func countDropped() {
        self.swallowed += 1
    }

    /// Returns the message to send, or `nil` if it is rate-limited.
    ///
    /// The first message on a topic is exempt from the quota. The caller retries a message with a topic, so only the
    /// others count as suppressed.
    mutating func admitNotice(
        _ message: String,
        _ weight: Weight,
        on topic: String? = nil,
        at moment: Instant
    ) -> String? {
        var moments = self.said[weight, default: []].filter {
            moment.elapsed(since: $0) < MonitorSettings.notificationWindow
        }
        let hasChanged = topic.map {
            self.topics[$0].map { moment.elapsed(since: $0) >= MonitorSettings.notificationWindow } ?? true
        }
        guard moments.count < weight.limit || hasChanged == true else {
            self.swallowed += topic == nil ? 1 : 0
            return nil
        }
        if let topic {
            self.topics = self.topics.filter { moment.elapsed(since: $0.value) < MonitorSettings.notificationWindow }
            self.topics[topic] = moment
        }
        moments.append(moment)
        self.said[weight] = moments
        defer { self.swallowed = 0 }
        return self.swallowed == 0
            ? message : "\(message) (Earlier notifications suppressed by the rate limit: \(self.swallowed).)"
    }
}
