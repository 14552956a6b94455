// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import KafkaAssessment
import RunPlan
import RunTestSupport
import RunVocabulary
import Testing
import WatchSettings

/// Five brokers and three controllers under the built-in Kafka runbooks, with symptoms from the real assessment.
struct KafkaSite {
    private static let brokers = (1...5).map { "b\($0)" }
    private static let controllers = ["c1", "c2", "c3"]
    private static let processSymptoms = ["starting", "unregistered", "hung", "disk_full", "empty_disk"]
    /// A broker that does not answer cannot report these.
    private static let partitionSymptoms = [
        "lagging_follower", "offline_directory", "offline_partitions", "displaced_leaders", "reassigning",
        "stalled_reassignment", "throttled", "hanging_transaction", "lagging_group",
    ]
    private static let assessed = ["finding", "crashed", "repair", "objection", "focus", "sick_leader"]
    private static let plans = Result {
        try [
            "restart_service", "cascade_failure", "kraft_quorum_loss", "under_replicated_partitions",
            "broker_disk_full",
            "consumer_lag", "replace_broker_disk", "recover_offline_partitions", "restore_preferred_leaders",
            "clear_reassignment", "abort_hanging_transaction", "zookeeper_quorum_loss",
        ].map { name in
            let file = URL(filePath: #filePath).deletingLastPathComponent().appending(
                path: "../../runbooks/\(name).yaml"
            )
            var plan = try PlanFixture.plan(String(contentsOf: file, encoding: .utf8))
            #expect(plan.settle(["one_runbook_per_incident": "true"]).isEmpty)
            return plan
        }
    }

    var fixture: MonitorFixture

    init(
        every interval: Milliseconds = .minutes(1),
        down: [String] = [],
        hasZooKeeper: Bool = false,
        _ change: (inout MonitorSettings) -> Void = { _ in }
    ) throws {
        let nodes = (Self.brokers + Self.controllers).map { name in
            let isBroker = Self.brokers.contains(name)
            let role = isBroker ? "kafka_broker" : hasZooKeeper ? "zookeeper" : "kraft_controller"
            var node = Node(name: NodeName(name), host: name, roles: [role])
            node.isVoter = node.isVoter || role == "zookeeper"
            node.monitor = .tcp(port: "app")
            node = node.reporting(
                Self.assessed + (isBroker ? Self.processSymptoms + Self.partitionSymptoms : []),
                every: interval
            )
            node.symptomMonitors?[0].probe = .kafka(ask: [.assessment])
            return node
        }
        let settings = MonitorFixture.settings {
            $0.every = max(interval, .seconds(10))
            change(&$0)
        }
        let unused = hasZooKeeper ? "kraft_quorum_loss" : "zookeeper_quorum_loss"
        let plans = try Self.plans.get().filter { $0.runbook != unused }.map { plan in
            var plan = plan
            plan.autonomy = settings.chosenAutonomy(of: plan.runbook, in: "c") ?? plan.autonomy
            return plan
        }
        self.fixture = MonitorFixture(
            plans,
            inventory: Inventory(clusterName: "c", clusterID: "", nodes: nodes, services: []),
            settings: settings,
            parameters: {
                Dictionary(uniqueKeysWithValues: $0.parameters.map { ($0.name, $0.defaultValue) }).compactMapValues {
                    $0
                }
            },
            down: down.map { NodeName($0) }
        )
        self.show(down: down)
    }

    /// Sets the answers of all monitors; in `symptoms`, `*` stands for all brokers that answer.
    mutating func show(down: [String] = [], as state: ServiceState? = nil, _ symptoms: [String: [String]] = [:]) {
        let assessment = KafkaAssessment(Self.observations(down: down, as: state, symptoms))
        for node in Self.brokers + Self.controllers {
            let isUp = Fact.bool(!down.contains(node))
            self.fixture.answer(["serving": isUp, "answered": isUp], from: node)
            let answers = !down.contains(node) && symptoms[node]?.contains("unregistered") != true
            let present = symptoms[node, default: []] + (answers ? symptoms["*"] ?? [] : [])
            self.fixture.symptoms[NodeName(node)] = [:]
            for symptom in Self.processSymptoms + (answers ? Self.partitionSymptoms : []) {
                self.fixture.report(symptom, .bool(present.contains(symptom)), from: node)
            }
            var facts = assessment.facts(of: NodeName(node))
            for kind in ["crashed", "sick_leader"] {
                facts[kind] = .bool(facts["finding"] == .string(kind))
            }
            facts["finding"] = facts["evidence"]
            for symptom in Self.assessed {
                self.fixture.report(symptom, facts[symptom] ?? .bool(false), from: node)
            }
        }
    }

    private static func observations(
        down: [String],
        as state: ServiceState?,
        _ symptoms: [String: [String]]
    ) -> KafkaObservations {
        let has = { (symptom: String, node: String) in symptoms[node]?.contains(symptom) == true }
        let servers = (self.brokers + self.controllers).enumerated().map { id, name in
            let isBroker = self.brokers.contains(name)
            var server = KafkaObservations.Server(NodeName(name), id: Int32(id), isBroker: isBroker, isVoter: !isBroker)
            server.port = down.contains(name) ? .refused : .open
            server.isListed = !down.contains(name) && !has("unregistered", name)
            server.service = has("starting", name) ? .running : state
            server.storage = has("empty_disk", name) ? .empty : .own
            server.usedPercent = has("disk_full", name) ? 100 : 10
            return server
        }
        var observations = KafkaObservations(
            servers: servers,
            hasQuorum: self.controllers.count(where: down.contains) < 2
        )
        observations.topics = ["t": .init(minInSync: 2, allowsUncleanElection: false)]
        let isSick = has("sick_leader", "b1")
        let lags = has("lagging_follower", "b1")
        observations.partitions = [
            .init(
                "t",
                0,
                leader: 2,
                replicas: [2, 3, 0, 1],
                inSync: lags ? [2, 3, 1] : [2, 3, 0, 1],
                offline: has("offline_directory", "b1") ? [0] : []
            ),
            .init(
                "t",
                1,
                leader: symptoms.values.joined().contains("offline_partitions") ? -1 : 0,
                replicas: [0, 1, 3],
                inSync: isSick ? [0] : [0, 1, 3]
            ),
        ]
        return observations
    }
}
