// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CronCalendar
import Monitoring
import ProblemTracking
import RunCore
import RunPlan
import RunTestSupport
import RunVocabulary
import Testing
import WatchSettings

/// Tests that every outage pages by its deadline, and for its harm.
@Suite struct OutageTests {
    private static let down: [String: Fact] = ["serving": .bool(false), "answered": .bool(false)]
    private static let up: [String: Fact] = ["serving": .bool(true)]

    private static func inventory(_ count: Int, _ change: (inout Node) -> Void) -> Inventory {
        var inventory = MonitorFixture.inventory(nodes: count)
        for index in inventory.nodes.indices {
            change(&inventory.nodes[index])
        }
        return inventory
    }

    private static func runHold(_ nodes: Set<NodeName>, since: Instant) -> Hold {
        var hold = Hold(nodes: nodes, by: "lin", reason: "upgrade", since: since, until: nil)
        hold.run = "manual"
        return hold
    }

    @Test(arguments: ["automatic", "approve"])
    func `an outage pages at its deadline although a run works on it`(autonomy: String) throws {
        var watching = MonitorFixture([try MonitorFixture.plan(autonomy: autonomy)], nodes: 5, down: ["n1"])
        watching.wait(.minutes(9))
        #expect(watching.launches.map(\.headline) == ["n1 is down"] && watching.notified == [])
        watching.wait(.minutes(2))
        let page = try #require(watching.notices.first)
        #expect(
            page.severity == .critical && page.title == "n1 is down" && page.incident == watching.launches[0].incident
        )
        #expect(
            page.message.contains("for 10m")
                && page.message.contains(
                    "run run-1 of 'heal' \(autonomy == "approve" ? "waits for approval" : "is in progress")"
                )
        )
        #expect(watching.machine.openProblems.map(\.state) == [.needsOperator])
        watching.wait(.minutes(60))
        #expect(watching.notices.count == 1)
    }

    @Test func `500 nodes that are found down one after another share one alert`() {
        var watching = MonitorFixture([], nodes: 1_200)
        for number in 1...500 {
            watching.answer(Self.down, from: "n\(number)")
            watching.wait(number.isMultiple(of: 25) ? .seconds(8) : .zero)
        }
        watching.wait(.minutes(2))
        #expect(Set(watching.notices.map(\.incident)).count == 1)
        #expect(Set(watching.notices.compactMap { $0.escalation?.worsening }).count <= 1)
    }

    @Test func `a role that is found lost node by node has one alert`() {
        var watching = MonitorFixture([], nodes: 500)
        for number in 1...500 {
            watching.answer(Self.down, from: "n\(number)")
            watching.wait(number.isMultiple(of: 25) ? .seconds(8) : .zero)
        }
        watching.wait(.minutes(2))
        #expect(watching.notices.last?.message.contains("Lost service") == true)
        #expect(Set(watching.notices.map(\.incident)).count == 1)
        #expect(watching.notices.allSatisfy { $0.escalation?.worsening == nil })
    }

    @Test(arguments: [0, 10])
    func `nodes that fall silent share one alert with the daemon's doubt about its network`(refusing: Int) {
        var watching = MonitorFixture([], nodes: 50)
        for number in 1...50 {
            watching.answer(number <= refusing ? Self.down : MonitorFixture.silence, from: "n\(number)")
        }
        watching.wait(.minutes(30))
        #expect(
            watching.notices.contains { $0.message.contains("own network") && $0.message.contains("selfheal status") }
        )
        #expect(Set(watching.notices.map(\.incident)).count == 1)
        #expect(watching.notices.allSatisfy { $0.escalation?.worsening == nil })
    }

    @Test func `a page about several nodes has a probe's words`() {
        var watching = MonitorFixture([], nodes: 9)
        for node in ["n1", "n2"] {
            watching.answer(["serving": .bool(false), "problem": .string("connection refused")], from: node)
        }
        watching.wait(.minutes(3))
        #expect(
            watching.notices.first?.message.contains("Cause on n1: connection refused") == true,
            "\(watching.notices)"
        )
    }

    @Test func `status asks for an operator only until the node serves again`() {
        var watching = MonitorFixture([], down: ["n1"])
        watching.wait(.minutes(3))
        #expect(watching.machine.openProblems.map(\.state) == [.needsOperator])
        watching.answer(Self.up, from: "n1")
        watching.wait(.seconds(20))
        #expect(!watching.machine.openProblems.map(\.state).contains(.needsOperator))
    }

    @Test func `a trigger that counts down says when approval will be asked`() throws {
        let plan = try MonitorFixture.plan(autonomy: "approve", trigger: "for: 5m")
        var watching = MonitorFixture([plan], down: ["n1"])
        watching.wait(.minutes(1))
        let text = try #require(watching.machine.attemptsByNode["n1"])
        #expect(text.hasPrefix("unless the outage ends, approval for 'heal' will be asked at 00:05:"))
    }

    @Test func `a takeover does not restart the deadline`() throws {
        let plan = try MonitorFixture.plan()
        var first = MonitorFixture([plan], down: ["n1"])
        first.wait(.minutes(8))
        let stored: ProblemSnapshot = try JSONDecoding.decode(from: JSONEncoding.encode(try #require(first.problems)))
        var run = KnownRun(run: "run-1", runbook: "heal", began: Instant(milliseconds: 20_000))
        (run.isResumed, run.isForCondition) = (true, true)
        var next = MonitorFixture([plan], runs: [run], down: ["n1"], problems: stored, at: first.now)
        next.wait(.seconds(100))
        #expect(next.notified == [])
        next.wait(.seconds(40))
        #expect(next.notices.map(\.severity) == [.critical])
    }

    @Test func `a rename keeps the page of an outage open`() {
        var watching = MonitorFixture([], down: ["n1"])
        watching.wait(.minutes(2))
        watching.answer(Self.down, from: "new")
        watching.reconfigure([], inventory: Self.inventory(3) { $0.name = $0.name == "n1" ? "new" : $0.name })
        watching.wait(.minutes(15))
        #expect(watching.notices.count == 1 && watching.resolved == [])
        watching.answer(Self.up, from: "new")
        watching.wait(.minutes(1))
        #expect(watching.resolved == [watching.notices.first?.incident])
    }

    @Test(arguments: [true, false])
    func `a run's hold excuses a node only if it was serving before`(wasServing: Bool) {
        var watching = MonitorFixture([], down: wasServing ? [] : ["n1"])
        watching.wait(.seconds(30))
        watching.send(.holdsChanged([Self.runHold(["n1"], since: watching.now)], at: watching.now))
        watching.wait(.seconds(1))
        watching.answer(Self.down, from: "n1")
        watching.wait(.minutes(9))
        #expect(watching.notified == [])
        watching.wait(.minutes(30))
        #expect(watching.notices.map(\.severity) == (wasServing ? [] : [.critical]))
    }

    @Test(arguments: [true, false])
    func `only a run that declares a full stop excuses a lost quorum`(isDeclared: Bool) throws {
        let inventory = Self.inventory(3) { $0.roles = ["zookeeper"] }
        let plan = try PlanFixture.plan(
            """
            runbook: stop_all
            targets: { all: { role: zookeeper } }
            \(isDeclared ? "assume: { full_stop: [all] }" : "")
            steps: [{ id: stop, run: { targets: all, command: [stop], effect: stops } }]
            """
        )
        var watching = MonitorFixture([], inventory: inventory)
        var records = NodeClaims()
        records.follow(
            .started(at: watching.now),
            causing: inventory.nodes.map { .note(.tookDown($0.name, "stop")) },
            of: RunBinding(run: "manual", plan: plan, parameters: [:], inventory: inventory, requestedBy: "lin")
        )
        watching.send(.holdsChanged(records.holds(at: watching.now), at: watching.now))
        watching.answer(Self.down, from: "n1", "n2", "n3")
        watching.wait(.minutes(20))
        #expect(
            watching.notices.map(\.title)
                == (isDeclared ? [] : ["the quorum of zookeeper is lost: n1, n2, n3 are not serving"])
        )
    }

    @Test func `the last node of a role pages during its repair`() throws {
        var watching = MonitorFixture([try MonitorFixture.plan()], nodes: 1, down: ["n1"])
        watching.wait(.seconds(90))
        #expect(
            watching.launches.count == 1
                && watching.notices.map(\.title) == ["n1 is down; the role node has no serving node"]
        )
        #expect(watching.machine.openProblems.map(\.harm) == [.lostService])
    }

    @Test func `lost service after a page is a turn for the worse, and pages once`() throws {
        var watching = MonitorFixture([], nodes: 2, down: ["n1"])
        watching.wait(.minutes(5))
        watching.answer(Self.down, from: "n2")
        watching.wait(.minutes(30))
        #expect(watching.notices.map(\.title) == ["n1 is down", "n2 is down; the role node has no serving node"])
        #expect(Set(watching.notices.map(\.incident)).count == 2)
    }

    @Test func `a node that exits three times is in a crash loop, although it mostly serves`() throws {
        var watching = MonitorFixture([try MonitorFixture.plan()])
        for _ in 0..<3 {
            #expect(watching.notified == [])
            watching.wait(.seconds(50))
            watching.answer(Self.down, from: "n1")
            watching.wait(.seconds(10))
            watching.answer(Self.up, from: "n1")
        }
        watching.wait(.seconds(70))
        #expect(
            watching.notices.map(\.title) == ["n1 is in a crash loop"] && watching.notices.first?.severity == .critical
        )
        #expect(watching.machine.health(of: "n1") == .up && watching.machine.openProblems.map(\.harm) == [.crashLoop])
        watching.wait(.minutes(8))
        #expect(watching.resolved == [watching.notices.first?.incident])
    }

    @Test(arguments: [true, false])
    func `the service manager's restarts show a crash loop, and its log the cause`(isRunning: Bool) throws {
        var inventory = Self.inventory(3) { node in
            node.ssh = SSHAccess(address: node.host, port: 22, user: "ops", hostKeys: [], identityFile: "id")
        }
        inventory.services = [Service(name: "node", driver: .systemd(unit: "app"))]
        var watching = MonitorFixture([try MonitorFixture.plan(trigger: "for: 8m")], inventory: inventory, down: ["n1"])
        for restarts in [40, 41, 42, 43] {
            watching.services["n1"] = [
                "running": .bool(isRunning), "restarts": .int(Int64(restarts)),
                isRunning ? "last_exit" : "cause": .string("bad port"),
            ]
            watching.wait(.seconds(20))
        }
        watching.wait(.minutes(1))
        #expect(watching.notices.map(\.title) == ["n1 is in a crash loop"])
        #expect(watching.notified.first?.contains("Cause on n1: bad port.") == true)
    }

    @Test func `a crash loop has its cause also if the node serves between its exits`() throws {
        var inventory = Self.inventory(3) { node in
            node.ssh = SSHAccess(address: node.host, port: 22, user: "ops", hostKeys: [], identityFile: "id")
        }
        inventory.services = [Service(name: "node", driver: .systemd(unit: "app"))]
        var watching = MonitorFixture([], inventory: inventory)
        watching.services["n1"] = ["running": .bool(true), "restarts": .int(9), "last_exit": .string("bad port")]
        for _ in 1...6 {
            watching.answer(["serving": .bool(false), "answered": .bool(false)], from: "n1")
            watching.wait(.seconds(10))
            watching.answer(["serving": .bool(true)], from: "n1")
            watching.wait(.seconds(30))
        }
        #expect(watching.notices.map(\.title) == ["n1 is in a crash loop"])
        #expect(watching.notified.first?.contains("Cause on n1: bad port.") == true, "\(watching.notified)")
    }

    @Test func `a trigger that fires after the deadline causes a warning, and then a page`() throws {
        var watching = MonitorFixture([try MonitorFixture.plan(trigger: "for: 30m")], down: ["n1"])
        watching.wait(.minutes(9))
        #expect(watching.notices.map(\.severity) == [.warning])
        watching.wait(.minutes(2))
        #expect(
            watching.notices.map(\.severity) == [.warning, .critical]
                && watching.notices.map(\.isQuiet) == [true, false]
        )
    }

    @Test func `a held node does not keep the page of another open`() {
        var watching = MonitorFixture([], nodes: 5)
        let hold = Hold(
            nodes: ["n1"],
            by: "ada",
            reason: "disk",
            since: watching.now,
            until: watching.now + .minutes(600)
        )
        watching.send(.holdsChanged([hold], at: watching.now))
        watching.answer(Self.down, from: "n1", "n2")
        watching.wait(.minutes(2))
        watching.answer(Self.up, from: "n2")
        watching.wait(.minutes(1))
        #expect(
            watching.notices.first?.title == "n2 is down" && watching.resolved == [watching.notices.first?.incident]
        )
    }

    @Test func `holding a node that has paged ends its escalation`() {
        var watching = MonitorFixture([], down: ["n1"])
        watching.wait(.minutes(2))
        #expect(watching.notices.first?.escalation?.problem == watching.machine.openProblems.first?.id)
        let hold = Hold(
            nodes: ["n1"],
            by: "ada",
            reason: "disk",
            since: watching.now,
            until: watching.now + .minutes(600)
        )
        watching.send(.holdsChanged([hold], at: watching.now))
        watching.wait(.minutes(30))
        #expect(watching.calmed == [watching.notices.first?.incident] && watching.notices.count == 1)
    }

    @Test func `a cooldown does not make an outage a warning`() throws {
        var watching = MonitorFixture([try MonitorFixture.plan(head: "severity: warning")], nodes: 5, down: ["n1"])
        watching.wait(.minutes(1))
        watching.answer(Self.up, from: "n1")
        watching.end(1, hasActed: true)
        watching.wait(.minutes(1))
        #expect(watching.notified == [])
        watching.answer(Self.down, from: "n1")
        watching.wait(.minutes(5))
        #expect(watching.notices.map(\.severity) == [.critical] && watching.notices.first?.title == "n1 is down")
        #expect(watching.machine.openProblems.map(\.state) == [.needsOperator])
    }

    @Test func `a node that fails after a page has its own`() {
        let settings = MonitorFixture.settings { $0.reportAfter = .seconds(10) }
        var watching = MonitorFixture([], nodes: 5, settings: settings, down: ["n1"])
        watching.wait(.seconds(20))
        watching.answer(Self.down, from: "n2")
        watching.wait(.minutes(1))
        #expect(
            Set(watching.notices.map(\.incident)).count == 2 && watching.notices.allSatisfy { $0.escalation != nil }
        )
    }

    @Test func `the nodes that one hold leaves down share a page`() {
        var watching = MonitorFixture([], nodes: 40)
        let nodes = Set((1...30).map { NodeName("n\($0)") })
        let hold = Hold(
            nodes: nodes,
            by: "ada",
            reason: "rack",
            since: watching.now,
            until: watching.now + .minutes(30)
        )
        watching.send(.holdsChanged([hold], at: watching.now))
        for node in nodes {
            watching.answers[node] = Self.down
        }
        watching.wait(.minutes(45))
        #expect(watching.notices.map(\.severity) == [.critical], "\(watching.notified)")
    }

    @Test(arguments: [true, false])
    func `a node pages anew after its hold only if it is still failing`(isFixed: Bool) {
        var watching = MonitorFixture([])
        for facts in [Self.down, Self.up, Self.down, Self.up, Self.down] {
            watching.answer(facts, from: "n1")
            watching.wait(.seconds(20))
        }
        watching.wait(.minutes(1))
        let hold = Hold(nodes: ["n1"], by: "ada", reason: "fix", since: watching.now, until: watching.now + .minutes(2))
        watching.send(.holdsChanged([hold], at: watching.now))
        watching.answer(isFixed ? Self.up : Self.down, from: "n1")
        watching.wait(.minutes(20))
        let pages = watching.notices.filter { $0.severity == .critical }
        #expect(
            pages.map { $0.escalation?.worsening != nil } == (isFixed ? [false] : [false, true]),
            "\(watching.notified)"
        )
    }

    @Test func `a role whose nodes fail within seconds opens one alert`() throws {
        let plan = try PlanFixture.plan(
            """
            runbook: heal
            parameters: { node: { type: string } }
            targets: { nodes: { role: node }, chosen: { role: node, nodes: ["${{ parameters.node }}"] } }
            triggers:
              - { for_each: { as: n, in: nodes }, condition: "n.health == 'down'", parameters: { node: n.name }, for: 30s }
            autonomy: automatic
            steps: [run: { targets: chosen, command: [start], effect: starts }]
            """
        )
        var watching = MonitorFixture([plan])
        for node in ["n1", "n2", "n3"] {
            watching.answer(Self.down, from: node)
            watching.wait(.seconds(3))
        }
        watching.wait(.minutes(5))
        let pages = watching.notices.filter { $0.severity == .critical }
        #expect(!pages.isEmpty && pages.allSatisfy { $0.escalation?.worsening == nil }, "\(watching.notified)")
    }

    @Test func `a node that is stopped in a maintenance window pages only after it`() throws {
        let window = MaintenanceWindow(times: .recurring(try CronSchedule("0 0 * * *"), lasts: .minutes(30)))
        var watching = MonitorFixture(
            [try MonitorFixture.plan(head: "severity: warning")],
            nodes: 5,
            settings: MonitorFixture.settings { $0.maintenance = [window] },
            down: ["n1"]
        )
        watching.wait(.minutes(39))
        #expect(watching.notified == [] && watching.launches.count == 1)
        watching.wait(.minutes(2))
        #expect(watching.notices.map(\.severity) == [.critical])
    }

    // MARK: Symptoms

    @Test func `a symptom that comes just before its node is down is the same outage`() {
        var watching = Self.reporting("unregistered")
        watching.report("unregistered", .bool(true), from: "n1")
        watching.wait(.seconds(25))
        watching.answer(Self.down, from: "n1")
        watching.wait(.minutes(20))
        #expect(watching.notices.map(\.title) == ["n1 is down"])
    }

    @Test func `a symptom that has cleared while no daemon ran pages no one`() throws {
        var first = Self.reporting("refused_writes")
        first.report("refused_writes", .bool(true), from: "n1")
        first.wait(.seconds(30))
        try #require(first.problems?.problems.count == 1)
        let inventory = Self.inventory(3) { $0 = $0.reporting(["refused_writes"]) }
        var next = MonitorFixture([], inventory: inventory, problems: first.problems, at: first.now + .minutes(5))
        next.report("refused_writes", .bool(false), from: "n1", "n2", "n3")
        next.wait(.minutes(5))
        #expect(next.notified == [] && next.machine.openProblems.isEmpty)
    }

    private static func reporting(_ symptom: String) -> MonitorFixture {
        var watching = MonitorFixture([], inventory: self.inventory(3) { $0 = $0.reporting([symptom]) })
        watching.report(symptom, .bool(false), from: "n1", "n2", "n3")
        return watching
    }

    @Test(arguments: [
        ("disk_full", [Severity.warning, .critical]), ("offline_partitions", [.critical]), ("reassigning", []),
    ])
    func `a symptom pages by what it is marked as, also if it comes and goes`(symptom: String, expected: [Severity]) {
        var watching = Self.reporting(symptom)
        for _ in 0..<8 {
            watching.report(symptom, .bool(true), from: "n1")
            watching.wait(.seconds(100))
            watching.report(symptom, .bool(false), from: "n1")
            watching.wait(.seconds(20))
        }
        #expect(watching.notices.map(\.severity) == expected && watching.resolved == [])
        watching.wait(.minutes(2))
        #expect(watching.machine.openProblems.isEmpty && watching.resolved.count == min(expected.count, 1))
    }

    @Test func `each subject of a symptom is a problem of its own, whichever nodes report it`() {
        var watching = Self.reporting("failed_task")
        for subjects in [["legacy"], ["legacy", "orders"]] {
            watching.report("failed_task", .bool(true), from: "n1", "n2")
            watching.report("failed_task.subjects", .strings(subjects), from: "n1", "n2")
            watching.wait(.minutes(3))
        }
        #expect(watching.notices.map(\.title) == ["legacy has failed_task", "orders has failed_task"])
    }
}
