// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunVocabulary

extension RunQuery {
    /// Returns the Unix milliseconds between `since` and `until`, or `nil` if neither is given.
    package func period(at now: Instant) throws(ControlFailure) -> Range<Int64>? {
        guard self.since != nil || self.until != nil else {
            return nil
        }
        let start = try Self.span(of: self.since, named: "since", at: now)?.lowerBound ?? 0
        let end = try Self.span(of: self.until, named: "until", at: now)?.upperBound ?? .max
        guard start < end else {
            throw ControlFailure(.invalid, "'since' is later than 'until', so no run can match")
        }
        return start..<end
    }

    /// Returns the time that a text names, such as the whole day of a date.
    private static func span(
        of text: String?,
        named name: String,
        at now: Instant
    ) throws(ControlFailure) -> Range<Int64>? {
        guard let text else {
            return nil
        }
        // Shorter numbers are more likely a date without hyphens, or Unix seconds.
        if (12...15).contains(text.utf8.count), let milliseconds = Int64(text), milliseconds > 0 {
            return milliseconds..<milliseconds + 1
        }
        if let age = Milliseconds(text: text), age >= .zero {
            let moment = max(0, now.milliseconds - age.count)
            return moment..<moment + 1
        }
        guard let span = self.calendarSpan(of: text) else {
            throw ControlFailure(
                .invalid,
                "'\(name)' must be an age such as 12h or 30d, a date such as 2026-11-21, or a UTC time such as "
                    + "2026-11-21T03:42; got '\(text.prefix(64).printable)'"
            )
        }
        return span
    }

    private static func calendarSpan(of text: String) -> Range<Int64>? {
        let pattern = /([0-9]{4})-([0-9]{2})-([0-9]{2})(?:[T ]([0-9]{2}):([0-9]{2})(?::([0-9]{2}))?(?:Z| UTC)?)?/
        guard let match = text.wholeMatch(of: pattern), let year = Int64(match.1), let month = Int(match.2),
            let day = Int(match.3), (1...12).contains(month),
            (1...CivilTime.days(inMonth: month, of: year)).contains(day)
        else {
            return nil
        }
        let clock = [match.4, match.5, match.6].map { $0.flatMap { Int64($0) } ?? 0 }
        guard clock[0] < 24, clock[1] < 60, clock[2] < 60 else {
            return nil
        }
        let midnight = CivilTime.day(CivilTime.Date(year: year, month: month, day: day)) * CivilTime.secondsPerDay
        let start = midnight + clock[0] * 3_600 + clock[1] * 60 + clock[2]
        let length: Int64 = match.4 == nil ? CivilTime.secondsPerDay : match.6 == nil ? 60 : 1
        return start * 1_000..<(start + length) * 1_000
    }
}
