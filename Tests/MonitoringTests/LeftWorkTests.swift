// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Monitoring
import ProblemTracking
import RunActions
import RunCore
import RunPlan
import RunTestSupport
import RunVocabulary
import Testing

/// Tests that a problem describes an ended run as history, and its nodes as they are now.
@Suite struct LeftWorkTests {
    private static let roll = """
        runbook: roll
        title: Roll the servers
        parameters: { version: { type: string }, server: { type: node } }
        report_to: [oncall]
        steps:
          - id: drain
            run: { targets: parameters.server, command: [drain], effect: changes, drains: parameters.server }
          - { id: install, run: { targets: parameters.server, command: [install], effect: changes } }
          - id: undrain
            run: { targets: parameters.server, command: [undrain], effect: changes, returns: parameters.server }
        """

    /// Returns the remarks of a roll of one node, in which only the installation can fail.
    private static func remarks(on node: String = "n2", succeeds: Bool, text: String = roll) throws -> RunRemarks {
        var inventory = MonitorFixture.inventory(nodes: 3)
        let nodes = inventory.nodes.map { Node(name: $0.name, host: $0.host, roles: $0.roles) }
        inventory = Inventory(clusterName: "c", clusterID: "", nodes: nodes, services: [])
        let binding = RunBinding(
            run: "roll",
            plan: try PlanFixture.plan(text),
            parameters: ["version": .string("2.0"), "server": .string(node)],
            inventory: inventory,
            requestedBy: "lin"
        )
        var (machine, remarks) = (RunMachine(binding: binding), RunRemarks(of: binding))
        let now = Instant(milliseconds: 0)
        var events = [RunEvent.started(at: now)]
        while !events.isEmpty {
            let event = events.removeFirst()
            let effects = try machine.handle(event)
            remarks.add(event, causing: effects)
            for effect in effects {
                if case .act(let action) = effect {
                    let status: Int32 = succeeds || action.step.stepName != "install" ? 0 : 1
                    let report = CommandReport(.exited(status: .init(status)))
                    events += [.began(action.effect, at: now), .ended(action.effect, report, at: now)]
                } else if case .notify(let notice) = effect {
                    events.append(.notified(notice.id, deliveries: [], at: now))
                }
            }
        }
        try #require(machine.outcome == (succeeds ? .succeeded : .failed))
        return remarks
    }

    private static func start(_ run: RunID, _ version: String, in watching: inout MonitorFixture) {
        let values = ["version": Fact.string(version)]
        watching.send(.asked(run, runbook: "roll", by: "lin", isAnyway: false, parameters: values, at: watching.now))
    }

    /// Returns a monitor after a roll that has left n2 drained.
    private static func afterFailedRoll() throws -> MonitorFixture {
        var watching = MonitorFixture([])
        watching.wait(.minutes(1))
        Self.start("first", "2.0", in: &watching)
        let text = #"{"nodes":["n2"],"by":"lin","run":"first","reason":"roll","since":0,"until":0,"is_drain":true}"#
        let drain = try JSONDecoding.decode(Hold.self, from: JSON(parsing: text))
        watching.send(.holdsChanged([drain], at: watching.now))
        watching.send(.runEnded("first", .failed, try Self.remarks(succeeds: false), at: watching.now))
        return watching
    }

    @Test func `a node that a run has left drained is described as it is now`() throws {
        var watching = try Self.afterFailedRoll()
        let before = try #require(watching.machine.openProblems.first)
        #expect(before.detail.hasPrefix("n2 is still drained. When it ended, the run reported: \"Failed"))
        #expect(before.left.drained == ["n2"] && before.title == "Roll the servers")

        watching.send(.holdsChanged([], at: watching.now))
        let after = try #require(watching.machine.openProblems.first)
        #expect(after.detail.hasPrefix("n2 is back in service, but the run's work is unfinished."))
        #expect(after.detail.contains("Left drained: n2") && !after.detail.contains("is drained"))
        #expect(after.state == .needsOperator && after.left.returned == ["n2"])
    }

    @Test(arguments: ["n2", "n3"]) func `a later roll ends the problem only if it covers its nodes`(node: String) throws
    {
        var watching = try Self.afterFailedRoll()
        Self.start("second", "2.1", in: &watching)
        watching.send(.runEnded("second", .succeeded, try Self.remarks(on: node, succeeds: true), at: watching.now))
        #expect(watching.resolved.contains("first") == (node == "n2"))
    }

    @Test func `no operator is needed while the same work is being done again`() throws {
        var watching = try Self.afterFailedRoll()
        Self.start("second", "2.0", in: &watching)
        #expect(watching.machine.openProblems.map(\.detail) == ["run second is in progress"])
        #expect(watching.machine.openProblems.map(\.state) == [.running])
    }

    @Test func `the last words of a run are quoted, also from a released store`() throws {
        var watching = MonitorFixture([])
        Self.start("first", "2.0", in: &watching)
        var remarks = RunRemarks()
        (remarks.hasActed, remarks.lastPage) = (true, "east must stay fenced.")
        watching.send(.runEnded("first", .succeeded, remarks, at: watching.now))
        let expected = "When it ended, the run reported: \"east must stay fenced.\""
        #expect(watching.machine.openProblems.map(\.detail) == [expected])

        let released = """
            {"key":{"source":"run","runbook":"roll","subject":"first"},"incident":"first","since":0,"severity":"critical",
            "summary":"","nodes":[],"obstacle":{"kind":"task","text":"east must stay fenced.","since":0},"runs":[],
            "ended_runs":[{"run":"first","outcome":"succeeded","at":0,"has_acted":true,"is_unremarkable":false}],
            "recovered_nodes":[],"was_covered":false}
            """
        #expect(try JSONDecoding.decode(Problem.self, from: JSON(parsing: released)).history == expected)
    }

    @Test func `the monitor's pages about a run name its request`() throws {
        let request = "Requested by lin (server=n2, version=2.0)."
        var watching = MonitorFixture([try MonitorFixture.plan()], down: ["n2"])
        watching.wait(.minutes(1))
        var remarks = try Self.remarks(succeeds: false)
        watching.send(.runEnded(watching.run(1), .failed, remarks, at: watching.now))
        watching.wait(.minutes(2))
        #expect(watching.notified.contains { $0.contains("ended as failed, but") && $0.contains(request) })

        Self.start("first", "2.0", in: &watching)
        remarks.interruption = "the store is full"
        watching.send(.runEnded("first", nil, remarks, at: watching.now))
        #expect(watching.notified.contains { $0.contains("was interrupted") && $0.contains(request) })
    }

    @Test func `the page about a node that a run has left down waits for that run's error`() throws {
        var watching = MonitorFixture([try MonitorFixture.plan()], down: ["n2"])
        watching.wait(.minutes(1))
        var hold = Hold(nodes: ["n2"], by: "lin", reason: "heal", since: watching.now, until: watching.now)
        hold.run = watching.run(1)
        watching.send(.holdsChanged([hold], at: watching.now))
        watching.wait(.minutes(1))
        #expect(watching.notified == [])
        watching.send(.runEnded(watching.run(1), .failed, try Self.remarks(succeeds: false), at: watching.now))
        watching.wait(.seconds(20))
        let page = try #require(watching.notified.first)
        #expect(page.contains("exit status 1") && page.contains("Requested by lin") && !page.contains("in progress"))
    }

    @Test func `the end of an outage updates the alert that its failed run keeps open`() throws {
        var watching = try Self.afterFailedRoll()
        var hold = Hold(nodes: ["n2"], by: "lin", reason: "roll", since: watching.now, until: watching.now)
        hold.run = "first"
        watching.answers["n2"] = ["serving": .bool(false)]
        watching.send(.holdsChanged([hold], at: watching.now))
        watching.wait(.minutes(3))
        let earlier = watching.notices.count
        try #require(watching.notices.last?.incident == "first")
        watching.answers["n2"] = ["serving": .bool(true)]
        watching.wait(.minutes(5))

        let later = watching.notices.dropFirst(earlier)
        #expect(later.map(\.isUpdate) == [true] && watching.resolved == [])
        #expect(
            later.first?.message.hasPrefix("n2 is up again, but run first of 'roll' still needs an operator") == true
        )
        #expect(watching.machine.openProblems.map(\.ending?.left?.failed) == [["n2"]])
    }

    @Test(arguments: [RunOutcome.failed, .succeeded])
    func `the page after a repair restates only a failure`(outcome: RunOutcome) throws {
        var watching = MonitorFixture([try MonitorFixture.plan()], down: ["n2"])
        watching.wait(.minutes(1))
        watching.send(.runEnded(watching.run(1), outcome, at: watching.now))
        watching.wait(.minutes(2))
        #expect(watching.notices.map(\.restatedRun) == [outcome == .failed ? watching.run(1) : nil])
    }

    @Test func `a dead server is one problem after its repair was denied`() throws {
        var site = WebSite(try WebSite.repair(autonomy: "approve"))
        site.fail("web2")
        site.wait(.minutes(1))
        site.cancel(1, isDenied: true)
        site.wait(.minutes(2))
        let problems = site.fixture.machine.openProblems
        #expect(problems.map(\.headline) == ["web2 is down"] && problems.map(\.state) == [.needsOperator])
        #expect(problems.first?.repair == ["node": "web2"])
    }

    @Test func `a page names every role that is lost`() {
        let nodes = (1...6).map { number in
            var node = Node(name: NodeName("n\(number)"), host: "n\(number)", roles: ["r\(number)"])
            node.monitor = .tcp(port: "app")
            return node
        }
        let inventory = Inventory(clusterName: "c", clusterID: "", nodes: nodes, services: [])
        var watching = MonitorFixture([], inventory: inventory, down: nodes.prefix(5).map(\.name))
        watching.wait(.minutes(3))
        #expect(watching.notices.map(\.title) == ["5 services are lost: n1, n2, n3, n4, n5 are not serving"])
        #expect(watching.notified.first?.contains("the roles r1, r2, r3, r4, r5 have no serving node") == true)
    }

    @Test func `a manual run is no firing of a trigger`() throws {
        var watching = MonitorFixture([try MonitorFixture.plan()])
        watching.wait(.minutes(1))
        watching.send(.asked("manual", runbook: "heal", by: "lin", isAnyway: false, at: watching.now))
        #expect(watching.machine.triggerStatuses.map(\.isPast) == [true])
        watching.send(.runEnded("manual", .succeeded, at: watching.now))
        watching.answer(["serving": .bool(false)], from: "n1")
        watching.wait(.minutes(30))
        #expect(watching.launches.count == 1 && watching.machine.triggerStatuses.map(\.isPast) == [false])
    }

    @Test(arguments: ["restarts", "changes"])
    func `a later release ends a failure that left no node out, if it restarts the node`(effect: String) throws {
        let text = """
            runbook: roll
            parameters: { version: { type: string }, server: { type: node } }
            steps:
              - { id: install, run: { targets: parameters.server, command: [install], effect: changes } }
              - { id: load, run: { targets: parameters.server, command: [load], effect: \(effect) } }
            """
        var watching = MonitorFixture([])
        Self.start("first", "2.0", in: &watching)
        watching.send(.runEnded("first", .failed, try Self.remarks(succeeds: false, text: text), at: watching.now))
        Self.start("second", "2.1", in: &watching)
        watching.send(.runEnded("second", .succeeded, try Self.remarks(succeeds: true, text: text), at: watching.now))
        #expect(watching.machine.openProblems.isEmpty == (effect == "restarts"))
    }
}
