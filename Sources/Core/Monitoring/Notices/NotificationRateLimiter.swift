// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVocabulary

/// Keeps a storm of messages from burying the ones that matter.
///
/// What the watch decides about one start after the other is the least of them, and has a share of its own. What is critical has places that
/// nothing else can take.
struct NotificationRateLimiter: Hashable, Sendable {
    enum Weight: Hashable, Sendable, CaseIterable {
        /// That something waits, is refused or would start: in a storm there is one for each alert.
        case decision
        case usual
        case critical

        fileprivate var limit: Int {
            switch self {
            case .decision: MonitorSettings.tellLimit / 2
            case .usual, .critical: MonitorSettings.tellLimit
            }
        }
    }

    private var said: [Weight: [Instant]] = [:]
    private var swallowed = 0

    /// When each topic was last spoken of.
    private var topics: [String: Instant] = [:]

    /// The message as it may be said now, or nothing; the first on a topic is said whatever the others have used up.
    mutating func say(_ message: String, _ weight: Weight, on topic: String? = nil, at moment: Instant) -> String? {
        var moments = self.said[weight, default: []].filter { moment.elapsed(since: $0) < MonitorSettings.tellWindow }
        let isNews = topic.map {
            self.topics[$0].map { moment.elapsed(since: $0) >= MonitorSettings.tellWindow } ?? true
        }
        guard moments.count < weight.limit || isNews == true else {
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

/// When people were last told of each runbook that it cannot do its work for now: once at the beginning, and again where it takes long.
struct ReminderSchedule: Hashable, Sendable {
    private struct Reminder: Hashable, Sendable {
        var at: Instant
        /// Whether it was of what is so now, rather than of the time before.
        var isOfThis = true
    }

    private var waiting: [String: Reminder] = [:]
    private var silence: [String: Instant] = [:]

    /// Between two reminders.
    private static let reminder = Milliseconds.minutes(60)

    /// Says whether to tell that a runbook waits; `isNew` is whether it only begins to, `isOpen` whether nobody knows until when.
    mutating func waits(_ runbook: String, isNew: Bool, isOpen: Bool, at moment: Instant) -> Bool {
        guard let last = self.waiting[runbook] else {
            self.waiting[runbook] = Reminder(at: moment)
            return true
        }
        let isOfThis = last.isOfThis && !isNew
        self.waiting[runbook]?.isOfThis = isOfThis
        let pause = isOfThis ? Self.reminder : MonitorSettings.tellWindow
        guard isNew || isOpen || !isOfThis, moment.elapsed(since: last.at) >= pause else {
            return false
        }
        self.waiting[runbook] = Reminder(at: moment)
        return true
    }

    /// Says whether to tell that nobody knows if a runbook must start.
    func mayTellOfSilence(_ runbook: String, at moment: Instant) -> Bool {
        self.silence[runbook].map { moment.elapsed(since: $0) >= MonitorSettings.tellWindow } ?? true
    }

    mutating func toldOfSilence(_ runbook: String, at moment: Instant) {
        self.silence[runbook] = moment
    }
}
