// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// The grammar of one of the five fields of a schedule.
struct CronField {
    /// The values that a field selects.
    struct Values: Hashable, Sendable {
        /// Sunday is 0.
        var numbers: Set<Int> = []
        /// `L` in the day of the month.
        var hasLastDay = false
        var occurrences: Set<Occurrence> = []
    }

    /// One weekday of a month: `mon#2` or `friL`.
    struct Occurrence: Hashable, Sendable {
        let weekday: Int
        /// Counted from 1; `nil` for the last.
        let week: Int?
    }

    enum Kind: String {
        case minute, hour, day, month, weekday
    }

    static let all = [
        CronField(kind: .minute, range: 0...59), CronField(kind: .hour, range: 0...23),
        CronField(kind: .day, range: 1...31),
        CronField(
            kind: .month,
            range: 1...12,
            names: [
                "january", "february", "march", "april", "may", "june", "july", "august", "september", "october",
                "november", "december",
            ]
        ),
        CronField(
            kind: .weekday,
            range: 0...7,
            names: ["sunday", "monday", "tuesday", "wednesday", "thursday", "friday", "saturday"]
        ),
    ]

    let kind: Kind
    let range: ClosedRange<Int>
    var names: [String] = []

    /// The number of distinct values: 0 and 7 are both Sunday.
    private var period: Int {
        self.kind == .weekday ? 7 : self.range.count
    }

    func values(of word: CronWord) throws(CronSchedule.ParseError) -> Values {
        var values = Values()
        for part in word.split(at: ",") {
            if self.kind == .day, part.text.lowercased() == "l" {
                values.hasLastDay = true
            } else if self.kind == .weekday, let occurrence = try self.occurrence(part) {
                values.occurrences.insert(occurrence)
            } else {
                let first = self.range.lowerBound
                values.numbers.formUnion(try self.sequence(part).map { ($0 - first) % self.period + first })
            }
        }
        return values
    }

    private func occurrence(_ word: CronWord) throws(CronSchedule.ParseError) -> Occurrence? {
        if word.text.count > 1, word.text.lowercased().hasSuffix("l") {
            let day = CronWord(text: String(word.text.dropLast()), place: word.place)
            return Occurrence(weekday: try self.number(day) % 7, week: nil)
        }
        let halves = word.split(at: "#")
        guard halves.count == 2 else {
            return nil
        }
        guard let week = Self.decimal(halves[1]), (1...5).contains(week) else {
            throw halves[1].mistake("the number after '#' must be 1 to 5", help: "'mon#2' is the second Monday")
        }
        return Occurrence(weekday: try self.number(halves[0]) % 7, week: week)
    }

    /// Reads `*`, `5`, `mon-fri`, `*/15`, `5/15` or `8-18/2`.
    ///
    /// A range that wraps around continues past the field's last value.
    private func sequence(_ word: CronWord) throws(CronSchedule.ParseError) -> [Int] {
        let halves = word.split(at: "/")
        let ends = halves[0].split(at: "-")
        guard halves.count <= 2, ends.count <= 2 else {
            throw self.unreadable(word)
        }
        let isAll = halves[0].text == "*" || word.text == "?" && [.day, .weekday].contains(self.kind)
        let low = isAll ? self.range.lowerBound : try self.number(ends[0])
        var high = isAll || halves.count == 2 ? max(low, self.range.lowerBound + self.period - 1) : low
        if ends.count == 2 {
            high = try self.number(ends[1])
        }
        if high < low {
            // '9-5' more likely means office hours than twenty hours across midnight.
            guard !self.names.isEmpty || self.kind == .hour && low > 12 else {
                throw halves[0].mistake(
                    "the range from \(low) to \(high) is descending",
                    help: "write two ranges with a comma between them"
                )
            }
            high += self.period
        }
        guard halves.count == 2 else {
            return Array(low...high)
        }
        guard let step = Self.decimal(halves[1]), (1...self.period).contains(step) else {
            throw halves[1].mistake(
                "'\(halves[1].text)' is not a valid step for the \(self.kind)",
                help: "a step is a number from 1 to \(self.period); it does not carry over into the next field"
            )
        }
        return Array(stride(from: low, through: high, by: step))
    }

    private func number(_ word: CronWord) throws(CronSchedule.ParseError) -> Int {
        let name = word.text.lowercased()
        if name.count >= 3, let index = self.names.firstIndex(where: { $0.hasPrefix(name) }) {
            return index + self.range.lowerBound
        }
        guard let number = Self.decimal(word), self.range.contains(number) else {
            throw self.unreadable(word)
        }
        return number
    }

    private static func decimal(_ word: CronWord) -> Int? {
        let isNumber = word.text.utf8.allSatisfy { $0 >= UInt8(ascii: "0") && $0 <= UInt8(ascii: "9") }
        return isNumber && (1...2).contains(word.text.utf8.count) ? Int(word.text) : nil
    }

    private func unreadable(_ word: CronWord) -> CronSchedule.ParseError {
        let message = "'\(word.text)' is not a valid \(self.kind)"
        if word.text == "H" || word.text.hasPrefix("H(") {
            return word.mistake(message, help: "Jenkins' 'H' is not supported: choose a number")
        }
        let names =
            self.names.isEmpty ? "" : ", or \(self.names[0].prefix(3)) to \(self.names[self.period - 1].prefix(3))"
        return word.mistake(
            message,
            help: "the \(self.kind) is \(self.range.lowerBound) to \(self.range.upperBound)\(names); "
                + "also '*', '*/2', and lists and ranges with ',' and '-'"
        )
    }
}
