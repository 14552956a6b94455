// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunVocabulary

extension RunQuery {
    /// Returns the Unix milliseconds between `since` and `until`, or `nil` if neither is given.
    package func period(at now: Instant) throws(ControlFailure) -> Range<Int64>? {
        guard self.since != nil || self.until != nil else {
            return nil
        }
        let start = try Self.span(of: self.since, named: "'since'", at: now)?.lowerBound ?? 0
        let end = try Self.span(of: self.until, named: "'until'", at: now)?.upperBound ?? .max
        guard start < end else {
            throw ControlFailure(.invalid, "'since' is later than 'until', so no run can match")
        }
        return start..<end
    }

    /// Returns the start of a period that lasts until now; an error calls the text `name`.
    package static func start(
        since text: String,
        named name: String = "'since'",
        at now: Instant
    ) throws(ControlFailure) -> Instant {
        guard let start = try self.span(of: text, named: name, at: now)?.lowerBound, start < now.milliseconds else {
            throw ControlFailure(.invalid, "\(name) must be in the past, such as 30d or 2026-11-21")
        }
        return Instant(milliseconds: max(0, start))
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
        // A shorter number is a date without hyphens.
        let digits = text.hasPrefix("@") ? text.dropFirst() : text[...]
        if digits.utf8.count == 10, let seconds = Int64(digits), seconds > 0 {
            return seconds * 1_000..<(seconds + 1) * 1_000
        }
        if (12...15).contains(text.utf8.count), let milliseconds = Int64(text), milliseconds > 0 {
            return milliseconds..<milliseconds + 1
        }
        if let daysAgo = ["today", "yesterday"].firstIndex(of: text) {
            let day = CivilTime.secondsPerDay * 1_000
            let start = (CivilTime.floor(now.milliseconds, by: day) - Int64(daysAgo)) * day
            return start..<start + day
        }
        if let age = text == "now" ? Milliseconds.zero : Milliseconds(text: text), age >= .zero {
            let moment = max(0, now.milliseconds - age.count)
            return moment..<moment + 1
        }
        guard let span = WrittenTime(text)?.span else {
            throw ControlFailure(
                .invalid,
                "\(name) must be an age such as 12h or 30d, a date such as 2026-11-21, or a time such as "
                    + "2026-11-21T03:42 (UTC) or 2026-11-21T04:42+01:00; got '\(text.prefix(64).printable)'"
            )
        }
        return span
    }
}
