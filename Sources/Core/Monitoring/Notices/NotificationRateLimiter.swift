// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVocabulary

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

    /// Returns the message to send, or `nil` if it is rate-limited.
    ///
    /// The first message on a topic is exempt from the quota.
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
            self.swallowed += 1
            return nil
        }
        if let topic {
            self.topics[topic] = moment
        }
        moments.append(moment)
        self.said[weight] = moments
        defer { self.swallowed = 0 }
        return self.swallowed == 0
            ? message : "\(message) (Earlier notifications suppressed by the rate limit: \(self.swallowed).)"
    }
}

/// Schedules the notifications that a runbook is blocked: one at the start, and reminders if it stays blocked.
struct ReminderSchedule: Hashable, Sendable {
    private struct Reminder: Hashable, Sendable {
        var at: Instant
        /// Whether the notification was about the current wait and not an earlier one.
        var isCurrentWait = true
    }

    private var waiting: [String: Reminder] = [:]
    private var silence: [String: Instant] = [:]

    /// The interval between reminders.
    private static let reminder = Milliseconds.minutes(60)

    /// Returns whether to notify that a runbook is waiting.
    ///
    /// `isNew` means that the wait has just begun, and `isOpen` that its end is unknown.
    mutating func waits(_ runbook: String, isNew: Bool, isOpen: Bool, at moment: Instant) -> Bool {
        guard let last = self.waiting[runbook] else {
            self.waiting[runbook] = Reminder(at: moment)
            return true
        }
        let isCurrentWait = last.isCurrentWait && !isNew
        self.waiting[runbook]?.isCurrentWait = isCurrentWait
        let pause = isCurrentWait ? Self.reminder : MonitorSettings.notificationWindow
        guard isNew || isOpen || !isCurrentWait, moment.elapsed(since: last.at) >= pause else {
            return false
        }
        self.waiting[runbook] = Reminder(at: moment)
        return true
    }

    /// Returns whether to notify that a runbook's trigger is unknown.
    func mayNotifyOfUnknown(_ runbook: String, at moment: Instant) -> Bool {
        self.silence[runbook].map { moment.elapsed(since: $0) >= MonitorSettings.notificationWindow } ?? true
    }

    mutating func notifiedOfUnknown(_ runbook: String, at moment: Instant) {
        self.silence[runbook] = moment
    }
}
