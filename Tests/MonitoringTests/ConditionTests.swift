// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import Monitoring
import RunPlan
import RunTestSupport
import RunVocabulary
import Testing
import WatchSettings

/// Tests that the examples in docs/write-runbooks/triggers.md behave as documented.
@Suite struct ConditionTests {
    private static let down: [String: Fact] = ["serving": .bool(false)]
    private static let up: [String: Fact] = ["serving": .bool(true)]

    /// Returns the documented runbook with only one of its triggers.
    private static func plan(trigger: Int) throws -> Plan {
        let page = URL(filePath: #filePath).deletingLastPathComponent().appending(
            path: "../../docs/write-runbooks/triggers.md"
        )
        let text = try String(contentsOf: page.standardizedFileURL, encoding: .utf8)
        let begin = try #require(text.range(of: "runbook: what_can_be_said"))
        let end = try #require(text.range(of: "```", range: begin.lowerBound..<text.endIndex))
        var plan = try PlanFixture.plan(String(text[begin.lowerBound..<end.lowerBound]))
        #expect(plan.triggers.count == 5)
        plan.triggers = [plan.triggers[trigger]]
        plan.autonomy = .automatic
        plan.isForMassFailure = true
        return plan
    }

    private static func watching(_ trigger: Int) throws -> MonitorFixture {
        let nodes = ["kafka1", "kafka2", "kafka3", "kafka4", "zk1", "zk2", "zk3"].map { name in
            var node = Node(
                name: NodeName(name),
                host: name,
                roles: [name.hasPrefix("zk") ? "zookeeper" : "kafka_broker"]
            )
            node.monitor = .tcp(port: "app")
            return node
        }
        let inventory = Inventory(clusterName: "c", clusterID: "", nodes: nodes, services: [])
        let settings = MonitorFixture.settings { $0.panicThreshold = 100 }
        return MonitorFixture([try self.plan(trigger: trigger)], inventory: inventory, settings: settings)
    }

    @Test func `a condition must hold for its duration`() throws {
        var watching = try Self.watching(0)
        watching.answer(Self.down, from: "kafka1")
        watching.wait(.seconds(40))
        #expect(watching.launches.isEmpty)
        watching.wait(.seconds(30))
        #expect(watching.launches.count == 1)
    }

    @Test func `a condition can count nodes`() throws {
        var watching = try Self.watching(1)
        watching.answer(Self.down, from: "kafka1")
        watching.wait(.minutes(5))
        #expect(watching.launches.isEmpty)
        watching.answer(Self.down, from: "kafka2")
        watching.wait(.seconds(30))
        #expect(watching.launches.count == 1)
    }

    @Test func `a condition can test a fraction of the nodes`() throws {
        var watching = try Self.watching(2)
        watching.answer(Self.down, from: "kafka1", "kafka2")
        watching.wait(.minutes(5))
        #expect(watching.launches.isEmpty)
        watching.answer(Self.down, from: "kafka3")
        watching.wait(.minutes(1))
        #expect(watching.launches.count == 1)
    }

    @Test func `a condition can count occurrences within a window`() throws {
        var watching = try Self.watching(3)
        for round in 1...3 {
            watching.answer(Self.down, from: "kafka1")
            watching.wait(.minutes(2))
            #expect(watching.launches.count == (round == 3 ? 1 : 0))
            if round == 2 {
                let text = "was received 2 times within 30m, and the trigger needs 3"
                #expect(watching.decision(on: "what_can_be_said")?.reason.contains(text) == true)
            }
            watching.answer(Self.up, from: "kafka1")
            watching.wait(.minutes(2))
        }

        var slow = try Self.watching(3)
        for _ in 1...4 {
            slow.answer(Self.down, from: "kafka1")
            slow.wait(.minutes(2))
            slow.answer(Self.up, from: "kafka1")
            slow.wait(.minutes(16))
        }
        #expect(slow.launches.isEmpty)
    }

    @Test func `a condition can require one fact and exclude another`() throws {
        for isOther in [false, true] {
            var watching = try Self.watching(4)
            watching.answer(Self.down, from: "kafka1", "kafka2", "kafka3", "kafka4")
            watching.wait(.minutes(3))
            if isOther {
                watching.answer(Self.down, from: "zk2")
            }
            watching.wait(.minutes(3))
            #expect(watching.launches.count == (isOther ? 0 : 1))
        }
    }

    @Test func `alerts are counted like conditions, regardless of their subject`() throws {
        let plan = try PlanFixture.plan(
            """
            runbook: heal
            triggers: [{ alert: Down, times: 2 per 5m }]
            autonomy: automatic
            steps: [{ id: done, finish: { outcome: succeeded } }]
            """
        )
        var watching = MonitorFixture([plan])
        watching.wait(.seconds(30))
        for number in 1...3 {
            let labels = ["instance": "n\(number)"]
            let alert = Alert(kind: .alert, name: "Down", labels: labels, isFiring: true, began: "\(number)")
            let accepted = AcceptedAlert(number: Int64(number), runbook: "heal", alert: alert, at: watching.now)
            watching.send(.alerted([accepted], at: watching.now))
            #expect(watching.launches.count == (number < 2 ? 0 : 1))
        }
        #expect(watching.answered.map(\.number) == [1, 3])
        #expect(watching.answered.first?.text == "'alert: Down' was received 1 time within 5m, and the trigger needs 2")
    }
}
