// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// A date and a time of day in the proleptic Gregorian calendar, without a time zone.
package struct CivilDateTime: Hashable, Sendable {
    package let date: CivilTime.Date
    /// The number of days since 1 January 1970.
    package let dayNumber: Int64
    package let secondOfDay: Int64
    private let millisecond: Int64

    /// Breaks down a Unix time, in UTC.
    package init(seconds: Int64, millisecond: Int64 = 0) {
        self.dayNumber = CivilTime.floor(seconds, by: CivilTime.secondsPerDay)
        self.date = CivilTime.date(self.dayNumber)
        self.secondOfDay = seconds - self.dayNumber * CivilTime.secondsPerDay
        self.millisecond = millisecond
    }

    package init(unixMilliseconds: Int64) {
        let seconds = CivilTime.floor(unixMilliseconds, by: 1_000)
        self.init(seconds: seconds, millisecond: unixMilliseconds - seconds * 1_000)
    }

    /// The day of the week, where 0 is Sunday.
    package var weekday: Int {
        CivilTime.weekday(self.dayNumber)
    }

    /// The day of the year, where 0 is 1 January.
    package var dayOfYear: Int64 {
        self.dayNumber - CivilTime.day(CivilTime.Date(year: self.date.year, month: 1, day: 1))
    }

    /// The date as `2026-11-21`.
    package var dateText: String {
        "\(Self.padded(self.date.year, to: 4))-\(Self.padded(self.date.month))-\(Self.padded(self.date.day))"
    }

    /// The time as `03:14:15`.
    package var timeText: String {
        let seconds = self.secondOfDay
        return "\(Self.padded(seconds / 3_600)):\(Self.padded(seconds / 60 % 60)):\(Self.padded(seconds % 60))"
    }

    /// The format of logs and JSON: `2026-11-21T03:14:15.926Z`.
    package var rfc3339: String {
        "\(self.dateText)T\(self.timeText).\(Self.padded(self.millisecond, to: 3))Z"
    }

    /// The format of mail headers: `Sat, 21 Nov 2026 03:14:15 +0000`.
    package var rfc5322: String {
        let weekday = ["Sun", "Mon", "Tue", "Wed", "Thu", "Fri", "Sat"][self.weekday]
        let month = Self.monthNames[self.date.month - 1]
        return "\(weekday), \(self.date.day) \(month) \(Self.padded(self.date.year, to: 4)) \(self.timeText) +0000"
    }

    package static let monthNames: [String] = [
        "Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec",
    ]

    private static func padded(_ number: some BinaryInteger, to width: Int = 2) -> String {
        let text = String(number)
        return String(repeating: "0", count: max(0, width - text.count)) + text
    }
}
