// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Monitoring
import ProblemTracking
import RunPlan
import RunTestSupport
import RunVocabulary
import Testing
import WatchSettings

/// Tests which notifications are sent, and that important ones are delivered.
@Suite struct NotificationTests {
    private static let down: [String: Fact] = ["serving": .bool(false)]
    private static let up: [String: Fact] = ["serving": .bool(true)]

    /// Returns a quorum runbook for the case where one member is down and two are unknown.
    private static func quorum(_ name: String, trigger: String = "for: 60s") throws -> Plan {
        var plan = try MonitorFixture.plan(name, trigger: trigger)
        let quorum = try PlanFixture.plan(
            """
            runbook: \(name)
            targets:
              nodes: { role: node }
            triggers:
              - condition: size(nodes.filter(n, n.serving)) < 3
                \(trigger)
            steps:
              - id: done
                finish: { outcome: succeeded }
            """
        )
        plan.triggers = quorum.triggers
        return plan
    }

    @Test func `a trigger that is unknown for longer than its duration is reported once`() throws {
        var watching = MonitorFixture([try Self.quorum("one"), try Self.quorum("two", trigger: "for: 5m")], nodes: 5)
        watching.wait(.minutes(1))
        watching.answer(Self.down, from: "n1")
        watching.answer(MonitorFixture.silence, from: "n2", "n3")
        watching.wait(.seconds(45))
        #expect(watching.notified.isEmpty)
        watching.wait(.minutes(2))
        #expect(watching.launches.isEmpty)
        let reports = { (watching: MonitorFixture) in watching.notified.filter { $0.hasPrefix("These runbooks") } }
        #expect(reports(watching).count == 1 && Set(watching.notices.map(\.incident)).count == 1)
        let text = reports(watching).first ?? ""
        #expect(
            text.hasPrefix("These runbooks cannot start because their triggers cannot be evaluated: 'one' ("),
            "\(text)"
        )
        #expect(text.contains("'two' (") && text.contains("timed out"), "\(text)")
        watching.wait(.minutes(60))
        #expect(reports(watching).count == 1)
        watching.answer(Self.up, from: "n2", "n3")
        watching.wait(.minutes(1))
        watching.answer(MonitorFixture.silence, from: "n2", "n3")
        watching.wait(.minutes(2))
        #expect(reports(watching).count == 2, "it is another silence")
    }

    @Test func `a late probe does not count as unknown`() throws {
        var watching = MonitorFixture([try Self.quorum("one", trigger: "for: 1s")], nodes: 5)
        watching.wait(.minutes(1))
        for _ in 0..<5 {
            watching.answer(MonitorFixture.silence, from: "n1", "n2", "n3")
            watching.wait(.seconds(10))
            watching.answer(Self.up, from: "n1", "n2", "n3")
            watching.wait(.seconds(20))
        }
        #expect(!watching.notified.contains { $0.hasPrefix("These runbooks cannot") })
    }

    @Test func `a node that is unreachable from the start is logged`() {
        var watching = MonitorFixture([], answers: ["n2": ["problem": .string("Network is unreachable")]])
        watching.wait(.seconds(20))
        #expect(watching.notes == [.health("n2", .unknown, problem: "Network is unreachable")])
    }

    @Test func `an unreachable node is reported with its latest reason`() {
        let settings = MonitorFixture.settings { $0.reportAfter = .minutes(1) }
        var watching = MonitorFixture([], settings: settings, answers: ["n2": ["problem": .string("still listed")]])
        watching.wait(.seconds(20))
        watching.answer(["problem": .string("no longer listed")], from: "n2")
        watching.wait(.minutes(2))
        #expect(
            watching.notified.contains { $0.hasPrefix("n2 is unreachable (no longer listed)") },
            "\(watching.notified)"
        )
    }

    // An alert storm does not crowd out the notification that a remediation failed. Thirty alerts start in sequence,
    // each making the next one wait again, followed by a condition whose run did not help.
    @Test func `notifications about waiting do not crowd out those about failures`() throws {
        let alerting = try PlanFixture.plan(
            """
            runbook: alerting
            parameters: { broker: { type: string } }
            triggers:
              - alert: Down
                parameters: { broker: instance }
            autonomy: automatic
            steps:
              - id: tell
                notify: { channels: [oncall], message: "${{ parameters.broker }}" }
            """
        )
        let settings = MonitorFixture.settings {
            $0.limit = 1_000
            $0.concurrentRuns = 1
        }
        var watching = MonitorFixture([alerting, try MonitorFixture.plan()], settings: settings)
        watching.wait(.minutes(1))
        let alerts = (1...60).map { number in
            AcceptedAlert(
                number: Int64(number),
                runbook: "alerting",
                alert: Alert(
                    kind: .alert,
                    name: "Down",
                    labels: ["instance": "k\(number)"],
                    isFiring: true,
                    began: "t"
                ),
                at: watching.now
            )
        }
        for number in 1...30 {
            watching.send(.alerted([alerts[2 * number - 2], alerts[2 * number - 1]], at: watching.now))
            watching.end(2 * number - 1)
            watching.end(2 * number)
        }
        #expect(watching.launches.count == 60)
        #expect(watching.notified.isEmpty, "a short wait for another run is not reported")
        watching.answer(Self.down, from: "n1")
        watching.wait(.minutes(1))
        watching.end(61)
        watching.wait(.minutes(2))
        #expect(watching.notified.contains { $0.contains("until the trigger has cleared") }, "\(watching.notified)")
    }

    @Test func `suppressed notifications are logged`() throws {
        let plans = try (1...15).map { try MonitorFixture.plan("heal-\($0)", autonomy: "observe") }
        var watching = MonitorFixture(plans)
        watching.answer(Self.down, from: "n1")
        watching.wait(.minutes(1))
        #expect(watching.notified.count == 10)
        let notificationSuppressed = watching.notes.compactMap {
            if case .notificationSuppressed(let notice) = $0 { notice.message } else { nil }
        }
        #expect(notificationSuppressed.count == 5)
        #expect(Set(notificationSuppressed + watching.notified).count == 15)
        watching.wait(.minutes(11))
        #expect(watching.notified.count == 15, "they are sent when the limit allows")
    }
}
