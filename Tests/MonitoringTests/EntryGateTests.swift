// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import Monitoring
import RunCore
import RunPlan
import RunTestSupport
import RunVocabulary
import Testing
import WatchSettings

@Suite struct EntryGateTests {
    private static let text = """
        runbook: two_ways
        steps:
          - id: which
            choose:
              - when: "1 + 1 == 2"
                next: right
              - otherwise: wrong
          - id: wrong
            finish: { outcome: failed }
          - id: right
            finish: { outcome: succeeded }
        """

    private static func machine(voting: Vote.Decision?) throws -> RunMachine {
        let plan = try PlanFixture.plan(self.text)
            .asking([.role("on_call")], for: .minutes(5), notifying: ["oncall"], because: "May it? ${{ 1 + 1 }}")
        let inventory = PlanFixture.inventory()
        var machine = RunMachine(
            binding: RunBinding(run: "r", plan: plan, parameters: [:], inventory: inventory, requestedBy: "selfheal")
        )
        let at = { (seconds: Int64) in Instant(milliseconds: seconds * 1_000) }
        _ = try machine.handle(.started(at: at(0)))
        let gate = try #require(machine.openGates.first?.gate)
        #expect(gate.message == "May it? ${{ 1 + 1 }}")
        if let voting {
            let vote = Vote(person: "ada", roles: ["on_call"], decision: voting, digest: gate.digest, comment: "")
            _ = try machine.handle(.voted(gate.step, vote, at: at(1)))
        } else {
            _ = try machine.handle(.clockReached(at: at(301)))
        }
        return machine
    }

    @Test(arguments: ["${{\u{301}", "\u{600}${{", "$${{ a }}", "$$${{${{"])
    func `a label stays literal text in the approval message, even when parsed again`(label: String) throws {
        let plan = try PlanFixture.plan(Self.text).asking([.role("a")], for: .minutes(5), notifying: [], because: label)
        guard case .approve(let gate) = plan[Plan.main].states[0].action else {
            Issue.record("nobody is asked")
            return
        }
        #expect(gate.message.cel.soleLiteral == label)
        #expect(CELTemplate.parse(gate.message.text).0 == gate.message.cel)
    }

    @Test func `after approval the plan runs unchanged, including its jumps`() throws {
        #expect(try Self.machine(voting: .granted).outcome == .succeeded)
    }

    @Test(arguments: [Vote.Decision.denied, nil])
    func `no step runs if approval is denied or times out`(decision: Vote.Decision?) throws {
        #expect(try Self.machine(voting: decision).outcome == .cancelled)
    }
}

@Suite struct ObstacleTests {
    @Test func `a runbook that cannot be started or approved is not watched`() throws {
        let settings = MonitorFixture.settings()
        let nobody = MonitorFixture.settings { $0.entryApprovers = [] }
        #expect(try MonitorFixture.plan().monitoringObstacle(nobody) == nil)
        #expect(try MonitorFixture.plan(autonomy: "approve").monitoringObstacle(settings) == nil)
        #expect(
            try MonitorFixture.plan(autonomy: "approve").monitoringObstacle(nobody)?.contains("needs approvers") == true
        )
        // The checker rejects such runbooks, but a plan may predate that rule.
        var asking = try MonitorFixture.plan()
        asking.parameters = [PlanParameter(name: "depth", kind: .int, defaultValue: nil, description: nil)]
        #expect(asking.monitoringObstacle(settings)?.contains("'depth' has no default") == true)
        var secret = try MonitorFixture.plan()
        secret.parameters = [PlanParameter(name: "token", kind: .secret, defaultValue: nil, description: nil)]
        #expect(secret.monitoringObstacle(settings)?.contains("'token' is a secret") == true)
        let untriggered = try PlanFixture.plan("runbook: a\nsteps: [{ id: done, finish: { outcome: succeeded } }]")
        #expect(untriggered.monitoringObstacle(settings)?.contains("'triggers:'") == true)
    }

    @Test func `the question leaves out the steps whose targets will be empty`() throws {
        let plan = try PlanFixture.plan(
            """
            runbook: heal
            targets: { nodes: { role: node }, voters: { role: zookeeper } }
            steps:
              - { id: find, set: { node: "nodes.filter(n, n.name == 'n1')", voter: "voters.filter(n, n.name == 'n1')" } }
              - { id: a, title: Restart the voter, run: { targets: voter, command: [restart], effect: restarts } }
              - { id: b, title: Restart the node, run: { targets: node, command: [restart], effect: restarts } }
            """
        ).asking([.role("sre")], for: .minutes(5), notifying: [], because: "Start?")
        let inventory = MonitorFixture.inventory(nodes: 3)
        var machine = RunMachine(
            binding: RunBinding(run: "run", plan: plan, parameters: [:], inventory: inventory, requestedBy: "selfheal")
        )
        _ = try machine.handle(.started(at: Instant(milliseconds: 0)))
        let message = try #require(machine.openGates.first).gate.message
        #expect(message.contains("Restart the node") && !message.contains("Restart the voter"), "\(message)")
    }
}
