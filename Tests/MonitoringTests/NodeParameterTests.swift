// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Monitoring
import RunPlan
import RunTestSupport
import RunVocabulary
import Testing

/// Tests labels such as `instance` that select a node.
@Suite struct NodeParameterTests {
    private static let targets = #"targets: { it: { nodes: ["${{ parameters.node }}"] } }"#
    private static let probe = "{ id: look, probe: { targets: it, tcp: { port: app } } }"

    private static func watching(
        _ labels: String...,
        head: String = Self.targets,
        step: String = Self.probe
    ) throws -> MonitorFixture {
        let nodes = [
            ("kafka1", "k1.example.com", "broker", 9092), ("kafka2", "2001:db8::2", "broker", 9092),
            ("kafka3", "10.0.0.3", "broker", 9092), ("zk3", "10.0.0.3", "member", 2181),
        ].map { name, host, role, port in
            var node = Node(name: NodeName(name), host: host, roles: [role])
            node.ports = ["app": port]
            return node
        }
        let text = """
            runbook: heal
            parameters: { node: { type: string } }
            triggers: [{ alert: Down, parameters: { node: instance } }]
            autonomy: automatic
            \(head)
            steps: [\(step)]
            """
        let called = "runbook: sub\nparameters: { x: { type: string } }\n\(self.targets)\nsteps: [\(self.probe)]\n"
        let plan = try PlanFixture.plan(
            text,
            calling: ["sub.yaml": called.replacing("parameters.node", with: "parameters.x")]
        )
        let alerts = labels.enumerated().map { number, label in
            let alert = Alert(kind: .alert, name: "Down", labels: ["instance": label], isFiring: true, began: "t")
            return AcceptedAlert(number: Int64(number), runbook: "heal", alert: alert, at: Instant(milliseconds: 0))
        }
        var watching = MonitorFixture(
            [plan],
            inventory: Inventory(clusterName: "c", clusterID: "", nodes: nodes, services: [])
        )
        watching.send(.alerted(alerts, at: watching.now))
        return watching
    }

    @Test(arguments: [
        ("kafka1", "kafka1"), ("kafka1:7071", "kafka1"), ("k1.example.com", "kafka1"),
        ("K1.Example.com.:7071", "kafka1"),
        ("[2001:db8::2]:9100", "kafka2"), ("2001:DB8:0:0:0:0:0:2", "kafka2"), ("[2001:db8::2]", "kafka2"),
        ("10.0.0.3:2181", "zk3"),
    ])
    func `a host selects its node`(label: String, node: String) throws {
        #expect(try Self.watching(label).launches.map(\.parameters) == [["node": .string(node)]])
    }

    @Test(arguments: [
        ("10.0.0.3:9100", "matches 2 nodes (kafka3, zk3)"), ("k9:1", "is not the name or host of any node"),
    ])
    func `a label that selects no single node is refused and reported`(label: String, words: String) throws {
        let watching = try Self.watching(label)
        #expect(watching.launches.isEmpty)
        #expect(watching.notified.map { $0.contains("its label 'instance' (\(label)) \(words)") } == [true])
    }

    @Test func `the role of the target decides between nodes on one host`() throws {
        let watching = try Self.watching(
            "10.0.0.3:9100",
            head: Self.targets.replacing("nodes:", with: "role: broker, nodes:")
        )
        #expect(watching.launches.map(\.parameters) == [["node": .string("kafka3")]])
    }

    @Test func `two spellings of one node start one run`() throws {
        #expect(try Self.watching("kafka1:7071", "k1.example.com:9100").launches.count == 1)
    }

    @Test(arguments: [
        (#"{ id: a, probe: { targets: "all.filter(n, n.name == parameters.node)", tcp: { port: app } } }"#, "kafka1"),
        ("{ id: a, call: { runbook: sub.yaml, with: { x: parameters.node } } }", "kafka1"),
        (#"{ id: a, probe: { http: { url: "http://${{ parameters.node }}/" } } }"#, "kafka1:7071"),
    ])
    func `only a parameter that is used as a node name is rewritten`(step: String, value: String) throws {
        let watching = try Self.watching("kafka1:7071", head: "targets: { all: { role: broker } }", step: step)
        #expect(watching.launches.map(\.parameters) == [["node": .string(value)]])
    }
}
