// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CronCalendar
import ProblemTracking
import RunPlan
import RunVocabulary
import Testing
import WatchSettings

@testable import Monitoring

/// Tests that a hold and a maintenance window have the same effect.
@Suite struct PlannedWorkTests {
    enum Kind: CaseIterable {
        case hold
        case window
    }

    private static let down: [String: Fact] = ["serving": .bool(false), "answered": .bool(false)]
    private static let up: [String: Fact] = ["serving": .bool(true)]

    /// Returns three nodes that are under planned work for half an hour.
    private static func watching(_ kind: Kind, _ change: (inout Node) -> Void = { _ in }) throws -> MonitorFixture {
        var inventory = MonitorFixture.inventory(nodes: 3)
        for index in inventory.nodes.indices {
            change(&inventory.nodes[index])
        }
        let window = MaintenanceWindow(times: .recurring(try CronSchedule("0 0 * * *"), lasts: .minutes(30)))
        let settings = MonitorFixture.settings { $0.maintenance = kind == .window ? [window] : [] }
        var watching = MonitorFixture(
            [try MonitorFixture.plan(trigger: "for: 1s")],
            inventory: inventory,
            settings: settings
        )
        let hold = Hold(
            nodes: ["n1", "n2", "n3"],
            by: "ada",
            reason: "kernels",
            since: watching.now,
            until: watching.now + .minutes(30)
        )
        watching.send(.holdsChanged(kind == .hold ? [hold] : [], at: watching.now))
        return watching
    }

    @Test(arguments: Kind.allCases, [down, MonitorFixture.silence])
    func `restarts up to the last moment are quiet, and a later crash is healed`(
        kind: Kind,
        answer: [String: Fact]
    ) throws {
        var watching = try Self.watching(kind)
        for _ in 0..<10 {
            watching.wait(.minutes(1))
            watching.answer(answer, from: "n1", "n2")
            watching.wait(.minutes(2))
            watching.answer(Self.up, from: "n1", "n2")
        }
        watching.wait(.minutes(1))
        #expect(watching.notified == [] && watching.launches.isEmpty && watching.machine.openProblems.isEmpty)
        watching.answer(Self.down, from: "n1")
        watching.wait(.seconds(30))
        #expect(watching.launches.map(\.plan.hasEntryGate) == [false])
    }

    @Test(arguments: Kind.allCases) func `a lost quorum pages`(kind: Kind) throws {
        var watching = try Self.watching(kind) { $0.roles.append("zookeeper") }
        watching.answer(Self.down, from: "n1", "n2")
        watching.wait(.minutes(2))
        #expect(watching.notices.map(\.title) == ["the quorum of zookeeper is lost: n1, n2 are not serving"])
        #expect(watching.machine.openProblems.first?.state == .needsOperator)
    }

    @Test(arguments: Kind.allCases) func `the excuse ends although an optional monitor has no result`(kind: Kind) throws
    {
        var watching = try Self.watching(kind) { node in
            node = node.reporting(["disk_full"])
            node.monitors = [
                NodeMonitor(name: "port", probe: .tcp(port: "app")),
                NodeMonitor(name: "metrics", probe: .tcp(port: "app"), isOptional: true),
            ]
        }
        watching.monitors["metrics"] = { _ in MonitorFixture.silence }
        watching.report("disk_full", .bool(false), from: "n2", "n3")
        watching.report("disk_full", .bool(true), from: "n1")
        watching.wait(.minutes(30))
        #expect(watching.notified == [])
        watching.wait(.minutes(2))
        #expect(watching.notices.map(\.title) == ["n1 has disk_full"])
    }

    @Test func `a run's excuse ends by the clock, and its hold stays`() throws {
        var watching = MonitorFixture([try MonitorFixture.plan()])
        var hold = Hold(nodes: ["n1"], by: "lin", reason: "upgrade", since: watching.now, until: nil)
        hold.run = "paused"
        watching.send(.holdsChanged([hold], at: watching.now))
        watching.answer(Self.down, from: "n1")
        watching.wait(.minutes(59))
        #expect(watching.notified == [])
        watching.wait(.minutes(3))
        #expect(watching.notices.map(\.severity) == [.critical] && watching.launches.isEmpty)
        #expect(watching.notified.first?.contains("n1 is held by run paused") == true)
    }

    @Test func `an idle mirror stays quiet, although it is the whole role`() throws {
        var watching = MonitorFixture([], inventory: MonitorFixture.inventory(nodes: 1))
        let end = Instant(milliseconds: watching.now.milliseconds - Milliseconds.minutes(48 * 60).count)
        var hold = Hold(nodes: ["n1"], by: "ada", reason: "switchover", since: end, until: end)
        (hold.run, hold.isIntended, hold.isStandby) = ("r1", true, true)
        watching.answer(Self.down, from: "n1")
        watching.send(.holdsChanged([hold], at: watching.now))
        watching.wait(.minutes(30))
        #expect(watching.notified == [] && watching.machine.openProblems.isEmpty)
    }

    @Test func `an intended stop is quiet for a day, and then pages`() throws {
        var watching = MonitorFixture([], inventory: MonitorFixture.inventory(nodes: 3))
        let end = Instant(milliseconds: watching.now.milliseconds - Milliseconds.minutes(24 * 60 - 30).count)
        var hold = Hold(nodes: ["n1"], by: "ada", reason: "retire", since: end, until: end)
        (hold.run, hold.isIntended) = ("r1", true)
        watching.answer(Self.down, from: "n1")
        watching.send(.holdsChanged([hold], at: watching.now))
        watching.wait(.minutes(29))
        #expect(watching.notified == [] && watching.machine.openProblems.isEmpty)

        watching.wait(.minutes(3))
        #expect(
            watching.notified.count == 1 && watching.notified.allSatisfy { $0.contains("n1 was left down by run r1") }
        )
    }

    @Test func `a node is up as soon as the run that restarted it has it back`() {
        var watching = MonitorFixture([])
        watching.wait(.minutes(1))
        var hold = Hold(nodes: ["n1"], by: "lin", reason: "roll", since: watching.now, until: nil)
        hold.run = "roll"
        watching.send(.holdsChanged([hold], at: watching.now))
        watching.answer(Self.down, from: "n1")
        watching.wait(.seconds(31))
        #expect(watching.machine.nodes.state(of: "n1") == .down)

        watching.answer(Self.up, from: "n1")
        watching.send(.holdsChanged([], at: watching.now))
        watching.wait(.seconds(1))
        #expect(watching.machine.nodes.state(of: "n1") == .up && watching.machine.openProblems.isEmpty)
    }
}
