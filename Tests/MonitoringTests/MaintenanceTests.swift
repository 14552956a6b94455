// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CronCalendar
import Monitoring
import RunPlan
import RunVocabulary
import Testing
import WatchSettings

/// Tests maintenance windows, in which no run starts.
@Suite struct MaintenanceTests {
    private static let down: [String: Fact] = ["serving": .bool(false), "problem": .string("connection refused")]

    private static func window(_ from: String, _ to: String, runbooks: [String]? = nil) throws -> MaintenanceWindow {
        MaintenanceWindow(
            times: .once(from: try #require(ClockTime(from)), to: try #require(ClockTime(to))),
            runbooks: runbooks,
            because: "new kernels"
        )
    }

    private static func watching(_ windows: [MaintenanceWindow], at moment: Instant) throws -> MonitorFixture {
        MonitorFixture(
            [try MonitorFixture.plan(trigger: "for: 0s")],
            settings: MonitorFixture.settings { $0.maintenance = windows },
            at: moment
        )
    }

    private static func minute(_ count: Int64) -> Instant {
        Instant(milliseconds: count * 60_000)
    }

    @Test func `a run waits until the maintenance window ends, and why shows the end time`() throws {
        var watching = try Self.watching([try Self.window("1970-01-01 01:00", "1970-01-01 03:00")], at: Self.minute(90))
        watching.answer(Self.down, from: "n1")
        watching.wait(.minutes(30))
        #expect(watching.launches.isEmpty)
        #expect(watching.decision()?.kind == .held)
        let text = "maintenance window until 1970-01-01 03:00 (UTC), "
        #expect(watching.decision()?.reason.contains(text) == true)
        #expect(watching.decision()?.reason.hasSuffix(" left: new kernels") == true)
        #expect(watching.notified == [])
        watching.wait(.minutes(61))
        #expect(watching.launches.count == 1)
    }

    @Test func `a condition that resolves during the window starts nothing`() throws {
        var watching = try Self.watching([try Self.window("1970-01-01 01:00", "1970-01-01 03:00")], at: Self.minute(90))
        watching.answer(Self.down, from: "n1")
        watching.wait(.minutes(30))
        watching.answer(["serving": .bool(true)], from: "n1")
        watching.wait(.minutes(120))
        #expect(watching.launches.isEmpty)
    }

    @Test func `a window that is past, in the future or for another runbook holds nothing`()
        throws
    {
        var watching = try Self.watching(
            [
                try Self.window("1970-01-01 01:00", "1970-01-01 03:00", runbooks: ["other"]),
                try Self.window("1970-01-01 00:00", "1970-01-01 01:30"),
                try Self.window("1970-01-01 01:40", "1970-01-01 01:50"),
            ],
            at: Self.minute(90)
        )
        watching.answer(Self.down, from: "n1")
        watching.wait(.minutes(2))
        #expect(watching.launches.count == 1)
    }

    @Test func `a recurring window repeats, and overlapping windows use the later end`() throws {
        let series = MaintenanceWindow(times: .recurring(try CronSchedule("0 2 * * *"), lasts: .minutes(90)))
        let other = try Self.window("1970-01-02 03:00", "1970-01-02 05:00")
        let spans: [(begin: Int64, end: Int64)] = [(120, 210), (1_561, 1_740), (1_630, 1_740)]
        for (begin, end) in spans {
            var watching = try Self.watching([series, other], at: Self.minute(begin))
            watching.answer(Self.down, from: "n1")
            watching.wait(.minutes(end - begin - 1))
            #expect(watching.launches.isEmpty, "from \(begin)")
            watching.wait(.minutes(2))
            #expect(watching.launches.count == 1, "from \(begin)")
        }
    }

    // A window follows the local time of its zone, even across a daylight saving change.
    @Test func `a window across a DST change follows local time`() throws {
        // A zone that goes from UTC+1 to UTC+2 on the last Sunday of March 1970, the 29th, at 02:00.
        let zone = try ZoneRules(name: "Test/Zone", file: Self.zoneFile("AAA-1BBB,M3.5.0,M10.5.0/3"))
        let from = try #require(ClockTime("1970-03-29 01:00"))
        let to = try #require(ClockTime("1970-03-29 04:00"))
        #expect(zone.moment(of: to).elapsed(since: zone.moment(of: from)) == .minutes(120))
        #expect(zone.text(zone.moment(of: to)) == "1970-03-29 04:00")
        // 02:30 does not exist on that day, and maps to the moment of the transition.
        // An offset overrides the zone, and a date at the end includes its day.
        #expect(zone.moment(of: try #require(ClockTime("1970-03-29T02:00:00Z"))) == zone.moment(of: to))
        #expect(zone.text(zone.moment(of: try #require(ClockTime("1970-03-29", isEnd: true)))) == "1970-03-30 00:00")
        let never = try #require(ClockTime("1970-03-29 02:30"))
        #expect(zone.text(zone.moment(of: never)) == "1970-03-29 03:00")
    }

    /// Returns a zone file that contains only a rule.
    private static func zoneFile(_ rule: String) -> [UInt8] {
        let head = Array("TZif2".utf8) + [UInt8](repeating: 0, count: 15)
        let empty: [UInt8] = [UInt8](repeating: 0, count: 24)
        let one: [UInt8] = [UInt8](repeating: 0, count: 16) + [0, 0, 0, 1, 0, 0, 0, 4]
        return head + empty + head + one + [0, 0, 14, 16, 0, 0] + Array("AAA\0\n\(rule)\n".utf8)
    }

    // MARK: Heartbeat

    @Test func `heartbeats are sent at the configured interval`() throws {
        var watching = MonitorFixture(
            [],
            settings: MonitorFixture.settings { ($0.heartbeat, $0.reportAfter) = (.minutes(60), .minutes(600)) }
        )
        watching.answer(Self.down, from: "n1")
        watching.wait(.minutes(59))
        #expect(watching.notified.isEmpty)
        watching.wait(.minutes(121))
        #expect(watching.notified.count == 3)
        #expect(
            watching.notified.first
                == "Heartbeat: monitoring 3 nodes (2 up, 1 down, 0 unknown). Triggered runs since the last heartbeat: 0. "
                + "Next heartbeat in 1h."
        )
        watching.reconfigure([], settings: MonitorFixture.settings())
        watching.wait(.minutes(180))
        #expect(watching.notified.count { $0.hasPrefix("Heartbeat") } == 3)
    }

    @Test func `a round is complete when every node has answered once more`() throws {
        var watching = MonitorFixture([], nodes: 5)
        watching.wait(.seconds(7))
        #expect(watching.machine.lastRound == nil)
        watching.wait(.seconds(2))
        #expect(watching.machine.lastRound == Instant(milliseconds: 8_000))
        watching.wait(.seconds(10))
        #expect(watching.machine.lastRound == Instant(milliseconds: 18_000))
    }

    // MARK: Flapping

    @Test func `a flapping node counts as unknown until it is stable, and is logged once`() throws {
        var watching = MonitorFixture(
            [try MonitorFixture.plan(trigger: "for: 60s")],
            settings: MonitorFixture.settings { settings in
                settings.downAfter = 1
                settings.upAfter = 1
                settings.flapChanges = 4
                settings.flapWindow = .minutes(10)
            }
        )
        watching.wait(.seconds(10))
        for round in 0..<8 {
            watching.answer(round % 2 == 0 ? Self.down : ["serving": .bool(true)], from: "n2")
            watching.wait(.seconds(10))
        }
        #expect(watching.machine.flappingNodes == ["n2"])
        let text = "n2 is flapping: its health changed more than 4 times within 10m"
        #expect(watching.notes.filter { if case .flapping = $0 { true } else { false } } == [.flapping("n2", text)])
        #expect(watching.notified.count == 1)
        watching.answer(Self.down, from: "n2")
        watching.wait(.seconds(120))
        #expect(watching.launches.isEmpty)
        #expect(watching.decision()?.kind == .unknown)
        #expect(watching.machine.outlook(of: "heal") == text)
        // A node that stays down for half of the window counts as down.
        watching.wait(.minutes(5))
        #expect(watching.notes.last == .steady("n2"))
        #expect(watching.machine.flappingNodes.isEmpty)
        #expect(watching.launches.count == 1)
    }

    @Test func `another node that is down is fixed while one flaps`() throws {
        var watching = MonitorFixture(
            [try MonitorFixture.plan(trigger: "for: 60s")],
            settings: MonitorFixture.settings { settings in
                settings.downAfter = 1
                settings.upAfter = 1
            }
        )
        watching.wait(.seconds(10))
        for round in 0..<8 {
            watching.answer(round % 2 == 0 ? Self.down : ["serving": .bool(true)], from: "n2")
            watching.wait(.seconds(10))
        }
        #expect(watching.machine.flappingNodes == ["n2"])
        #expect(watching.launches.isEmpty)
        watching.answer(Self.down, from: "n3")
        watching.wait(.seconds(90))
        #expect(watching.launches.count == 1)
    }

    @Test func `infrequent changes are not flapping`() throws {
        var watching = MonitorFixture([], settings: MonitorFixture.settings { $0.downAfter = 1 })
        for round in 0..<20 {
            watching.answer(round % 2 == 0 ? Self.down : ["serving": .bool(true)], from: "n2")
            watching.wait(.minutes(4))
        }
        #expect(watching.machine.flappingNodes.isEmpty)
    }

    @Test func `a window follows a clock adjustment, and the adjustment is reported`() throws {
        var watching = try Self.watching([try Self.window("1970-01-01 01:00", "1970-01-01 02:00")], at: Self.minute(0))
        watching.send(.clockWasSet(ahead: .minutes(90), at: watching.now))
        watching.answer(Self.down, from: "n1")
        watching.wait(.minutes(29))
        #expect(watching.launches.isEmpty && watching.notified.first?.contains("set forward by 1h30m") == true)
        watching.wait(.minutes(2))
        #expect(watching.launches.count == 1)
    }
}
