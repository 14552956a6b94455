// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Monitoring
import RunPlan
import RunTestSupport
import RunVocabulary
import Testing
import WatchSettings

/// Tests the starts beside a run that has yielded its lock.
@Suite struct YieldedLockTests {
    /// Returns a monitor with one run slot, whose first run repairs n1, while n2 is down too.
    private static func repairing(beside others: [Plan] = []) throws -> MonitorFixture {
        let repair = try PlanFixture.plan(
            """
            runbook: repair
            parameters: { node: { type: string } }
            targets: { all: { \(others.isEmpty ? "role: node" : "nodes: [n1]") } }
            triggers:
              - { for_each: { as: node, in: all }, condition: "node.health == 'down'", parameters: { node: node.name } }
            autonomy: automatic
            locks: [{ name: cluster, sharing: yields }]
            steps: [{ pause: 1h }]
            """
        )
        let settings = MonitorFixture.settings { $0.concurrentRuns = 1 }
        var watching = MonitorFixture([repair] + others, nodes: 10, settings: settings, down: ["n1"])
        watching.wait(.minutes(1))
        watching.answer(["serving": .bool(false)], from: "n2")
        watching.wait(.minutes(1))
        #expect(watching.launches.count == 1)
        return watching
    }

    @Test func `the same runbook starts for another node`() throws {
        var watching = try Self.repairing()
        watching.send(.runYields("run-1", locks: ["cluster"], at: watching.now))
        #expect(watching.launches.map { $0.parameters["node"]?.text } == ["n1", "n2"])
    }

    @Test(arguments: ["cluster", "{ name: cluster, sharing: borrows }"])
    func `only a runbook with sharing starts, and it leaves out the node that is being restarted`(lock: String) throws {
        let recovery = try PlanFixture.plan(
            """
            runbook: recovery
            targets: { all: { role: node } }
            triggers: [{ condition: "all.exists(n, n.name == 'n2' && n.health == 'down')" }]
            autonomy: automatic
            mass_failure: true
            locks: [\(lock)]
            steps: [{ run: { targets: all, command: [boot], effect: starts } }]
            """
        )
        var watching = try Self.repairing(beside: [recovery])
        var hold = Hold(nodes: ["n1"], by: "selfheal", reason: "repair", since: watching.now, until: nil)
        hold.run = "run-1"
        watching.send(.holdsChanged([hold], at: watching.now))
        watching.send(.runYields("run-1", locks: ["cluster"], at: watching.now))
        #expect(watching.launches.dropFirst().map(\.leftOut) == (lock == "cluster" ? [] : [["n1"]]))
        #expect(watching.decision(on: "recovery")?.reason.contains("holds the lock") == (lock == "cluster"))
    }

    @Test func `a manual start is refused only for a node that has a run`() throws {
        var watching = try Self.repairing()
        for (run, node) in [("same", "n1"), ("other", "n2"), ("again", "n2")] {
            let given = ["node": Fact.string(node)]
            watching.send(
                .asked(RunID(run), runbook: "repair", by: "ada", isAnyway: false, parameters: given, at: watching.now)
            )
        }
        #expect(watching.carriedOut == ["other"])
    }
}
