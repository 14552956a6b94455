// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Monitoring
import RunPlan
import RunTestSupport
import RunVocabulary
import Testing

/// Tests triggers with node parameters, computed locks and a computed `for`.
@Suite struct ComputedTriggerTests {
    private static func plan(_ name: String = "heal", _ trigger: String, type: String = "node") throws -> Plan {
        try PlanFixture.plan(
            """
            runbook: \(name)
            parameters: { host: { type: \(type), role: node } }
            settings: { patience: { type: duration, default: 2m } }
            targets: { all: { role: node } }
            triggers: [\(trigger)]
            autonomy: automatic
            locks: ["host-${{ parameters.host }}"]
            steps: [{ finish: { outcome: succeeded } }]
            """
        )
    }

    private static func alert(_ number: Int64, _ runbook: String, _ instance: String) -> AcceptedAlert {
        let labels = ["alertname": "Down", "instance": instance]
        let alert = Alert(kind: .alert, name: "Down", labels: labels, isFiring: true, began: "t")
        return AcceptedAlert(number: number, runbook: runbook, alert: alert, at: Instant(milliseconds: 0))
    }

    private static let onAlert = "{ alert: Down, parameters: { host: instance } }"

    private static func onCondition(for delay: String) -> String {
        "{ for_each: { as: n, in: all }, condition: n.health == 'down', parameters: { host: n }, for: \(delay) }"
    }

    @Test func `only the alert for a locked node waits`() throws {
        var watching = MonitorFixture([try Self.plan("first", Self.onAlert), try Self.plan("second", Self.onAlert)])
        watching.send(.alerted([Self.alert(1, "first", "n1:9100")], at: watching.now))
        watching.send(.alerted([Self.alert(2, "second", "n1"), Self.alert(3, "second", "n2")], at: watching.now))
        #expect(watching.launches.map { $0.parameters["host"] } == [.string("n1"), .string("n2")])
        watching.end(1)
        #expect(watching.launches.last?.plan.runbook == "second" && watching.launches.count == 3)
    }

    @Test func `a label gives a list of nodes, and an unknown one starts nothing`() throws {
        var watching = MonitorFixture([try Self.plan("heal", Self.onAlert, type: "nodes")])
        watching.send(.alerted([Self.alert(1, "heal", "n1,n9")], at: watching.now))
        #expect(watching.decision()?.reason.hasSuffix("'n9', which is not a node; available nodes: n1, n2, n3") == true)
        watching.send(.alerted([Self.alert(2, "heal", "n2:9100,n1")], at: watching.now))
        #expect(watching.launches.map { $0.parameters["host"] } == [.strings(["n2", "n1"])])
    }

    @Test func `a condition passes its node after a computed time`() throws {
        var watching = MonitorFixture([try Self.plan("heal", Self.onCondition(for: "settings.patience"))], down: ["n2"])
        watching.wait(.seconds(100))
        #expect(watching.launches.isEmpty)
        watching.wait(.seconds(50))
        #expect(watching.launches.map { $0.parameters["host"] } == [.string("n2")])
    }

    @Test func `a negative time starts nothing`() throws {
        let trigger = Self.onCondition(for: "settings.patience - duration('1h')")
        var watching = MonitorFixture([try Self.plan("heal", trigger)], down: ["n2"])
        watching.wait(.minutes(5))
        #expect(watching.launches.isEmpty)
    }

    @Test func `a mass failure overrides computed widths`() throws {
        let plan = try PlanFixture.plan(
            """
            runbook: heal
            settings: { width: { type: int, default: 3 } }
            targets: { all: { role: node } }
            triggers: [{ condition: "all.exists(n, n.health == 'down')" }]
            mass_failure: true
            steps:
              - for_each: { as: n, in: all, serial: settings.width }
                steps: [{ run: { targets: all, service: app, do: restart, batch: { size: settings.width } } }]
            """
        )
        var watching = MonitorFixture([plan], down: ["n1", "n2", "n3"])
        watching.wait(.minutes(1))
        let widths = try #require(watching.launches.first).plan.states.compactMap { _, state -> Bool? in
            switch state.action {
            case .run(let run): run.batch == .oneByOne
            case .forEach(let loop): loop.computedSerial == nil && loop.serial == .number(1)
            default: nil
            }
        }
        #expect(widths == [true, true])
    }
}
