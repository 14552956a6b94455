// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVocabulary

/// A piece of a schedule and its byte range in the text that the user wrote.
struct CronWord {
    let text: String
    let place: Range<Int>

    var isUnrestricted: Bool {
        self.text.hasPrefix("*") || self.text == "?"
    }

    /// The pieces between separators, including empty ones.
    func split(at separators: String) -> [CronWord] {
        var start = self.place.lowerBound
        return self.text.utf8.split(omittingEmptySubsequences: false, whereSeparator: separators.utf8.contains).map {
            let end = min(start + $0.count, self.place.upperBound)
            defer { start = min(end + 1, self.place.upperBound) }
            return CronWord(text: String(decoding: $0, as: UTF8.self), place: start..<end)
        }
    }

    func mistake(_ message: String, help: String) -> CronSchedule.ParseError {
        CronSchedule.ParseError(message: message, help: help, place: self.place)
    }
}

/// Reduces the schedule formats of crontab, Kubernetes, Quartz, Spring and EventBridge to five fields.
struct CronLine {
    private static let aliases = [
        "@hourly": "0 * * * *", "@daily": "0 0 * * *", "@midnight": "0 0 * * *", "@weekly": "0 0 * * 0",
        "@monthly": "0 0 1 * *", "@yearly": "0 0 1 1 *", "@annually": "0 0 1 1 *",
    ]
    private static let fiveFields = "write minute, hour, day, month and weekday, such as '30 3 * * sun'"

    let text: String
    let timezone: String?
    let fields: [CronWord]

    init(_ text: String) throws(CronSchedule.ParseError) {
        let whole = CronWord(text: text, place: 0..<text.utf8.count)
        // EventBridge wraps its fields in `cron(…)`.
        let isWrapped = text.hasPrefix("cron(") && text.hasSuffix(")")
        let inner =
            isWrapped ? CronWord(text: String(text.dropFirst(5).dropLast()), place: 5..<text.utf8.count - 1) : whole
        var words = inner.split(at: " \t\n").filter { !$0.text.isEmpty }
        let prefix = words.first?.split(at: "=").map(\.text) ?? []
        let hasZone = prefix.count == 2 && ["CRON_TZ", "TZ"].contains(prefix[0])
        self.timezone = hasZone ? prefix[1] : nil
        words.removeFirst(hasZone ? 1 : 0)
        self.text = words.map(\.text).joined(separator: " ")
        if words.first?.text.hasPrefix("@") == true {
            let expanded = try Self.expand(words, in: whole)
            self.fields = expanded.split(separator: " ").map { CronWord(text: String($0), place: whole.place) }
        } else if words.count == 5 {
            self.fields = words
        } else if words.count == 6 || words.count == 7 {
            self.fields = try Self.withoutSecondsAndYear(words)
        } else {
            throw whole.mistake(
                "the schedule has \(words.count.counted("field")), but needs five",
                help: Self.fiveFields
            )
        }
    }

    private static func expand(_ words: [CronWord], in whole: CronWord) throws(CronSchedule.ParseError) -> String {
        let name = words[0].text.lowercased()
        if words.count == 1, let fields = self.aliases[name] {
            return fields
        }
        guard name == "@every", words.count == 2 else {
            let known = self.aliases.keys.sorted().joined(separator: ", ")
            throw whole.mistake("'\(whole.text)' is not a schedule", help: "use \(known), '@every 15m', or five fields")
        }
        let length = Milliseconds(text: words[1].text)?.count ?? 0
        let minutes = length % 60_000 == 0 ? length / 60_000 : 0
        if minutes > 0, 60 % minutes == 0 {
            return "*/\(minutes) * * * *"
        }
        if minutes > 0, minutes % 60 == 0, 1_440 % minutes == 0 {
            return "0 */\(minutes / 60) * * *"
        }
        throw words[1].mistake(
            "'\(words[1].text)' does not divide an hour into minutes or a day into hours",
            help: "schedules follow the clock: use an interval such as 15m or 6h, or five fields"
        )
    }

    /// Quartz and Spring put seconds first.
    ///
    /// Quartz and EventBridge put a year last, and need `?` in one of the day fields.
    private static func withoutSecondsAndYear(_ words: [CronWord]) throws(CronSchedule.ParseError) -> [CronWord] {
        let hasSeconds = words.count == 7 || words[2].text != "?" && words[4].text != "?"
        let fields = Array(words.dropFirst(hasSeconds ? 1 : 0).prefix(5))
        if hasSeconds, !["0", "00"].contains(words[0].text) {
            throw words[0].mistake(
                "with \(words.count) fields the first is the second, which must be 0",
                help: self.fiveFields
            )
        }
        if let year = words.dropFirst(hasSeconds ? 6 : 5).first, year.text != "*" {
            throw year.mistake(
                "the last of \(words.count) fields is the year, which must be '*'",
                help: self.fiveFields
            )
        }
        // Sunday is 1 in Quartz and EventBridge, and 0 in Spring.
        if fields[4].split(at: ",-").contains(where: { $0.text.first?.isNumber == true }) {
            throw fields[4].mistake(
                "'\(fields[4].text)' is ambiguous: schedulers with \(words.count) fields number the weekdays differently",
                help: "use names, such as 'mon-fri'"
            )
        }
        return fields
    }
}
