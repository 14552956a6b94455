// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import RunCore
import RunPlan
import RunTestSupport
import RunVocabulary
import RunbookSource
import RunbookYAML
import SelfhealConfiguration
import SelfhealEngine
import Testing

/// The configurations that the Kafka runbooks' pages point to load, and fit those runbooks.
@Suite struct KafkaPageTests {
    private static let root = URL(filePath: #filePath).deletingLastPathComponent().appending(path: "../..")

    private static func text(_ path: String) throws -> String {
        try String(contentsOf: self.root.appending(path: path).standardizedFileURL, encoding: .utf8)
    }

    @Test(arguments: [
        "Describe a cluster with ZooKeeper", "Describe dedicated KRaft controllers", "Describe combined KRaft nodes",
        "Connect with SASL and TLS",
    ])
    func `a configuration of the page fits every Kafka runbook`(heading: String) throws {
        let page = try Self.text("docs/kafka/kafka.md")
        let block = { (text: String) in text.components(separatedBy: "```")[1].dropFirst("yaml".count) }
        let manual = try #require(page.components(separatedBy: "## Describe a cluster manually").last)
        let section = try #require(page.components(separatedBy: "## \(heading)\n").dropFirst().first)
        let file = SourceFile(path: "selfheal.yaml", text: String(block(manual) + block(section)))
        let loaded = SelfhealConfiguration.load(
            YAMLDocument.parse(file, features: .configuration),
            environment: ["KAFKA_PASSWORD": "a password"],
            baseDirectory: "/etc/selfheal"
        )
        #expect(loaded.diagnostics == [])
        let configuration = try #require(loaded.configuration)
        let quorumRunbook = heading.contains("ZooKeeper") ? "zookeeper_quorum_loss" : "kraft_quorum_loss"
        for name in [
            "restart_service", "cascade_failure", "under_replicated_partitions", "rolling_restart_kafka",
            "broker_disk_full", quorumRunbook,
        ] {
            var binding = try PlanFixture.binding(try Self.text("runbooks/\(name).yaml"))
            let settled = ResolvedPlan(binding.plan, by: configuration)
            #expect(settled.diagnostics == [], "\(name)")
            binding.plan = settled.plan
            binding.inventory = configuration.inventory
            for parameter in binding.plan.parameters {
                binding.parameters[parameter.name] = parameter.defaultValue ?? .string("kafka1.example.com")
            }
            let fit = Preflight(
                PlanPreview(of: binding),
                of: binding,
                people: configuration.people,
                channels: ["oncall"]
            )
            #expect(fit.mismatches.map(\.message) == [], "\(name)")
        }
    }
}
