// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVocabulary

/// A recurring time in the five fields of cron: minute, hour, day of the month, month, day of the week.
///
/// If both days are restricted, either one is enough, as in cron. A field is restricted unless it begins with `*` or is `?`.
package struct CronSchedule: Hashable, Sendable {
    /// A syntax error and its byte range in the text.
    package struct ParseError: Error, Hashable, Sendable {
        package let message: String
        package let help: String
        package let place: Range<Int>
    }

    /// The schedule as it was written, without the time zone and with one blank between fields.
    package let text: String
    /// The zone named by a `CRON_TZ=` or `TZ=` prefix.
    package let timezone: String?
    let minutes: [Int]
    let hours: [Int]
    /// Whether it follows elapsed time rather than the wall clock: it then fires in both occurrences of a repeated hour.
    let isEveryHour: Bool
    private let days: CronField.Values
    private let months: Set<Int>
    private let weekdays: CronField.Values
    private let isEitherDay: Bool

    package init(_ text: String) throws(ParseError) {
        let line = try CronLine(text)
        var values: [CronField.Values] = []
        for (field, word) in zip(CronField.all, line.fields) {
            values.append(try field.values(of: word))
        }
        self.text = line.text
        self.timezone = line.timezone
        self.minutes = values[0].numbers.sorted()
        self.hours = values[1].numbers.sorted()
        self.isEveryHour = self.hours.count == 24
        self.days = values[2]
        self.months = values[3].numbers
        self.weekdays = values[4]
        self.isEitherDay = !line.fields[2].isUnrestricted && !line.fields[4].isUnrestricted
        let longest = self.months.map { CivilTime.longest(month: $0) }.max() ?? 0
        guard self.isEitherDay || self.days.hasLastDay || self.days.numbers.contains(where: { $0 <= longest }) else {
            throw ParseError(
                message: "the schedule never fires: this day does not exist in these months",
                help: "'0 0 L 2 *' is the last day of February",
                place: line.fields[2].place.lowerBound..<line.fields[3].place.upperBound
            )
        }
    }

    /// The schedule's time zone, given the value of the `timezone` key beside it.
    package func timezone(beside key: String?) throws(ParseError) -> String? {
        if let key, let own = self.timezone, key != own {
            throw ParseError(
                message: "the schedule names the time zone '\(own)', but 'timezone' is '\(key)'",
                help: "keep only one of them",
                place: 0..<0
            )
        }
        return key ?? self.timezone
    }

    func comes(on day: Int64) -> Bool {
        let date = CivilTime.date(day)
        guard self.months.contains(date.month) else {
            return false
        }
        let weekday = CivilTime.weekday(day)
        let isDay = self.days.numbers.contains(date.day) || self.days.hasLastDay && CivilTime.date(day + 1).day == 1
        let isWeekday =
            self.weekdays.numbers.contains(weekday)
            || self.weekdays.occurrences.contains { occurrence in
                let week = occurrence.week.map { $0 == (date.day + 6) / 7 }
                return occurrence.weekday == weekday && (week ?? (CivilTime.date(day + 7).month != date.month))
            }
        return self.isEitherDay ? isDay || isWeekday : isDay && isWeekday
    }
}
