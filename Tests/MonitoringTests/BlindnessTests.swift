// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Monitoring
import ProblemTracking
import RunPlan
import RunTestSupport
import RunVocabulary
import Testing
import WatchSettings

/// Tests monitors that cannot read their nodes.
@Suite struct BlindnessTests {
    private static let names: [NodeName] = ["n1", "n2", "n3"]

    private static func expired(_ node: NodeName) -> [String: Fact] {
        .failed(.refused, "\(node):9093: connect: certificate has expired")
    }

    private static func plan(_ name: String) throws -> Plan {
        try PlanFixture.plan(
            """
            runbook: \(name)
            targets: { nodes: { role: node } }
            triggers: [{ condition: "nodes.exists(n, has_symptom(n, 'disk_full'))" }]
            autonomy: automatic
            steps: [{ pause: 1s }]
            """
        )
    }

    private static func inventory(_ symptoms: [String], isOptional: Bool = false) -> Inventory {
        var inventory = MonitorFixture.inventory(nodes: 3)
        inventory.nodes = inventory.nodes.map { node in
            var node = node.reporting(symptoms)
            node.symptomMonitors?[0].isOptional = isOptional
            return node
        }
        return inventory
    }

    private static func watching(
        _ symptom: String,
        blind: [NodeName] = names,
        isOptional: Bool = false,
        _ plans: [Plan] = []
    ) -> MonitorFixture {
        var watching = MonitorFixture(plans, inventory: self.inventory([symptom], isOptional: isOptional))
        watching.report(symptom, .bool(false), from: "n1", "n2", "n3")
        watching.wait(.minutes(1))
        for node in blind {
            watching.symptoms[node] = self.expired(node)
        }
        return watching
    }

    @Test(arguments: [
        ("refused_writes", names, [Severity.critical]), ("refused_writes", ["n1"], [.warning]),
        ("disk_full", ["n1"], [.warning, .critical]), ("reassigning", names, [.warning]),
    ])
    func `blindness pages at the deadline of what no other monitor observes`(
        symptom: String,
        blind: [NodeName],
        expected: [Severity]
    ) {
        var watching = Self.watching(symptom, blind: blind)
        watching.wait(.seconds(90))
        #expect(watching.notices.map(\.severity) == [expected[0]])
        #expect(watching.notified.first?.contains("certificate has expired") == true)
        #expect(
            watching.machine.openProblems.map(\.nodes) == [blind]
                && watching.machine.openProblems.first?.state == .needsOperator
        )
        watching.wait(.minutes(10))
        #expect(watching.notices.map(\.severity) == expected && watching.resolved == [])
        watching.report(symptom, .bool(false), from: "n1", "n2", "n3")
        watching.wait(.seconds(30))
        #expect(watching.resolved == [watching.notices.first?.incident] && watching.machine.openProblems.isEmpty)
    }

    @Test func `each cause is one problem, which replaces the reports of the triggers`() throws {
        let plans = try ["one", "two"].map { try Self.plan($0) }
        var watching = Self.watching("disk_full", plans)
        watching.symptoms["n3"] = ["problem": .string("n3:22 refused user 'ops'")]
        watching.wait(.minutes(30))
        #expect(
            Set(watching.machine.openProblems.map(\.nodes)) == [["n1", "n2"], ["n3"]]
                && watching.machine.openProblems.count == 2
        )
        #expect(watching.notices.map(\.severity) == [.warning, .critical] && watching.launches.isEmpty)
    }

    @Test(arguments: [
        ["answered": Fact.bool(true), "symptoms.offline_partitions": .bool(false)],
        .failed(.notOffered, "the broker supports no version of this request that Selfheal supports"),
    ])
    func `what a cluster does not offer is not blindness`(facts: [String: Fact]) {
        var watching = MonitorFixture(
            [],
            inventory: Self.inventory(["offline_partitions", "refused_writes", "hanging_transaction"])
        )
        watching.symptoms = ["n1": facts, "n2": facts, "n3": facts]
        watching.wait(.minutes(30))
        #expect(watching.notified == [] && watching.machine.openProblems.isEmpty)
    }

    @Test func `an optional monitor, and a node that is down or held, open no problem for it`() {
        var optional = Self.watching("refused_writes", isOptional: true)
        optional.wait(.minutes(30))
        #expect(optional.notified == [] && optional.machine.openProblems.isEmpty)

        var watching = Self.watching("disk_full", blind: ["n1", "n2"])
        let hold = Hold(
            nodes: ["n2"],
            by: "ada",
            reason: "keys",
            since: watching.now,
            until: watching.now + .minutes(60)
        )
        watching.send(.holdsChanged([hold], at: watching.now))
        watching.answer(["serving": .bool(false)], from: "n1")
        watching.wait(.minutes(30))
        #expect(watching.notices.map(\.title) == ["n1 is down"] && watching.machine.openProblems.count == 1)
    }

    @Test func `nodes that answer are not unreachable, and do not make our connectivity suspect`() {
        var watching = MonitorFixture([])
        for node in Self.names {
            watching.answers[node] = Self.expired(node)
        }
        watching.wait(.seconds(90))
        #expect(watching.notices.map(\.title) == ["the monitor 'socket' cannot read n1, n2, n3"])
        #expect(watching.notices.first?.severity == .critical && watching.machine.connectivityProblem == nil)
    }

    @Test(arguments: [true, false])
    func `missing SSH files blind the monitor of a broker's disks only once it has worked`(hasWorked: Bool) throws {
        var inventory = Self.inventory(["disk_full"])
        for index in inventory.nodes.indices {
            inventory.nodes[index].roles += ["kafka_broker"]
            inventory.nodes[index].symptomMonitors?[0].name = "disk"
        }
        let missing = [String: Fact].failed(.unconfigured, "the known-hosts file 'known_hosts' cannot be opened")
        var first = MonitorFixture([], inventory: inventory)
        first.monitors["disk"] = { _ in hasWorked ? ["symptoms.disk_full": .bool(false)] : missing }
        first.wait(.minutes(1))
        var next = MonitorFixture([try Self.plan("heal")], inventory: inventory, records: first.records, at: first.now)
        next.monitors["disk"] = { _ in missing }
        next.wait(.minutes(15))
        #expect(next.notices.map(\.severity) == (hasWorked ? [.warning, .critical] : []))
    }

    @Test func `blindness that spreads to a whole role pages again`() {
        var watching = MonitorFixture([])
        for node in Self.names {
            watching.answers[node] = Self.expired(node)
            watching.wait(.minutes(15))
        }
        #expect(
            watching.notices.map(\.severity) == [.warning, .critical, .critical]
                && watching.notices.last?.title?.hasSuffix("n1, n2, n3") == true
        )
    }

    @Test func `a crash beside a blind monitor is no lost service, and ends with the recovery`() {
        var inventory = MonitorFixture.inventory(nodes: 3)
        for index in inventory.nodes.indices {
            inventory.nodes[index].monitors = [
                NodeMonitor(name: "port", probe: .tcp(port: "app")),
                NodeMonitor(name: "metrics", probe: .http(HTTPProbeSpec(url: nil, port: "app", path: nil))),
            ]
        }
        var watching = MonitorFixture([], inventory: inventory)
        watching.monitors["metrics"] = Self.expired
        for isServing in [true, false, true] {
            watching.answer(["serving": .bool(isServing)], from: "n1")
            watching.wait(.minutes(3))
        }
        #expect(
            watching.notices.map(\.title) == [
                "the monitor 'metrics' cannot read n1, n2, n3", "n1 is down", "n1 answers again",
            ]
        )
        #expect(watching.machine.openProblems.map(\.nodes) == [Self.names])
    }

    @Test func `a short silence of most nodes blocks starts, and pages no one`() {
        var watching = MonitorFixture([])
        watching.answer(MonitorFixture.silence, from: "n1", "n2")
        watching.wait(.seconds(20))
        #expect(watching.machine.connectivityProblem != nil)
        watching.answer(["serving": .bool(true)], from: "n1", "n2")
        watching.wait(.minutes(5))
        #expect(watching.notified == [])
    }

    @Test func `neither a restart nor changing words move the deadline`() throws {
        var first = Self.watching("disk_full")
        first.wait(.minutes(8))
        var next = MonitorFixture(
            [],
            inventory: Self.inventory(["disk_full"]),
            problems: try JSONDecoding.decode(ProblemSnapshot.self, from: JSONEncoding.encode(first.problems)),
            records: try JSONDecoding.decode(StoredNodes.self, from: JSONEncoding.encode(first.records)),
            at: first.now
        )
        next.wait(.seconds(150))
        #expect(next.notices.map(\.severity) == [.critical] && next.resolved == [])
        #expect(
            next.notices.first?.incident == first.notices.first?.incident
                && next.notified.first?.contains("timed out") == true
        )
    }
}
