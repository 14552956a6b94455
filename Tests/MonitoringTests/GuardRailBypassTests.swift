// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Monitoring
import RunCore
import RunPlan
import RunTestSupport
import RunVocabulary
import Testing
import WatchSettings

/// Tests that a restart, a late approval or a different label cannot bypass the guard rails.
@Suite struct GuardRailBypassTests {
    private static func plan(_ autonomy: String = "automatic") throws -> Plan {
        try PlanFixture.plan(
            """
            runbook: heal
            parameters: { node: { type: string } }
            targets: { nodes: { role: node } }
            triggers: [{ alert: Down, parameters: { node: instance } }]
            autonomy: \(autonomy)
            steps: [{ id: tell, notify: { channels: [oncall], message: "${{ parameters.node }}" } }]
            """
        )
    }

    private static func alert(
        _ number: Int64,
        about node: String? = nil,
        job: String = "a",
        began: String = ""
    ) -> AcceptedAlert {
        let labels = ["alertname": "Down", "instance": node ?? "n\(number)", "job": job]
        let alert = Alert(kind: .alert, name: "Down", labels: labels, isFiring: true, began: began)
        return AcceptedAlert(number: number, runbook: "heal", alert: alert, at: Instant(milliseconds: 0))
    }

    private static let freeze = Freeze(by: "ada", because: "change", since: Instant(milliseconds: 0))

    @Test(arguments: [
        (["serving": Fact.bool(false)], "panic threshold"), (MonitorFixture.silence, "own network connection"),
    ])
    func `an alert queued before a restart is checked against the current cluster state`(
        facts: [String: Fact],
        reason: String
    ) throws {
        let watching = MonitorFixture([try Self.plan()], alerts: [Self.alert(1)], answers: ["n2": facts, "n3": facts])
        #expect(watching.launches.map(\.plan.hasEntryGate) == (reason == "panic threshold" ? [true] : []))
        #expect(watching.decision()?.reason.contains(reason) == true)
    }

    @Test func `three consecutive failed runs hold the next node without losing it`() throws {
        var watching = MonitorFixture(
            [try Self.plan()],
            settings: MonitorFixture.settings { ($0.concurrentRuns, $0.alertExpiry) = (1, .minutes(120)) }
        )
        watching.send(.alerted((1...4).map { Self.alert($0) }, at: watching.now))
        for run in 1...3 {
            watching.end(run, .failed)
        }
        #expect(watching.launches.count == 3)
        #expect(watching.notified.contains { $0.contains(" did not fix the problem") })
        watching.wait(.minutes(61))
        #expect(watching.launches.count == 4)
    }

    @Test func `approval does not bypass the concurrency limit or a freeze, and answers the panic threshold`() throws {
        var watching = MonitorFixture(
            [try Self.plan("approve")],
            settings: MonitorFixture.settings { $0.concurrentRuns = 1 }
        )
        watching.send(.alerted([Self.alert(1), Self.alert(2)], at: watching.now))
        for run in 1...2 {
            watching.send(.runWaits(watching.run(run), true, at: watching.now))
        }
        var machine = watching.machine
        #expect(machine.admit("run-1") == nil)
        #expect(machine.admit("run-2")?.contains("triggered runs is 1") == true)
        _ = machine.handle(.alerted([Self.alert(3)], at: watching.now))
        _ = machine.handle(.runEnded("run-1", .succeeded, at: watching.now))
        #expect(machine.waitingAlerts == 1, "the place is kept for who was turned away")
        #expect(machine.admit("run-2") == nil)
        _ = machine.handle(.froze(Self.freeze, at: watching.now))
        #expect(machine.admit("run-2") == Self.freeze.text)
        watching.answer(["serving": .bool(false)], from: "n1", "n2")
        watching.wait(.minutes(1))
        machine = watching.machine
        #expect(machine.admit("run-1") == nil)
    }

    @Test(arguments: [("09:30", 1), ("10:30", 0)])
    func `a resolved notification does not affect an alert that started later`(end: String, left: Int) throws {
        var watching = MonitorFixture(
            [try Self.plan()],
            alerts: [Self.alert(1, began: "2026-01-01T10:00:00Z")],
            freeze: Self.freeze
        )
        let body = """
            {"version": "4", "alerts": [{"status": "resolved", "labels": {"alertname": "Down", "instance": "n1", "job": "a"},
             "startsAt": "2026-01-01T09:00:00Z", "endsAt": "2026-01-01T\(end):00Z"}]}
            """
        watching.send(
            .resolved(try AlertReader.alertmanager(Array(body.utf8), at: watching.now).alerts, at: watching.now)
        )
        #expect(watching.machine.waitingAlerts == left)
    }

    @Test func `one run consumes equivalent queued alerts`() throws {
        let watching = MonitorFixture(
            [try Self.plan()],
            alerts: [Self.alert(1), Self.alert(2, about: "n1", job: "b"), Self.alert(3)]
        )
        #expect(watching.launches.compactMap { $0.alert?.number } == [1, 3])
        #expect(watching.answered.map(\.number) == [2])
    }

    @Test func `an alert about a flapping node waits, even after a restart`() throws {
        var first = MonitorFixture([try Self.plan()])
        for turn in 0..<7 {
            first.answer(["serving": .bool(turn % 2 == 1)], from: "n1")
            first.wait(.seconds(30))
        }
        let alerts = [Self.alert(1, about: "n1:9092"), Self.alert(2)]
        var next = MonitorFixture([try Self.plan()], alerts: alerts, records: first.records, at: first.now)
        #expect(next.launches.compactMap { $0.alert?.number } == [2])
        next.wait(.minutes(8))
        #expect(next.launches.count == 2)
    }

    @Test(arguments: [RunOutcome.cancelled, .succeeded])
    func `a denied or ineffective run is not repeated after a restart`(outcome: RunOutcome) throws {
        let plan = try MonitorFixture.plan(autonomy: "approve")
        var first = MonitorFixture([plan], down: ["n1"])
        first.wait(.minutes(1))
        var run = try #require(first.machine.unended(of: "heal").first)
        (run.ended, run.outcome) = (first.now, outcome)
        var next = MonitorFixture(
            [plan],
            runs: [run],
            watchedUntil: first.now,
            down: ["n1"],
            memory: first.machine.memory,
            at: first.now
        )
        next.wait(.minutes(30))
        #expect(next.launches.isEmpty)
        #expect(next.notified.contains { $0.contains("ended as \(outcome.rawValue), but its trigger has been true") })
    }

    @Test(arguments: [(Milliseconds.minutes(1), 1), (.minutes(61), 0)])
    func `an alert survives an error in its runbook for an hour, and a notification is sent`(
        span: Milliseconds,
        runs: Int
    ) throws {
        var watching = MonitorFixture([try Self.plan()], alerts: [Self.alert(1)], freeze: Self.freeze)
        watching.reconfigure([])
        watching.reconfigure([])
        #expect(watching.notified.count { $0.hasPrefix("No loaded runbook") } == 1)
        watching.wait(span)
        watching.reconfigure([try Self.plan()])
        watching.send(.thawed(by: "ada", at: watching.now))
        watching.wait(.minutes(1))
        #expect(watching.launches.count == runs && watching.answered.count == 1 - runs)
    }

    @Test(arguments: [true, false]) func `a cancelled run counts for the circuit breaker if it ran an action`(
        hasActed: Bool
    ) throws {
        var watching = MonitorFixture([try Self.plan()], alerts: [Self.alert(1)])
        watching.end(1, .cancelled, hasActed: hasActed)
        watching.send(.alerted([Self.alert(2, about: "n1", job: "b")], at: watching.now))
        watching.wait(.minutes(30))
        #expect(watching.launches.map(\.plan.hasEntryGate) == [false, hasActed])
    }

    @Test func `approval does not start a runbook that is no longer watched`() throws {
        var watching = MonitorFixture([try Self.plan("approve")], alerts: [Self.alert(1)])
        watching.reconfigure([])
        var machine = watching.machine
        #expect(machine.admit("run-1")?.contains("no longer loaded") == true)
    }

    @Test func `a changed node label does not turn one failure into two`() throws {
        let plan = try MonitorFixture.plan()
        var watching = MonitorFixture([plan], down: ["n1"])
        watching.wait(.minutes(1))
        watching.end(1)
        var inventory = MonitorFixture.inventory(nodes: 3)
        inventory.nodes[2].labels = ["edited": "yes"]
        watching.reconfigure([plan], inventory: inventory)
        // Reconfigure before any new probe result arrives.
        watching.reconfigure([plan])
        watching.wait(.minutes(30))
        #expect(watching.launches.count == 1)
    }

    @Test(arguments: [["n1"], ["n1", "n2"]] as [[NodeName]])
    func `a mass-failure runbook takes nodes down one at a time, however many are down`(
        down: [NodeName]
    ) throws {
        let plan = try PlanFixture.plan(
            """
            runbook: heal
            targets: { nodes: { role: node } }
            triggers: [{ condition: "nodes.exists(n, n.health == 'down')", for: 20s }]
            autonomy: approve
            mass_failure: true
            steps: [{ id: act, run: { targets: nodes, service: app, do: restart, batch: { size: 3 } } }]
            """
        )
        var watching = MonitorFixture([plan], down: down)
        watching.wait(.minutes(1))
        let states = try #require(watching.launches.first).plan.states
        let sizes = states.compactMap { state -> TargetCount? in
            guard case .run(let run) = state.state.action else { return nil }
            return run.batch.size
        }
        #expect(sizes == [.number(1)])
    }

    @Test func `parallel branches are serialized in a mass failure`() throws {
        let restart = { (node: Int) in
            "[{ id: n\(node), run: { targets: '[nodes[\(node)]]', command: [a], effect: restarts } }]"
        }
        let plan = try PlanFixture.plan(
            """
            runbook: heal
            targets: { nodes: { role: node } }
            triggers: [{ condition: "nodes.exists(n, n.health == 'down')", for: 20s }]
            autonomy: approve
            mass_failure: true
            steps: [{ id: both, parallel: { branches: { a: \(restart(0)), b: \(restart(1)) } } }]
            """
        )
        var watching = MonitorFixture([plan], down: ["n1", "n2"])
        watching.wait(.minutes(1))
        let asked = try #require(watching.launches.first).plan
        let inventory = MonitorFixture.inventory(nodes: 3)
        var machine = RunMachine(
            binding: RunBinding(run: "r", plan: asked, parameters: [:], inventory: inventory, requestedBy: "selfheal"),
            hasObligations: false
        )
        _ = try machine.handle(.started(at: watching.now))
        let gate = try #require(machine.openGates.first?.gate)
        let vote = Vote(person: "ada", roles: ["on_call"], decision: .granted, digest: gate.digest, comment: "")
        let effects = try machine.handle(.voted(gate.step, vote, at: watching.now))
        #expect(effects.count { if case .act = $0 { true } else { false } } == 1)
    }

    @Test func `a notification storm about one runbook does not suppress another`() throws {
        let settings = MonitorFixture.settings { $0.entryApprovers = [] }
        var watching = MonitorFixture(
            [try Self.plan("approve"), try MonitorFixture.plan("other", autonomy: "approve")],
            settings: settings
        )
        watching.send(.alerted((1...30).map { Self.alert($0) }, at: watching.now))
        watching.answer(["serving": .bool(false)], from: "n1")
        watching.wait(.minutes(2))
        #expect(watching.notified.contains { $0.contains("'other' was not started") })
    }

    @Test func `a run in doubt is reported once and blocks no other`() throws {
        var watching = MonitorFixture([try Self.plan()], settings: MonitorFixture.settings { $0.concurrentRuns = 1 })
        watching.send(.alerted([Self.alert(1), Self.alert(2)], at: watching.now))
        watching.send(.runWaits(watching.run(1), true, at: watching.now))
        for _ in 0..<2 {
            watching.send(.runInDoubt(watching.run(1), Briefing(error: "in doubt"), at: watching.now))
        }
        #expect(watching.launches.count == 2 && watching.notified.count { $0.contains("in doubt") } == 1)
    }

    @Test(arguments: [
        "targets: { one: { nodes: ['${{ parameters.node }}'] } }", "targets: { one: { nodes: [n1] } }", "",
        "targets: { one: { nodes: ['${{ parameters.node }}:9092'] } }",
    ])
    func `the panic threshold counts all peers of the named node`(targets: String) throws {
        let plan = try PlanFixture.plan(
            """
            runbook: heal
            parameters: { node: { type: string } }
            \(targets)
            triggers: [{ alert: Down, parameters: { node: instance } }]
            autonomy: automatic
            steps: [{ id: act, run: { local: true, command: [restart], effect: restarts } }]
            """
        )
        let alone = MonitorFixture([plan], nodes: 5, alerts: [Self.alert(1)], down: ["n1"])
        #expect(alone.launches.count == 1)
        let many = MonitorFixture([plan], nodes: 5, alerts: [Self.alert(1)], down: ["n1", "n2", "n3"])
        #expect(many.launches.map(\.plan.hasEntryGate) == [true])
        #expect(many.decision()?.reason.contains("3 of its 5 nodes are down") == true)
    }

    @Test func `an alert waits while an earlier run has a command in doubt`() throws {
        var watching = MonitorFixture([try Self.plan()], alerts: [Self.alert(1)])
        watching.send(.runEnded("run-1", .cancelled, hasLeftDoubt: true, at: watching.now))
        watching.send(.alerted([Self.alert(2)], at: watching.now))
        #expect(watching.launches.count == 1 && watching.decision()?.reason.contains("in doubt") == true)
        watching.send(.runSettled("run-1", at: watching.now))
        #expect(watching.launches.count == 2)
    }

    @Test func `approval does not bypass observe mode or the circuit breaker`() throws {
        var watching = MonitorFixture(
            [try Self.plan("approve")],
            settings: MonitorFixture.settings { $0.concurrentRuns = 9 }
        )
        watching.send(.alerted((1...4).map { Self.alert($0) }, at: watching.now))
        var observing = watching
        observing.reconfigure([try Self.plan("observe")])
        var machine = observing.machine
        #expect(machine.admit("run-4")?.contains("observe") == true)
        for run in 1...3 {
            watching.end(run, .failed)
        }
        machine = watching.machine
        #expect(machine.admit("run-4")?.contains(" did not fix the problem") == true)
    }

    @Test func `an omitted label and its default give the same subject`() throws {
        let plan = try PlanFixture.plan(
            """
            runbook: heal
            parameters: { node: { type: string, default: n1 } }
            triggers: [{ alert: Down, parameters: { node: instance } }]
            autonomy: automatic
            steps: [{ id: tell, notify: { channels: [oncall], message: "${{ parameters.node }}" } }]
            """
        )
        var bare = Self.alert(2)
        bare.alert = Alert(kind: .alert, name: "Down", labels: ["alertname": "Down"], isFiring: true, began: "")
        #expect(MonitorFixture([plan], alerts: [Self.alert(1), bare]).launches.count == 1)
    }

    private static let eager = MonitorFixture.settings {
        ($0.cooldown, $0.startsBeforeAsking, $0.startsBeforeRefusing) = (.zero, 9, 9)
    }

    /// Puts a node through each phase for a minute, and ends every run that starts.
    private static func walk(_ node: String, through phases: String, _ watching: inout MonitorFixture) {
        for phase in phases {
            watching.answer(phase == "?" ? MonitorFixture.silence : ["serving": .bool(phase == "+")], from: node)
            watching.wait(.minutes(1))
            for run in watching.machine.unended(of: "heal") {
                watching.send(.runEnded(run.run, .succeeded, at: watching.now))
            }
        }
    }

    @Test func `a node that stays unknown does not merge separate failures`() throws {
        var watching = MonitorFixture(
            [try MonitorFixture.plan()],
            settings: Self.eager,
            answers: ["n3": MonitorFixture.silence]
        )
        Self.walk("n1", through: "-+", &watching)
        Self.walk("n2", through: "-", &watching)
        #expect(watching.launches.count == 2)
    }

    @Test func `a node that is permanently gone does not merge separate failures`() throws {
        var watching = MonitorFixture([try MonitorFixture.plan()], nodes: 5, settings: Self.eager)
        Self.walk("n1", through: "-?", &watching)
        Self.walk("n2", through: "-+", &watching)
        Self.walk("n3", through: "-", &watching)
        #expect(watching.launches.count == 3)
    }

    @Test func `a failure after a long unknown period is a new failure`() throws {
        var watching = MonitorFixture([try MonitorFixture.plan()], settings: Self.eager)
        Self.walk("n1", through: "-????????????-", &watching)
        #expect(watching.launches.count == 2)
    }

    @Test func `editing a runbook keeps its failure count and its refusal for lack of approvers`() throws {
        let trigger = "times: 2 per 30m"
        var watching = MonitorFixture(
            [try MonitorFixture.plan(trigger: trigger)],
            settings: Self.eager,
            freeze: Self.freeze
        )
        Self.walk("n1", through: "-+-", &watching)
        let edited = try MonitorFixture.plan(autonomy: "approve", trigger: trigger)
        watching.reconfigure([edited], settings: MonitorFixture.settings { $0.entryApprovers = [] })
        watching.send(.thawed(by: "ada", at: watching.now))
        watching.wait(.minutes(1))
        #expect(watching.launches.isEmpty && watching.decision()?.reason.contains("no approver is configured") == true)
        watching.reconfigure([edited])
        watching.wait(.minutes(1))
        #expect(watching.launches.count == 1)
    }

    @Test(arguments: [("-?-", 0), ("-+-", 1)])
    func `an unknown period does not count as a second failure`(phases: String, runs: Int) throws {
        var watching = MonitorFixture([try MonitorFixture.plan(trigger: "times: 2 per 30m")], settings: Self.eager)
        Self.walk("n1", through: phases, &watching)
        #expect(watching.launches.count == runs)
    }

    @Test func `the next daemon recognizes a failure that outlasted an unknown period`() throws {
        var watching = MonitorFixture([try MonitorFixture.plan()], settings: Self.eager)
        Self.walk("n1", through: "-?-", &watching)
        let memory: [String: ConditionSnapshot] = try JSONDecoding.decode(
            from: JSONEncoding.encode(watching.machine.memory)
        )
        var next = MonitorFixture(
            [try MonitorFixture.plan()],
            settings: Self.eager,
            watchedUntil: watching.now,
            down: ["n1"],
            memory: memory,
            at: watching.now
        )
        next.wait(.minutes(1))
        #expect(watching.launches.count == 1 && next.launches.isEmpty)
    }

    @Test func `a failure that another one displaced for a while is still the same failure`() throws {
        let plan = try MonitorFixture.plan(
            trigger: "parameters: { node: \"nodes.filter(n, n.health == 'down')[0].name\" }",
            head: "mass_failure: true\nparameters: { node: { type: string } }"
        )
        var watching = MonitorFixture([plan], nodes: 9, settings: Self.eager)
        Self.walk("n3", through: "-", &watching)
        Self.walk("n1", through: "-+-", &watching)
        #expect(watching.launches.map { $0.parameters["node"] } == [.string("n3"), .string("n1"), .string("n1")])
    }

    @Test func `a label cannot send control characters to the approver's terminal`() {
        #expect(Self.alert(1, about: "a\u{1B}\u{202E}\nb").alert.text.contains("a\u{FFFD}\u{FFFD}\u{FFFD}b"))
    }

    // A failure is remediated only once, until a probe observes that it has ended.
    @Test(arguments: ["silence", "edit", "node", "recovery"])
    func `only an observed recovery separates two failures`(between: String) throws {
        let settings = Self.eager
        let down: [String: Fact] = ["serving": .bool(false)]
        var watching = MonitorFixture([try MonitorFixture.plan()], settings: settings, down: ["n1"])
        watching.wait(.minutes(1))
        watching.end(1)
        switch between {
        case "silence": watching.answer(MonitorFixture.silence, from: "n1")
        case "edit":
            watching.reconfigure([try MonitorFixture.plan(head: "# why\nmass_failure: true")], settings: settings)
        case "node":
            watching.answer(["serving": .bool(true)], from: "n4")
            watching.reconfigure([try MonitorFixture.plan()], nodes: 4, settings: settings)
        default: watching.answer(["serving": .bool(true)], from: "n1")
        }
        watching.wait(.minutes(1))
        watching.answer(down, from: "n1")
        watching.wait(.minutes(5))
        #expect(watching.launches.count == (between == "recovery" ? 2 : 1))
        #expect(watching.notified.contains { $0.contains("until the trigger has cleared") } || between == "recovery")
    }
}
