// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// A date, with or without a time of day, in one of the spellings that people and programs use.
///
/// It reads `2026-11-22`, `2026/11/22`, `20261122`, `22.11.2026`, `22 Nov 2026` and `Nov 22, 2026`, followed by a time
/// such as `T03:30:15.5+01:00` or `3:30 pm UTC`. It refuses `11/12/2026` and zones such as `CST`, which are ambiguous.
package struct WrittenTime: Hashable, Sendable {
    private static let lengthLimit = 64
    private static let weekdays = ["sunday", "monday", "tuesday", "wednesday", "thursday", "friday", "saturday"]
    private static let months = [
        "january", "february", "march", "april", "may", "june", "july", "august", "september", "october", "november",
        "december",
    ]

    /// The milliseconds since 1970, counted as if the clock were UTC.
    package private(set) var civilMilliseconds: Int64 = 0
    /// The length of the last unit that was written, in milliseconds: a day, a minute, a second or 1.
    package private(set) var precision = CivilTime.secondsPerDay * 1_000
    /// The seconds by which the clock is ahead of UTC; `nil` if the text names no zone.
    package private(set) var offset: Int64?

    /// Fails if the text is malformed, or the date or time does not exist.
    package init?(_ text: String) {
        guard text.utf8.count <= Self.lengthLimit, text.utf8.allSatisfy({ (0x20..<0x7F).contains($0) }) else {
            return nil
        }
        var rest = Self.withSeparators(text.lowercased())
        let clock = /[t_ ](\d{1,2}:\d\d(?::\d\d(?:[.,]\d{1,9})?)?) ?([ap]m)? ?(z|utc|gmt)?([+-]\d\d(?::?\d\d)?)?(?: |$)/
        if let match = rest.firstMatch(of: clock) {
            guard self.read(clock: match.1, half: match.2), self.read(zone: match.3, offset: match.4) else {
                return nil
            }
            rest.replaceSubrange(match.range, with: " ")
        }
        guard let day = Self.day(rest) else {
            return nil
        }
        self.civilMilliseconds += day * CivilTime.secondsPerDay * 1_000
    }

    package var hasTimeOfDay: Bool { self.precision < CivilTime.secondsPerDay * 1_000 }

    /// The Unix milliseconds that the text covers, such as the whole day of a date; UTC if it names no zone.
    package var span: Range<Int64> {
        let start = self.civilMilliseconds - (self.offset ?? 0) * 1_000
        return start..<start + self.precision
    }

    /// Expands the basic format of ISO 8601, such as `20261122t033000z`.
    private static func withSeparators(_ text: String) -> String {
        guard let match = text.wholeMatch(of: /(\d{4})(\d\d)(\d\d)(?:[t-](\d\d)(\d\d)(\d\d)?(.*))?/) else {
            return text
        }
        let clock = [match.4, match.5, match.6].compactMap { $0 }.joined(separator: ":")
        return "\(match.1)-\(match.2)-\(match.3) \(clock)\(match.7 ?? "")"
    }

    private mutating func read(clock: Substring, half: Substring?) -> Bool {
        let parts = clock.split { !$0.isNumber }
        let numbers = parts.prefix(3).compactMap { Int64($0) } + [0]
        var hour = numbers[0]
        if let half {
            guard (1...12).contains(hour) else {
                return false
            }
            hour = hour % 12 + (half == "pm" ? 12 : 0)
        }
        let fraction: Int64 = parts.count == 4 ? Int64((String(parts[3]) + "00").prefix(3)) ?? 0 : 0
        let seconds: Int64 = hour * 3_600 + numbers[1] * 60 + numbers[2]
        self.civilMilliseconds = seconds * 1_000 + fraction
        self.precision = parts.count == 2 ? 60_000 : parts.count == 3 ? 1_000 : 1
        // 24:00 is the end of the day.
        return numbers[1] < 60 && numbers[2] < 60 && self.civilMilliseconds <= CivilTime.secondsPerDay * 1_000
    }

    private mutating func read(zone: Substring?, offset: Substring?) -> Bool {
        guard let offset else {
            self.offset = zone == nil ? nil : 0
            return true
        }
        let digits = String(offset.filter(\.isNumber))
        let (hours, minutes) = (Int64(digits.prefix(2)) ?? 0, Int64(digits.dropFirst(2)) ?? 0)
        let seconds: Int64 = hours * 3_600 + minutes * 60
        self.offset = offset.hasPrefix("-") ? -seconds : seconds
        return zone != "z" && hours <= 14 && minutes < 60
    }

    /// Returns the number of days since 1970; a weekday before the date must be the right one.
    private static func day(_ text: String) -> Int64? {
        var words = text.split { $0 == " " || $0 == "," }
        let weekday = words.first.flatMap { self.index(of: $0, in: self.weekdays) }
        words.removeFirst(weekday == nil ? 0 : 1)
        guard let date = self.date(words), (1...12).contains(date.month),
            (1...CivilTime.days(inMonth: date.month, of: date.year)).contains(date.day)
        else {
            return nil
        }
        let day = CivilTime.day(date)
        return weekday == nil || weekday == CivilTime.weekday(day) ? day : nil
    }

    private static func date(_ words: [Substring]) -> CivilTime.Date? {
        let separator = words.count == 1 ? words[0].first(where: { "-/.".contains($0) }) : nil
        var parts = separator.map { words[0].split(separator: $0, omittingEmptySubsequences: false) } ?? words
        guard parts.count == 3, parts.allSatisfy({ $0.allSatisfy { $0.isLetter || $0.isNumber } }) else {
            return nil
        }
        if self.index(of: parts[0], in: self.months) != nil {
            parts.swapAt(0, 1)
        }
        let namedMonth = self.index(of: parts[1], in: self.months).map { $0 + 1 }
        if parts[0].count <= 2, namedMonth != nil || separator == "." {
            parts.swapAt(0, 2)
        }
        guard parts[0].count == 4, parts[2].count <= 2, let year = Int64(parts[0]),
            let month = namedMonth ?? Int(parts[1]), let day = Int(parts[2])
        else {
            return nil
        }
        return CivilTime.Date(year: year, month: month, day: day)
    }

    /// Finds a name that is written in full or shortened to at least three letters.
    private static func index(of word: Substring, in names: [String]) -> Int? {
        word.count < 3 ? nil : names.firstIndex { $0.hasPrefix(word) }
    }
}
