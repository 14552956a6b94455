// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Monitoring
import RunPlan
import RunTestSupport
import RunVocabulary
import Testing
import WatchSettings

/// Tests runbooks that are triggered by incoming alerts.
@Suite struct AlertTests {
    private static func plan(_ autonomy: String = "automatic", trigger: String = "") throws -> Plan {
        try PlanFixture.plan(
            """
            runbook: heal
            parameters:
              broker: { type: string }
              count: { type: int, default: 1 }
            targets:
              nodes: { role: node }
            triggers:
              - alert: Down
                labels: { severity: critical }
                parameters: { broker: instance, count: count }
                \(trigger)
            autonomy: \(autonomy)
            mass_failure: true
            steps:
              - id: tell
                notify: { channels: [oncall], message: "${{ parameters.broker }} ${{ string(parameters.count) }}" }
            """
        )
    }

    private static func alert(
        _ instance: String?,
        count: String? = nil,
        severity: String = "critical",
        besides others: [String: String] = [:]
    ) -> Alert {
        var labels = others.merging(["alertname": "Down", "severity": severity]) { $1 }
        labels["instance"] = instance
        labels["count"] = count
        return Alert(kind: .alert, name: "Down", labels: labels, isFiring: true, began: "t")
    }

    private static func accepted(_ number: Int64, _ alert: Alert) -> AcceptedAlert {
        AcceptedAlert(number: number, runbook: "heal", alert: alert, at: Instant(milliseconds: 0))
    }

    private static func watching(_ plan: Plan, _ change: (inout MonitorSettings) -> Void = { _ in }) -> MonitorFixture {
        MonitorFixture([plan], settings: MonitorFixture.settings(change))
    }

    @Test func `an alert starts its runbook at once, with its labels as parameters`() throws {
        var watching = Self.watching(try Self.plan())
        watching.send(.alerted([Self.accepted(7, Self.alert("k1:9092", count: "3"))], at: watching.now))
        let launch = try #require(watching.launches.first)
        #expect(launch.parameters == ["broker": .string("k1:9092"), "count": .int(3)])
        #expect(launch.alert?.number == 7)
        #expect(watching.machine.waitingAlerts == 0)
        #expect(watching.decision()?.kind == .started)
    }

    @Test func `a missing or invalid label rejects the alert and is named`() throws {
        var watching = Self.watching(try Self.plan())
        watching.send(.alerted([Self.accepted(1, Self.alert(nil))], at: watching.now))
        watching.send(.alerted([Self.accepted(2, Self.alert("k1", count: "many"))], at: watching.now))
        #expect(watching.launches.isEmpty)
        #expect(watching.answered.map(\.number) == [1, 2])
        #expect(watching.answered[0].text.contains("no label 'instance'"))
        #expect(watching.answered[1].text.contains("its label 'count' is not valid for the parameter 'count'"))
        #expect(watching.notified.count == 2)
    }

    @Test(arguments: [String?.none, ""], ["node", "string"])
    func `an alert without its node never takes the default`(label: String?, type: String) throws {
        let plan = try PlanFixture.plan(
            """
            runbook: heal
            parameters: { host: { type: \(type), default: n1 } }
            targets: { chosen: { nodes: ["${{ parameters.host\(type == "node" ? ".name" : "") }}"] } }
            triggers: [{ alert: Down, parameters: { host: instance } }]
            autonomy: automatic
            mass_failure: true
            steps: [{ notify: { channels: [oncall], message: "${{ chosen }}" } }]
            """
        )
        var watching = Self.watching(plan)
        watching.send(.alerted([Self.accepted(1, Self.alert(label))], at: watching.now))
        #expect(watching.launches.isEmpty)
        #expect(watching.answered.first?.text.contains("no label 'instance'") == true)
    }

    @Test func `an alert that no runbook watches is eventually dropped`() throws {
        var watching = Self.watching(try Self.plan())
        watching.send(.alerted([Self.accepted(1, Self.alert("k1", severity: "info"))], at: watching.now))
        watching.wait(.minutes(61))
        #expect(watching.answered.map(\.number) == [1])
        #expect(watching.machine.waitingAlerts == 0)
    }

    @Test func `different subjects run concurrently, and the same subject sequentially`() throws {
        var watching = Self.watching(try Self.plan()) { $0.cooldown = .minutes(1) }
        let (one, two) = (Self.alert("k1"), Self.alert("k2"))
        watching.send(
            .alerted([Self.accepted(1, one), Self.accepted(2, two), Self.accepted(3, one)], at: watching.now)
        )
        #expect(watching.launches.compactMap { $0.alert?.number } == [1, 2])
        #expect(watching.machine.waitingAlerts == 1)
        watching.end(1)
        #expect(watching.launches.count == 2, "cooldown")
        watching.wait(.minutes(2))
        #expect(watching.launches.compactMap { $0.alert?.number } == [1, 2, 3])
        // A second alert for the same subject within the hour needs approval.
        #expect(watching.launches.last?.plan.states.first?.state.step.text == "may_it_start")
    }

    @Test func `the number of started runs is limited however many alerts arrive`() throws {
        var watching = Self.watching(try Self.plan()) { settings in
            settings.concurrentRuns = 100
            settings.limit = 5
            settings.alertExpiry = .minutes(120)
        }
        let alerts = (1...2_000).map { Self.accepted(Int64($0), Self.alert("k\($0)")) }
        watching.send(.alerted(alerts, at: watching.now))
        #expect(watching.launches.count == 5)
        #expect(watching.machine.waitingAlerts == 1_995)
        #expect(watching.decision()?.reason.contains("the overall rate limit is 5") == true)
        #expect(watching.notified.count == 1, "\(watching.notified)")
        watching.wait(.minutes(61))
        #expect(watching.launches.count == 10)
    }

    @Test func `a freeze holds alerts and releases them when it is lifted`() throws {
        var watching = Self.watching(try Self.plan())
        watching.send(.froze(Freeze(by: "ada", because: "change", since: watching.now), at: watching.now))
        watching.send(.alerted([Self.accepted(1, Self.alert("k1"))], at: watching.now))
        #expect(watching.launches.isEmpty)
        #expect(watching.decision()?.reason.contains("frozen by ada") == true)
        watching.send(.thawed(by: "ada", at: watching.now))
        #expect(watching.launches.count == 1)
    }

    @Test func `a resolved alert starts nothing, and is logged for a run in progress`() throws {
        var watching = Self.watching(try Self.plan()) { $0.concurrentRuns = 1 }
        let (one, two) = (Self.alert("k1"), Self.alert("k2"))
        watching.send(.alerted([Self.accepted(1, one), Self.accepted(2, two)], at: watching.now))
        #expect(watching.launches.count == 1)
        watching.send(.resolved([one, two], at: watching.now))
        #expect(watching.machine.waitingAlerts == 0)
        #expect(watching.notes.contains(.cleared("run-1", "\(one.text) has resolved")))
        #expect(watching.notified == [], "a run normally ends its own alert")
        watching.end(1)
        watching.wait(.minutes(90))
        #expect(watching.launches.count == 1)
    }

    @Test func `observe mode consumes the alert and starts nothing`() throws {
        var watching = Self.watching(try Self.plan("observe"))
        watching.send(.alerted([Self.accepted(1, Self.alert("k1"))], at: watching.now))
        #expect(watching.launches.isEmpty)
        #expect(watching.answered.map(\.number) == [1])
        #expect(watching.decision()?.kind == .observed)
    }

    @Test func `an alert queued before a restart starts its run afterwards`() throws {
        let watching = MonitorFixture([try Self.plan()], alerts: [Self.accepted(4, Self.alert("k1"))])
        #expect(watching.launches.map(\.alert?.number) == [4])
    }

    // Labels that the runbook does not read do not make an alert a different remediation.
    @Test func `unused labels do not bypass the cooldown or the circuit breaker`() throws {
        var watching = Self.watching(try Self.plan()) { settings in
            settings.cooldown = .minutes(1)
            settings.concurrentRuns = 100
        }
        for delivery in 1...20 {
            let alert = Self.alert("k7", besides: ["delivery": "\(delivery)"])
            watching.send(.alerted([Self.accepted(Int64(delivery), alert)], at: watching.now))
        }
        #expect(watching.launches.count == 1)
        watching.end(1)
        watching.wait(.minutes(2))
        #expect(watching.launches.count == 2)
        #expect(watching.launches.last?.plan.states.first?.state.step.text == "may_it_start")
        watching.end(2)
        watching.send(.alerted([Self.accepted(22, Self.alert("k7", besides: ["delivery": "22"]))], at: watching.now))
        watching.wait(.minutes(2))
        #expect(watching.launches.count == 2)
        #expect(watching.decision()?.kind == .refused)
        // A different broker is a different subject.
        watching.send(.alerted([Self.accepted(21, Self.alert("k8"))], at: watching.now))
        #expect(watching.launches.count == 3)
    }

    @Test func `a run for one of two alerts is notified when its own alert resolves`() throws {
        var watching = Self.watching(try Self.plan())
        let alert = Self.alert("k1", besides: ["zone": "a"])
        watching.send(.alerted([Self.accepted(1, alert)], at: watching.now))
        watching.send(.resolved([Self.alert("k1")], at: watching.now))
        #expect(watching.notes.isEmpty)
        watching.send(.resolved([alert], at: watching.now))
        #expect(watching.notes == [.cleared("run-1", "\(alert.text) has resolved")])
    }

    // MARK: Parsing

    @Test func `a webhook's strings, numbers and booleans become labels`() throws {
        let body = #"{"service":"shop","count":3,"late":true,"more":{"a":1},"status":"firing"}"#
        let alert = try AlertReader.webhook("deploy", Array(body.utf8), identifier: "i")
        #expect(alert.labels.map { "\($0.name)=\($0.value)" } == ["count=3", "late=true", "service=shop"])
        #expect(alert.isFiring)
        #expect(!(try AlertReader.webhook("deploy", Array(#"{"status":"resolved"}"#.utf8), identifier: "i").isFiring))
        #expect(try AlertReader.webhook("deploy", [], identifier: "i").labels.isEmpty)
    }
}
