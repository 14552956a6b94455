// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CronCalendar
import Foundation
import RunVocabulary
import Synchronization
import Testing

@Suite struct CronScheduleTests {
    // MARK: Parsing

    @Test(arguments: [
        ("", 0..<0, "no fields"), ("30 3 * *", 0..<8, "4 fields"), ("15 30 3 * * sun", 0..<2, "second"),
        ("@reboot", 0..<7, "not a schedule"), ("60 3 * * *", 0..<2, "valid minute"),
        ("5 24 * * *", 2..<4, "valid hour"),
        ("5 3 0 * *", 4..<5, "valid day"), ("5 3 * 13 *", 6..<8, "valid month"), ("5 3 * * 8", 8..<9, "valid weekday"),
        ("5 3 * * funday", 8..<14, "valid weekday"), ("5 3 * jan,foo *", 10..<13, "valid month"),
        ("5,,7 3 * * *", 2..<2, "valid minute"), ("-5 3 * * *", 0..<0, "valid minute"),
        ("5- 3 * * *", 2..<2, "valid minute"),
        ("9-5 3 * * *", 0..<3, "descending"), ("1-2-3 3 * * *", 0..<5, "valid minute"),
        ("*/0 3 * * *", 2..<3, "valid step"),
        ("*/90 3 * * *", 2..<4, "valid step"), ("*/ 3 * * *", 2..<2, "valid step"),
        ("0 9-5 * * *", 2..<5, "descending"),
        ("0 3 30 feb *", 4..<10, "never"), ("0 3 31 4,6,9,11 *", 4..<15, "never"), ("0 ? * * *", 2..<3, "valid hour"),
        ("0 3 15W * *", 4..<7, "valid day"), ("@every 7m", 7..<9, "does not divide"),
        ("0 0 12 ? * 2-6", 11..<14, "ambiguous"), ("0 12 * * ? 2031", 11..<15, "year"),
        ("H 3 * * *", 0..<1, "valid minute"),
        ("0 3 * * mon#6", 12..<13, "1 to 5"), ("0 3 * * * /usr/bin/backup", 10..<25, "valid weekday"),
        ("0 003 * * *", 2..<5, "valid hour"), ("１ 3 * * *", 0..<3, "valid minute"),
    ])
    func `an error is reported at its position`(text: String, place: Range<Int>, words: String) {
        do throws(CronSchedule.ParseError) {
            let schedule = try CronSchedule(text)
            Issue.record("'\(schedule.text)' was read")
        } catch {
            #expect(error.place == place)
            #expect(error.message.contains(words))
            #expect(!error.help.isEmpty)
        }
    }

    @Test(arguments: [
        ("30  3 *\t* sun", "2026-11-21T00:00:00Z", "2026-11-22T03:30:00Z"),
        ("0 0 1 jan *", "2026-01-01T00:00:00Z", "2027-01-01T00:00:00Z"),
        ("0 12 29 2 *", "2026-01-01T00:00:00Z", "2028-02-29T12:00:00Z"),
        ("0 12 29 2 *", "2097-01-01T00:00:00Z", "2104-02-29T12:00:00Z"),
        ("*/15 8-18/2 * * mon-fri", "2026-11-20T18:45:00Z", "2026-11-23T08:00:00Z"),
        // If both day fields are restricted, either may match. If only one is, it alone counts.
        ("0 0 13 * fri", "2026-11-21T00:00:00Z", "2026-11-27T00:00:00Z"),
        ("0 0 13 * *", "2026-11-21T00:00:00Z", "2026-12-13T00:00:00Z"),
        ("0 0 * * 7", "2026-11-21T00:00:00Z", "2026-11-22T00:00:00Z"),
        ("0 0 * * SAT-SUN", "2026-11-23T00:00:00Z", "2026-11-28T00:00:00Z"),
        ("0 0 * * fri-sun", "2026-11-21T00:00:00Z", "2026-11-22T00:00:00Z"),
    ])
    func `the next time is the first that matches`(text: String, after: String, expected: String) throws {
        let next = try CronSchedule(text).next(after: try Zones.moment(after), in: .utc)
        #expect(next == (try Zones.moment(expected)))
    }

    @Test(arguments: [
        ("@daily", "0 0 * * *"), ("@HOURLY", "0 * * * *"), ("@weekly", "0 0 * * sun"), ("@monthly", "0 0 1 * *"),
        ("@annually", "0 0 1 jan *"), ("@every 15m", "0,15,30,45 * * * *"), ("@every 1h", "0 * * * *"),
        ("@every 8h", "0 0,8,16 * * *"), ("@every 24h", "0 0 * * *"), ("5/20 3 * * *", "5,25,45 3 * * *"),
        ("*/60 */24 * * *", "0 0 * * *"), ("0 3 ? * MONDAY", "0 3 * * 1"), ("0 3 1 Sept ?", "0 3 1 9 *"),
        ("0 22-1 * * *", "0 22,23,0,1 * * *"), ("0 0 * * fri-mon", "0 0 * * 5,6,0,1"),
        ("0 0 1 nov-feb *", "0 0 1 11,12,1,2 *"), ("0 30 3 * * sun", "30 3 * * 0"),
        ("0 0/30 12 ? * MON-FRI *", "0,30 12 * * 1-5"), ("15 10 ? * TUE *", "15 10 * * 2"),
        ("cron(0 12 * * ? *)", "0 12 * * *"),
    ])
    func `a schedule from another scheduler fires like its five fields`(text: String, plain: String) throws {
        let (schedule, reference) = (try CronSchedule(text), try CronSchedule(plain))
        var moment = try Zones.moment("2026-11-21T00:00:00Z")
        for _ in 0..<8 {
            let expected = try #require(reference.next(after: moment, in: .utc))
            #expect(schedule.next(after: moment, in: .utc) == expected)
            moment = expected
        }
        // Plans store the text and parse it again.
        #expect(try CronSchedule(schedule.text) == schedule)
    }

    @Test(arguments: [
        ("0 0 L * *", "2028-02-29T00:00:00Z"), ("0 0 * * friL", "2028-02-25T00:00:00Z"),
        ("0 0 * * 2L", "2028-02-29T00:00:00Z"), ("0 0 * * mon#2", "2028-02-14T00:00:00Z"),
        ("0 0 * * 3#5", "2028-03-29T00:00:00Z"),
    ])
    func `last days and numbered weekdays follow the month`(text: String, expected: String) throws {
        let next = try CronSchedule(text).next(after: try Zones.moment("2028-02-01T12:00:00Z"), in: .utc)
        #expect(next == (try Zones.moment(expected)))
    }

    @Test func `a prefix names the time zone, and must agree with the timezone key`() throws {
        let schedule = try CronSchedule("CRON_TZ=Europe/Berlin 0 3 * * *")
        #expect(schedule.text == "0 3 * * *")
        #expect(try schedule.timezone(beside: nil) == "Europe/Berlin")
        #expect(throws: CronSchedule.ParseError.self) { try schedule.timezone(beside: "Asia/Tokyo") }
    }

    // MARK: Daylight saving time

    @Test func `a time skipped by DST fires after the change, and a repeated time fires once`() throws {
        let berlin = try Zones.rules("Europe/Berlin")
        let schedule = try CronSchedule("30 2 * * *")
        // On 29 March 2026 clocks go from 2:00 to 3:00, on 25 October from 3:00 back to 2:00.
        #expect(
            schedule.next(after: try Zones.moment("2026-03-28T12:00:00Z"), in: berlin)
                == (try Zones.moment("2026-03-29T01:00:00Z"))
        )
        #expect(
            schedule.next(after: try Zones.moment("2026-03-29T01:00:00Z"), in: berlin)
                == (try Zones.moment("2026-03-30T00:30:00Z"))
        )
        #expect(
            schedule.next(after: try Zones.moment("2026-10-24T12:00:00Z"), in: berlin)
                == (try Zones.moment("2026-10-25T00:30:00Z"))
        )
        #expect(
            schedule.next(after: try Zones.moment("2026-10-25T00:30:00Z"), in: berlin)
                == (try Zones.moment("2026-10-26T01:30:00Z"))
        )
        // An hourly schedule follows elapsed time.
        let hourly = try CronSchedule("30 * * * *")
        let begin = try Zones.moment("2026-10-24T22:00:00Z")
        let end = try Zones.moment("2026-10-25T03:00:00Z")
        #expect(hourly.due(after: begin, through: end, in: berlin)?.count == 5)
    }

    /// Generates a field's text and its values, independently of the parser.
    private static func field(
        _ range: ClosedRange<Int>,
        _ dice: inout DeterministicGenerator
    ) -> (text: String, values: Set<Int>, isFree: Bool) {
        switch Int.random(in: 0..<5, using: &dice) {
        case 0: return ("*", Set(range), true)
        case 1:
            let step = Int.random(in: 2...6, using: &dice)
            return ("*/\(step)", Set(range.filter { ($0 - range.lowerBound) % step == 0 }), true)
        case 2:
            let values = Set((0..<3).map { _ in Int.random(in: range, using: &dice) })
            return (values.map(String.init).joined(separator: ","), values, false)
        case 3:
            let low = Int.random(in: range, using: &dice)
            let high = Int.random(in: low...range.upperBound, using: &dice)
            return ("\(low)-\(high)", Set(low...high), false)
        default:
            let value = Int.random(in: range, using: &dice)
            return ("\(value)", [value], false)
        }
    }

    // The next time is correct across clock changes for any fields. The test walks minute by minute through three days
    // around a change, using Foundation for local time, collects the matches by the documented rules, and compares them
    // with the schedule's.
    @Test(arguments: Zones.names)
    func `fire times agree with a minute-by-minute search`(name: String) throws {
        let rules = try Zones.rules(name)
        let zone = try #require(TimeZone(identifier: name))
        var dice = DeterministicGenerator(state: UInt64(name.utf8.reduce(0) { $0 + Int($1) }))
        var found = 0
        // Schedules that fire very often take nearly all of the time.
        let (rounds, maxFireTimes) =
            ProcessInfo.processInfo.environment["SELFHEAL_TORTURE"] == nil ? (12, 300) : (40, Int.max)
        for round in 0..<rounds {
            let around = Date(timeIntervalSince1970: Double.random(in: 1_300_000_000...2_500_000_000, using: &dice))
            let change = zone.nextDaylightSavingTimeTransition(after: around) ?? around
            let begin = Int64(change.timeIntervalSince1970) / 60 * 60 - 86_400
            let clock = Walk(from: begin - 86_400, minutes: 4 * 1_440, zone)
            let fields = [0...59, 0...23, 1...31, 1...12, 0...6].map { Self.field($0, &dice) }
            // Few days match three random fields, which would leave nothing to compare.
            let isAnyDay = round % 2 == 0
            let text = fields.enumerated().map { isAnyDay && $0 > 1 ? "*" : $1.text }.joined(separator: " ")
            guard let schedule = try? CronSchedule(text) else {
                continue
            }
            let all = clock.times(isEveryHour: fields[1].values.count == 24) { shown in
                let isEither = !isAnyDay && !fields[2].isFree && !fields[4].isFree
                guard fields[0].values.contains(shown.minute), fields[1].values.contains(shown.hour) else {
                    return false
                }
                let isDay = isAnyDay || fields[2].values.contains(shown.day)
                let isWeekday = isAnyDay || fields[4].values.contains(shown.weekday)
                return isAnyDay
                    || fields[3].values.contains(shown.month) && (isEither ? isDay || isWeekday : isDay && isWeekday)
            }
            let wanted = all.filter { $0 > begin && $0 <= begin + 2 * 86_400 }
            guard wanted.count <= maxFireTimes else {
                continue
            }
            found += wanted.count
            var times: [Int64] = []
            var moment = Instant(milliseconds: begin * 1_000)
            while let next = schedule.next(after: moment, in: rules), next.milliseconds <= (begin + 2 * 86_400) * 1_000
            {
                times.append(next.milliseconds / 1_000)
                moment = next
            }
            #expect(times == wanted, "'\(text)' in \(name) from \(begin)")
            let due = schedule.due(
                after: Instant(milliseconds: begin * 1_000),
                through: Instant(milliseconds: (begin + 2 * 86_400) * 1_000),
                in: rules
            )
            #expect(due?.last.milliseconds == wanted.last.map { $0 * 1_000 }, "'\(text)' in \(name) from \(begin)")
            #expect((due?.count ?? 0) == min(1_000, wanted.count))
        }
        #expect(found > rounds)
    }
}

/// A cache of month, day and weekday, computed by Foundation once per day.
private enum Days {
    private static let calendar = {
        var calendar = Calendar(identifier: .gregorian)
        calendar.timeZone = .gmt
        return calendar
    }()
    private static let known = Mutex<[Int64: DateComponents]>([:])

    static func parts(of day: Int64) -> DateComponents {
        self.known.withLock { known in
            if let parts = known[day] {
                return parts
            }
            let date = Date(timeIntervalSince1970: Double(day) * 86_400)
            let parts = self.calendar.dateComponents([.month, .day, .weekday], from: date)
            known[day] = parts
            return parts
        }
    }
}

/// The local time for each minute of a period.
private struct Walk {
    struct Shown: Hashable {
        /// The local time in minutes, counted as if it were UTC.
        let civil: Int64

        private var parts: DateComponents { Days.parts(of: self.civil / 1_440) }

        var minute: Int { Int(self.civil % 60) }
        var hour: Int { Int(self.civil / 60 % 24) }
        var day: Int { self.parts.day ?? 0 }
        var month: Int { self.parts.month ?? 0 }
        var weekday: Int { (self.parts.weekday ?? 1) - 1 }
    }

    private var minutes: [(at: Int64, civil: Int64)] = []

    init(from begin: Int64, minutes count: Int, _ zone: TimeZone) {
        self.minutes = (0..<count).map { index in
            let at = begin + Int64(index) * 60
            let offset = Int64(zone.secondsFromGMT(for: Date(timeIntervalSince1970: Double(at))))
            return (at, (at + offset) / 60)
        }
    }

    func times(isEveryHour: Bool, where fits: (Shown) -> Bool) -> [Int64] {
        var times: [Int64] = []
        var latest = Int64.min
        var answers: [Int64: Bool] = [:]
        func comes(_ civil: Int64) -> Bool {
            let answer = answers[civil] ?? fits(Shown(civil: civil))
            answers[civil] = answer
            return answer
        }
        for minute in self.minutes {
            if isEveryHour {
                if comes(minute.civil) {
                    times.append(minute.at)
                }
                continue
            }
            let skipped = latest == .min || minute.civil <= latest + 1 ? [] : Array((latest + 1)..<minute.civil)
            if minute.civil > latest && comes(minute.civil) || skipped.contains(where: comes) {
                times.append(minute.at)
            }
            latest = max(latest, minute.civil)
        }
        return times
    }
}
