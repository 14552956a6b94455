// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVocabulary

/// The browser's offset from UTC, which the script reports in a cookie.
struct LocalZone: Equatable {
    static let cookie = "selfheal_zone"
    private static let minuteLimit = 14 * 60

    private let minutes: Int

    /// Reads a number of minutes ahead of UTC; anything else means UTC.
    init(_ text: String?) {
        let minutes = text.flatMap { Int($0) } ?? 0
        self.minutes = (-Self.minuteLimit...Self.minuteLimit).contains(minutes) ? minutes : 0
    }

    var milliseconds: Int64 { Int64(self.minutes) * 60_000 }

    var name: String { self.minutes == 0 ? "UTC" : "UTC\(self.suffix)" }

    private var suffix: String {
        let clock = CivilDateTime(seconds: Int64(abs(self.minutes)) * 60).timeText.prefix(5)
        return "\(self.minutes < 0 ? "-" : "+")\(clock)"
    }

    /// Turns a date into that day's first or last minute in this zone, and leaves other texts as they are.
    func time(_ text: String?, isEnd: Bool) -> String? {
        guard let text, WrittenTime(text)?.hasTimeOfDay == false else {
            return text
        }
        return "\(text)T\(isEnd ? "23:59" : "00:00")\(self.suffix)"
    }

    /// Returns a day such as `Nov 21`.
    func day(_ time: Int64) -> String {
        let date = CivilDateTime(unixMilliseconds: time + self.milliseconds).date
        return "\(CivilDateTime.monthNames[date.month - 1].prefix(3)) \(date.day)"
    }

    /// Returns a time such as `Nov 21 04:42`.
    func minute(_ time: Int64) -> String {
        "\(self.day(time)) \(CivilDateTime(unixMilliseconds: time + self.milliseconds).timeText.prefix(5))"
    }
}
