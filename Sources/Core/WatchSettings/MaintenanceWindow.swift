// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import CronCalendar
package import RunVocabulary

/// A maintenance period, during which triggered runs are deferred.
package struct MaintenanceWindow: Hashable, Sendable {
    package enum Times: Hashable, Sendable {
        /// A single period, in the window's time zone.
        case once(from: ClockTime, to: ClockTime)
        /// A recurring period of a fixed length.
        case recurring(CronSchedule, lasts: Milliseconds)
    }

    package var times: Times
    /// `UTC`, or a name such as `Europe/Berlin`.
    package var timezone: String
    /// The affected runbooks, or `nil` for all.
    package var runbooks: [String]?
    package var because: String

    package init(times: Times, timezone: String = "UTC", runbooks: [String]? = nil, because: String = "") {
        self.times = times
        self.timezone = timezone
        self.runbooks = runbooks
        self.because = because
    }

    /// The maximum length of a recurring window, so that each occurrence has a known end.
    package static let longest = Milliseconds.minutes(7 * 24 * 60)
    package static let limit = 100

    /// Returns the end of the window if it contains `moment`.
    package func end(at moment: Instant, in zone: ZoneRules) -> Instant? {
        let (begin, end): (Instant, Instant)
        switch self.times {
        case .once(let from, let to): (begin, end) = (zone.moment(of: from), zone.moment(of: to))
        case .recurring(let schedule, let lasts):
            let earliest = Instant(milliseconds: moment.milliseconds - lasts.count)
            guard let due = schedule.due(after: earliest, through: moment, in: zone) else {
                return nil
            }
            (begin, end) = (due.last, due.last + lasts)
        }
        return begin <= moment && moment < end ? end : nil
    }

    package func concerns(_ runbook: String) -> Bool {
        self.runbooks?.contains(runbook) ?? true
    }
}
