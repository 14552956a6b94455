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
    func end(at moment: Instant, in zone: ZoneRules) -> Instant? {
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

    func concerns(_ runbook: String) -> Bool {
        self.runbooks?.contains(runbook) ?? true
    }
}

/// All maintenance windows, with their time zones.
struct Maintenance: Hashable, Sendable {
    let windows: [MaintenanceWindow]
    let zones: [String: ZoneRules]
    /// The offset of the wall clock from the monitor's clock.
    var offset = Milliseconds.zero

    /// Describes the open window that names no runbooks, if there is one.
    func holdOfAllRunbooks(at now: Instant) -> String? {
        let windows = self.windows.filter { $0.runbooks == nil }
        return Maintenance(windows: windows, zones: self.zones, offset: self.offset).hold("", at: now)?.text
    }

    /// Returns the description and end of the window that defers a runbook the longest.
    func hold(_ runbook: String, at now: Instant) -> (text: String, until: Instant)? {
        let moment = now + self.offset
        let open = self.windows.filter { $0.concerns(runbook) }.compactMap {
            window -> (MaintenanceWindow, ZoneRules, Instant)? in
            let zone = window.timezone == "UTC" ? ZoneRules.utc : self.zones[window.timezone]
            return zone.flatMap { zone in window.end(at: moment, in: zone).map { (window, zone, $0) } }
        }
        guard let (window, zone, end) = open.max(by: { $0.2 < $1.2 }) else {
            return nil
        }
        let why = window.because.isEmpty ? "" : ": \(window.because)"
        let left = end.elapsed(since: moment).rounded
        return (
            "maintenance window until \(zone.text(end)) (\(window.timezone)), \(left) left\(why)",
            now + end.elapsed(since: moment)
        )
    }
}
