// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunVocabulary

/// Computes the occurrences of a schedule.
///
/// At a daylight saving change, a skipped time fires at the end of the gap, and a repeated time fires only the first
/// time. A schedule with `*` in its hour field follows elapsed time instead: it skips no hour and fires in both
/// occurrences of a repeated hour.
extension CronSchedule {
    /// The search horizon in days.
    ///
    /// Two 29 Februaries on the same weekday can be forty years apart across the end of a century.
    private static let searchHorizonDays = Int64(15_000)
    /// The maximum number of missed occurrences to count.
    private static let missedLimit = 1_000

    /// Returns the first occurrence after `moment`, or `nil` if there is none within forty years.
    package func next(after moment: Instant, in zone: ZoneRules) -> Instant? {
        let seconds = CivilTime.floor(moment.milliseconds, by: 1_000)
        let today = Self.day(seconds, in: zone)
        for day in (today - 1)..<(today + Self.searchHorizonDays) where self.comes(on: day) {
            // A time skipped at the end of a day fires on the next day, which may have its own occurrences.
            let times = self.times(on: day, in: zone) + self.times(on: day + 1, in: zone)
            if let first = times.filter({ $0 > seconds }).min() {
                return Instant(milliseconds: first * 1_000)
            }
        }
        return nil
    }

    package struct Due: Hashable, Sendable {
        package var last: Instant
        /// The number of occurrences, capped at 1,000.
        package var count: Int
    }

    /// Returns the occurrences after `begin`, up to and including `end`.
    package func due(after begin: Instant, through end: Instant, in zone: ZoneRules) -> Due? {
        guard let first = self.next(after: begin, in: zone), first <= end else {
            return nil
        }
        var due = Due(last: first, count: 1)
        while due.count < Self.missedLimit, let next = self.next(after: due.last, in: zone), next <= end {
            due = Due(last: next, count: due.count + 1)
        }
        if due.count == Self.missedLimit, let last = self.last(through: end, in: zone) {
            due.last = max(due.last, last)
        }
        return due
    }

    private func last(through end: Instant, in zone: ZoneRules) -> Instant? {
        let seconds = CivilTime.floor(end.milliseconds, by: 1_000)
        let today = Self.day(seconds, in: zone)
        for day in stride(from: today + 1, to: today - Self.searchHorizonDays, by: -1) {
            let times = self.times(on: day, in: zone) + self.times(on: day - 1, in: zone)
            if let last = times.filter({ $0 <= seconds }).max() {
                return Instant(milliseconds: last * 1_000)
            }
        }
        return nil
    }

    private static func day(_ seconds: Int64, in zone: ZoneRules) -> Int64 {
        CivilTime.floor(seconds + zone.offset(at: seconds), by: CivilTime.secondsPerDay)
    }

    /// Returns the Unix times of a day's occurrences.
    ///
    /// Some may fall on the next day.
    private func times(on day: Int64, in zone: ZoneRules) -> [Int64] {
        guard self.comes(on: day) else {
            return []
        }
        let begin = day * CivilTime.secondsPerDay
        let civil = self.hours.flatMap { hour in self.minutes.map { begin + Int64(hour) * 3_600 + Int64($0) * 60 } }
        let stretch = zone.stretch(from: begin, through: begin + CivilTime.secondsPerDay)
        if let offset = stretch.constantOffset {
            return civil.map { $0 - offset }
        }
        return civil.flatMap { time -> [Int64] in
            let moments = stretch.moments(of: time)
            if self.isEveryHour {
                return moments
            }
            return (moments.first ?? stretch.endOfGap(over: time)).map { [$0] } ?? []
        }
    }
}
