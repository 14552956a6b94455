// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary
import SelfhealConfiguration
import Testing

@Suite struct KafkaMonitorTests {
    private static func configuration(_ rest: String) throws -> SelfhealConfiguration {
        let loaded = Loaded(
            """
            cluster:
              zookeeper_nodes: [{ name: zk1, host: zk1.example.com }]
              kafka_brokers:
                - { name: kafka1, host: kafka1.example.com, labels: { log_dirs: /data } }
                - { name: kafka2, host: kafka2.example.com }
              nodes: [{ name: web1, host: web1.example.com, port: 80 }]
            \(rest)
            """
        )
        #expect(loaded.diagnostics == [])
        return try #require(loaded.configuration)
    }

    private static func monitors(_ configuration: SelfhealConfiguration) -> [[String]] {
        configuration.inventory.nodes.map { $0.symptomMonitors?.map(\.name) ?? [] }
    }

    @Test func `the words give each node the monitors that fit it`() throws {
        let configuration = try Self.configuration("monitoring: { monitors: [kafka_cluster, kafka_canary] }")
        #expect(
            Self.monitors(configuration) == [
                ["assessment", "partitions", "consumers", "disk", "canary"],
                ["assessment", "partitions", "consumers", "canary"], [],
                ["assessment"],
            ]
        )
        #expect(configuration.inventory["kafka1"]?.allMonitors.map(\.probe) == [.tcp(port: "broker")])
        #expect(!configuration.hasCopiedKafkaMonitors)
    }

    @Test func `a site's own symptom replaces the built-in one`() throws {
        let own =
            "{ name: mine, roles: [kafka_broker], kafka_storage: {}, symptoms: { disk_full: result.used_percent >= 80 } }"
        let node = try #require(
            Self.configuration("monitoring: { monitors: [kafka_cluster, \(own)] }").inventory["kafka1"]
        )
        #expect(node.symptoms.filter { $0.name == "disk_full" }.map(\.value.text) == ["result.used_percent >= 80"])
        #expect(node.symptoms.contains { $0.name == "empty_disk" })
    }

    @Test func `one_runbook_per_incident turns the assessment on, and a site's own monitor does not`() throws {
        let own = "{ name: own, roles: [kafka_broker], kafka: { ask: [process] }, symptoms: { hung: result.hung } }"
        #expect(
            Self.monitors(try Self.configuration("monitoring: { monitors: [\(own)] }")) == [["own"], ["own"], [], []]
        )
        let configuration = try Self.configuration("settings: { one_runbook_per_incident: true }")
        #expect(Self.monitors(configuration).map { $0.contains("assessment") } == [true, true, false, true])
        #expect(configuration.hasCopiedKafkaMonitors)
    }
}
