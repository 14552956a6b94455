// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Monitoring
import RunPlan
import RunVocabulary
import RunbookSource
import SelfhealConfiguration
import Testing

@Suite struct SeveralClustersTests {
    private static let pair = """
        kafka: { tls: true }
        services: { kafka: systemctl }
        clusters:
          primary:
            name: east
            datacenter: dc1
            kafka_brokers: [{ name: e1, host: e1.example.com, id: 1 }]
          west:
            id: west-id
            datacenter: dc2
            kafka: { tls: true, sasl: { mechanism: PLAIN, user: ada, password: "${WEST}" } }
            services: { kafka: { start: [start-west, --token, "${WEST}"] } }
            kafka_brokers: [{ name: w1, host: w1.example.com, id: 1, labels: { api_token: "${WEST}" } }]
          old: { datacenter: dc3 }

        """

    private static func load(_ rest: String = "", settings: [String] = []) throws -> SelfhealConfiguration {
        let loaded = Loaded(Self.pair + rest, environment: ["WEST": "hunter2"], settings: settings)
        return try #require(loaded.configuration, "\(loaded.diagnostics)")
    }

    @Test func `each cluster has its own nodes, ids, credentials and services`() throws {
        let configuration = try Self.load()
        #expect(configuration.clusters.map(\.clusterName) == ["default", "east", "west"])
        let all = configuration.spanningInventory
        let (e1, w1) = (try #require(all["e1"]), try #require(all["w1"]))
        #expect(all.cluster(of: w1) == (try configuration.selecting("west").inventory))
        #expect(all.cluster(of: e1) == (try configuration.selecting("primary").inventory))
        #expect(all.cluster(of: w1).clusterID == "west-id" && w1.datacenter == "dc2")
        #expect(all.cluster(of: w1).kafka?.login != nil)
        #expect(all.cluster(of: e1).kafka?.login == nil && all.cluster(of: e1).kafka?.encryption != nil)
        #expect(all.command(of: "kafka", .start, on: e1) == ["systemctl", "start", "kafka"])
        #expect(all.command(of: "kafka", .start, on: w1)?.first == "start-west")
        #expect(!"\(all)".contains("hunter2"), "the inventory is stored with each run")
    }

    @Test(arguments: ["old", "north"])
    func `a label or an unknown name cannot be selected`(name: String) throws {
        let configuration = try Self.load()
        #expect(throws: SelfhealConfiguration.UnknownCluster.self) { try configuration.selecting(name) }
    }

    @Test func `labels leave a configuration with one cluster`() throws {
        let configuration = try #require(Loaded.withCluster("clusters: { kafka: { id: a } }").configuration)
        #expect(!configuration.hasSeveralClusters && configuration.spanningInventory == configuration.inventory)
    }

    @Test func `a layer changes one node of one cluster`() throws {
        let configuration = try Self.load(settings: ["clusters.west.kafka_brokers.w1.port=9999"])
        #expect(configuration.spanningInventory.nodes.map { $0.ports["broker"] } == [9092, 9999])
    }

    @Test(arguments: [
        ("cluster: { nodes: [{ name: e1, host: other }] }", 504), ("cluster: { name: west }", 589),
        ("cluster: { name: primary }", 589), ("  east: { id: a }", 589),
        ("cluster: { kafka_brokers: [{ name: x, host: e1.example.com }] }", 505),
        ("  label: { kafka: { tls: true } }", 584),
        ("  c: { kafka_brokers: [{ host: a, id: 1 }, { host: b, id: 1 }] }", 506),
    ])
    func `a clash is refused`(text: String, code: UInt16) {
        let loaded = Loaded(Self.pair + text, environment: ["WEST": "hunter2"])
        #expect(loaded.diagnostics.map(\.code) == [Diagnostic.Code(code)])
    }

    @Test(
        arguments: [
            ("*", ["e1", "k1", "k2", "k3", "w1"]), ("east", ["e1"]), ("primary", ["e1"]), ("dc2", ["w1"]),
            ("old", ["k2"]),
            ("dc1", []), ("north", []), ("dc4", ["k3"]), (nil, ["k1", "k2", "k3"]),
        ] as [(String?, [String])]
    )
    func `a selector's cluster is a name, a key, a label or a datacenter of one cluster`(
        name: String?,
        expected: [String]
    ) throws {
        let brokers = zip(1...3, [1, 3, 4]).map { "{ host: k\($0), datacenter: dc\($1) }" }.joined(separator: ", ")
        let all = try Self.load("cluster: { name: dc4, kafka_brokers: [\(brokers)] }").spanningInventory
        let scope = all.scope(ofCluster: name, role: "kafka_broker")
        #expect(all.nodes.filter(scope.contains).map(\.name.text) == expected)
    }

    @Test(arguments: [
        (["cluster": "primary", "instance": "w1"], AlertRouter.Route.cluster("east")),
        (["cluster": "k8s", "instance": "W1.example.com:7071"], .cluster("west")), (["job": "kafka"], .undetermined),
        (["from": "e1", "to": "w1"], .undetermined), (["cluster": "default"], .elsewhere),
    ])
    func `an alert goes to the cluster that its labels identify`(
        labels: [String: String],
        route: AlertRouter.Route
    ) throws {
        let alert = Alert(kind: .alert, name: "Down", labels: labels, isFiring: true, began: "")
        #expect(AlertRouter(try Self.load().clusters).route(alert, among: ["east", "west"]) == route)
    }
}
