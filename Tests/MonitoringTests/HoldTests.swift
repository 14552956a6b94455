// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CronCalendar
import Monitoring
import ProblemTracking
import RunActions
import RunCore
import RunPlan
import RunTestSupport
import RunVocabulary
import Testing
import WatchSettings

/// Tests what holds do to triggers and pages, in virtual time.
@Suite struct HoldTests {
    private static let down: [String: Fact] = ["serving": .bool(false)]
    private static let up: [String: Fact] = ["serving": .bool(true)]

    private static func healer(_ condition: String = "n.health == 'down'", targets: String = "chosen") throws -> Plan {
        try PlanFixture.plan(
            """
            runbook: heal
            parameters: { node: { type: string } }
            targets:
              nodes: { role: node }
              chosen: { role: node, nodes: ["${{ parameters.node }}"] }
            triggers:
              - { for_each: { as: n, in: nodes }, condition: "\(condition)", parameters: { node: n.name }, for: 20s }
              - { alert: Down, parameters: { node: instance } }
            autonomy: automatic
            steps: [{ id: start, run: { targets: \(targets), command: [start], effect: starts } }]
            """
        )
    }

    private static func hold(_ nodes: Set<NodeName>, for span: Milliseconds = .minutes(60)) -> Hold {
        let start = Instant(milliseconds: 0)
        return Hold(nodes: nodes, by: "ada", reason: "disk", since: start, until: start + span)
    }

    private static func runHold(_ node: NodeName, by run: RunID = "manual", endedAt end: Instant? = nil) -> Hold {
        var hold = Hold(nodes: [node], by: "lin", reason: "upgrade", since: Instant(milliseconds: 0), until: end)
        hold.run = run
        return hold
    }

    private static func watching(_ plans: [Plan], nodes: Int = 6, under holds: Hold...) -> MonitorFixture {
        var watching = MonitorFixture(plans, nodes: nodes)
        watching.wait(.seconds(30))
        watching.send(.holdsChanged(holds, at: watching.now))
        return watching
    }

    @Test(arguments: [["serving": Fact.bool(false)], MonitorFixture.silence])
    func `a held node fires nothing and pages no one, and the others are still healed`(answer: [String: Fact]) throws {
        let plans = [try Self.healer(), try MonitorFixture.plan("any")]
        var watching = Self.watching(plans, under: Self.hold(["n1"]))
        watching.answer(answer, from: "n1")
        watching.wait(.minutes(30))
        #expect(watching.launches.isEmpty && watching.notices.isEmpty, "\(watching.notified)")
        #expect(watching.machine.openProblems.map(\.state) == [.delayed])
        #expect(watching.machine.outlook(of: "any")?.contains("n1 is held by ada") == true)
        watching.answer(Self.down, from: "n2")
        watching.wait(.minutes(1))
        watching.end(1)
        #expect(watching.launches.map(\.plan.runbook).sorted() == ["any", "heal"])
        #expect(watching.launches.allSatisfy { !$0.plan.hasEntryGate && $0.parameters["node"] != .string("n1") })
    }

    @Test func `held nodes that are switched off do not make our own connectivity suspect`() throws {
        var watching = Self.watching([try MonitorFixture.plan()], nodes: 3, under: Self.hold(["n1", "n2", "n3"]))
        watching.answer(MonitorFixture.silence, from: "n1", "n2", "n3")
        watching.wait(.minutes(30))
        #expect(watching.notified == [] && watching.machine.connectivityProblem == nil)
    }

    @Test func `a held node still counts as down in a clause that requires a quorum`() throws {
        let plan = try Self.healer("n.health == 'down' && size(nodes.filter(m, m.serving)) >= 5")
        var watching = Self.watching([plan], under: Self.hold(["n1"]))
        watching.answer(MonitorFixture.silence, from: "n1")
        watching.answer(Self.down, from: "n2")
        watching.wait(.minutes(5))
        #expect(watching.launches.isEmpty && watching.notified.map { $0.hasPrefix("n2 is down") } == [true])
        watching.answer(Self.up, from: "n1")
        watching.wait(.minutes(2))
        #expect(watching.launches.isEmpty)
        watching.send(.holdsChanged([], at: watching.now))
        watching.wait(.minutes(1))
        #expect(watching.launches.map(\.parameters) == [["node": .string("n2")]])
    }

    @Test func `a lost quorum pages whatever is held`() {
        var inventory = MonitorFixture.inventory(nodes: 3)
        for index in inventory.nodes.indices {
            inventory.nodes[index].roles = ["zookeeper"]
        }
        var watching = MonitorFixture([], inventory: inventory)
        watching.send(.holdsChanged([Self.hold(["n1", "n2"])], at: watching.now))
        watching.answer(Self.down, from: "n1")
        watching.wait(.minutes(10))
        #expect(watching.notices.isEmpty)
        watching.answer(MonitorFixture.silence, from: "n2")
        watching.wait(.minutes(3))
        #expect(watching.notices.first?.severity == .critical)
        #expect(
            watching.notified.first?.contains("the quorum of zookeeper is lost (1 of 3 serving, quorum is 2)") == true
        )
    }

    @Test(arguments: [("restarts", true), ("reads", false)])
    func `a local command in a loop over nodes may change them`(effect: String, isRefused: Bool) throws {
        let plan = try PlanFixture.plan(
            """
            runbook: roll
            targets: { nodes: { role: node } }
            steps:
              - for_each: { as: n, in: nodes }
                steps: [{ id: inside, run: { local: true, command: [ctl, "${{ n.name }}"], effect: \(effect) } }]
              - { id: after, run: { local: true, command: [ctl], effect: changes } }
            """
        )
        let inventory = MonitorFixture.inventory(nodes: 3)
        let binding = RunBinding(run: "run", plan: plan, parameters: [:], inventory: inventory, requestedBy: "lin")
        let refusal = RunStart(
            HoldRules(binding, isTriggered: true),
            under: [Self.hold(["n2"])],
            at: Instant(milliseconds: 0)
        ).obstacle?.reason
        #expect(isRefused ? refusal?.contains("n2 is held by ada") == true : refusal == nil)
    }

    @Test func `a run that may change a held node does not start, and says so`() throws {
        var watching = Self.watching([try Self.healer(targets: "nodes")], under: Self.hold(["n1"]))
        watching.answer(Self.down, from: "n2")
        watching.wait(.minutes(5))
        #expect(watching.launches.isEmpty && watching.notices.map(\.severity) == [.critical])
        #expect(watching.notified.first?.contains("it may change a held node: n1 is held by ada") == true)
        watching.send(.holdsChanged([], at: watching.now))
        watching.wait(.seconds(30))
        #expect(watching.launches.count == 1)
    }

    @Test(arguments: [true, false])
    func `a node that a run has just started fires no trigger from its old health`(comesUp: Bool) throws {
        var watching = Self.watching([try MonitorFixture.plan(trigger: "for: 1s")], under: Self.runHold("n1"))
        watching.answer(Self.down, from: "n1")
        watching.wait(.minutes(10))
        #expect(watching.machine.outlook(of: "heal") == "n1 is held by run manual of 'upgrade'")
        watching.send(.holdsChanged([], at: watching.now))
        watching.wait(.seconds(15))
        #expect(watching.launches.isEmpty)
        watching.answer(comesUp ? Self.up : Self.down, from: "n1")
        watching.wait(.minutes(2))
        #expect(watching.launches.count == (comesUp ? 0 : 1))
    }

    @Test func `a run's own hold does not clear its trigger`() throws {
        var watching = MonitorFixture([try Self.healer()], nodes: 6, down: ["n1"])
        watching.wait(.minutes(1))
        var hold = Self.runHold("n1", by: "run-1")
        hold.since = watching.now
        watching.send(.holdsChanged([hold], at: watching.now))
        watching.wait(.minutes(1))
        watching.send(.holdsChanged([], at: watching.now))
        watching.end(1, hasActed: true)
        watching.wait(.minutes(30))
        #expect(watching.launches.count == 1 && watching.resolved == [])
        #expect(watching.notified.map { $0.contains("but its trigger has been true") } == [true])
    }

    @Test(arguments: [true, false])
    func `a hold that lapses with its node down pages, and a start needs approval`(expires: Bool) throws {
        let hold = expires ? Self.hold(["n1"], for: .minutes(10)) : Self.runHold("n1")
        var watching = Self.watching([try Self.healer()], under: hold)
        watching.answer(Self.down, from: "n1")
        watching.wait(.minutes(9))
        #expect(watching.notices.isEmpty)
        if !expires {
            watching.send(.holdsChanged([Self.runHold("n1", endedAt: watching.now)], at: watching.now))
        }
        watching.wait(.minutes(3))
        #expect(watching.notices.map(\.severity) == [.critical])
        #expect(watching.notified.first?.contains("until 'selfheal maintenance end n1'") == true)
        #expect(watching.launches.map(\.plan.hasEntryGate) == [true])
        watching.answer(Self.up, from: "n1")
        watching.wait(.minutes(1))
        #expect(watching.notes.contains(.backInService(["n1"])))
    }

    @Test func `a node that an operator has released is healed without approval`() throws {
        var watching = Self.watching([try Self.healer()], under: Self.hold(["n1"]))
        watching.answer(Self.down, from: "n1")
        watching.wait(.minutes(9))
        watching.send(.holdsChanged([], at: watching.now))
        watching.wait(.minutes(2))
        #expect(watching.launches.map(\.plan.hasEntryGate) == [false])
    }

    @Test func `an alert about a held node waits without a notification`() throws {
        var watching = Self.watching([try Self.healer()], under: Self.hold(["n1"]))
        let alerts = ["n1", "n2"].enumerated().map { number, node in
            let alert = Alert(kind: .alert, name: "Down", labels: ["instance": node], isFiring: true, began: "1")
            return AcceptedAlert(number: Int64(number), runbook: "heal", alert: alert, at: watching.now)
        }
        watching.send(.alerted(alerts, at: watching.now))
        watching.wait(.minutes(5))
        #expect(watching.launches.map(\.parameters) == [["node": .string("n2")]] && watching.notified == [])
    }

    @Test func `a silenced runbook starts when its silence expires`() throws {
        var silence = Self.hold([], for: .minutes(10))
        silence.runbook = "heal"
        var watching = Self.watching([try Self.healer()], under: silence)
        #expect(watching.machine.outlook(of: "heal")?.hasPrefix("'heal' is silenced by ada until") == true)
        watching.answer(Self.down, from: "n1")
        watching.wait(.minutes(9))
        #expect(watching.launches.isEmpty && watching.notices.count == 1)
        watching.wait(.minutes(1))
        #expect(watching.launches.count == 1)
    }

    @Test func `an open maintenance window is shown before a trigger fires`() throws {
        let window = MaintenanceWindow(times: .recurring(try CronSchedule("0 0 * * *"), lasts: .minutes(30)))
        let watching = MonitorFixture(
            [try Self.healer()],
            settings: MonitorFixture.settings { $0.maintenance = [window] }
        )
        #expect(watching.machine.outlook(of: "heal")?.contains("maintenance window until") == true)
    }

    @Test func `a retry takes over the holds of the run that it continues`() throws {
        let now = Instant(milliseconds: 5)
        var records = NodeClaims(stored: [Self.runHold("n1", endedAt: now)])
        var retry = RunBinding(
            run: "retry",
            plan: try Self.healer(),
            parameters: ["node": .string("n1")],
            inventory: MonitorFixture.inventory(nodes: 3),
            requestedBy: "ada"
        )
        retry.retry = EarlierWork(run: "manual")
        #expect(
            RunStart(HoldRules(retry, isTriggered: false), under: records.holds(at: now), at: now).obstacle?.reason
                == nil
        )
        records.follow(.started(at: now), causing: [], of: retry)
        #expect(records.holds(at: now).map { $0.text(at: now) } == ["n1 is held by run retry of 'heal'"])
        #expect(throws: NodeClaims.Refusal.self) { try records.release(["n1"], at: now) }
        let deferred = RunEvent.ended(EffectID("restart"), CommandReport(deferredBy: .hold, reason: "held"), at: now)
        records.follow(deferred, causing: [.note(.returned("n1"))], of: retry)
        #expect(records.holds(at: now).map(\.run) == ["retry"])
        records.follow(.clockReached(at: now), causing: [.note(.returned("n1"))], of: retry)
        #expect(records.stored == [] && records.holds(at: now) == [])
    }

    @Test func `the number of holds is limited`() throws {
        var records = NodeClaims()
        for number in 1...NodeClaims.holdLimit {
            try records.place(Self.hold([NodeName("n\(number)")]))
        }
        let full = records.stored
        #expect(throws: NodeClaims.Refusal.self) { try records.place(Self.hold(["another"])) }
        #expect(records.stored == full)
    }

    @Test(arguments: [("lin", true), ("ada", false)] as [(PersonName, Bool)])
    func `a serving voter that another operator holds counts as down`(person: PersonName, isRefused: Bool) throws {
        var inventory = MonitorFixture.inventory(nodes: 3)
        for index in inventory.nodes.indices {
            inventory.nodes[index].roles = ["zookeeper"]
        }
        let plan = try PlanFixture.plan(
            """
            runbook: bounce
            targets: { one: { nodes: [n2] } }
            steps: [{ id: restart, run: { targets: one, command: [restart], effect: restarts } }]
            """
        )
        let binding = RunBinding(run: "run", plan: plan, parameters: [:], inventory: inventory, requestedBy: person)
        let now = Instant(milliseconds: 0)
        var machine = RunMachine(binding: binding, hasObligations: false)
        let acts = try machine.handle(.started(at: now)).compactMap { if case .act(let act) = $0 { act } else { nil } }
        var (admission, records) = (
            Admission(binding, isUnattended: false, panicThreshold: 40), NodeClaims(stored: [Self.hold(["n1"])])
        )
        var ticket = records.announce(try #require(acts.first), in: inventory, at: now)
        var seen = Admission.Observations()
        seen.monitored = inventory.nodes.map { ProbeReport(target: $0.name, facts: Self.up) }
        let evidence = Admission.Evidence(now: now, limits: BlastRadiusLimits(), observations: seen)

        let refusal = admission.admit(&ticket, given: evidence, records: &records)?.reason
        #expect(isRefused ? refusal?.contains("n1 is held, and so counts as down") == true : refusal == nil)
    }
}
