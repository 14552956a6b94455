// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import ServerFixtures
import TestSupport
import Testing

/// The hints about an incomplete configuration work when they are followed.
@Suite struct MissingSectionTests {
    private static let cluster = """
        cluster: { kafka_brokers: [{ name: k1, host: localhost }], zookeeper_nodes: [{ name: zk1, host: localhost }] }

        """

    @Test(arguments: ["check", "serve"])
    func `one pasted block completes a first configuration`(command: String) async throws {
        let text = Self.cluster + "recovery: { actions: [restart_service] }\n"
        let project = try Project(["selfheal.yaml": text])
        let running = try Running(project.arguments(command == "check" ? ["config", "check"] : ["serve"]))
        if command == "serve" {
            try await running.says("monitoring 2 nodes")
            running.signal(SIGTERM)
        }
        let first = try await running.end()
        let shown = command == "check" ? first.output : first.complaint
        let start = try #require(shown.firstRange(of: "# Add this"), "\(first)").lowerBound
        let end = shown.firstRange(of: "monitoring 2 nodes")?.lowerBound ?? shown.endIndex
        let second = try await Project(["selfheal.yaml": text + shown[start..<end]]).run("config", "check")
        #expect((first.status != 0) == (command == "check") && second.status == 0, "\(second)")
    }

    private static let incomplete = [
        "notifications: { smtp: { host: localhost, port: 1025 } }",
        """
        recovery: { actions: [restart_service, ansible] }
        security: { ssl: { enabled: true }, sasl: { enabled: true } }
        notifications: { escalation: { enabled: true } }
        """,
        "recovery: { cascade_failure_detection: { enabled: true }, zookeeper: { quorum_loss_detection: true } }",
        "monitoring: { load_aware_thresholds: { cpu_threshold: 85 } }",
        """
        recovery: { actions: [restart_service] }
        plugins: { monitoring_plugins: { custom_jmx_monitoring: { enabled: true, config: { jmx_metrics: ["a:name=A"] } } } }
        """,
        """
        multi_datacenter:
          failover: { automatic: false }
          coordination: { primary_dc: us-east-1, secondary_dc: us-west-2, coordination_service: consul }
        notifications:
          escalation: { datacenter_failure: { immediate: [cto@example.com], sms: ["+12025550143"], pagerduty: site } }
        """,
        """
        disaster_recovery:
          backup: { enabled: true, storage: { type: s3, bucket: backups, encryption: true } }
          failover: { enabled: true, automation: { notification_channels: [pagerduty, slack, email] } }
        """,
        "high_availability: { enabled: true, cluster: { nodes: [{ id: a, host: localhost, port: 8080 }] } }",
    ]

    @Test(arguments: incomplete)
    func `the block also has what its own entries need`(sections: String) async throws {
        let text = Self.cluster + sections + "\n"
        let first = try await Project(["selfheal.yaml": text]).run("config", "check")
        let start = try #require(first.output.firstRange(of: "# Add this to the end"), "\(first)").lowerBound
        let project = try Project(["selfheal.yaml": text + first.output[start...]])
        let second = try await project.run("check", project.directory)
        #expect(second.status == 0 && !second.output.contains("RB0592"), "\(first) \(second)")
    }

    @Test(arguments: ["", "cluster: {}\n"], [false, true])
    func `an alias of a part of 'base_config' hides no other hint`(head: String, namesEnvironment: Bool) async throws {
        let text = """
            \(head)base_config: &base
              monitoring:
                interval_seconds: 30
                timeout_seconds: 15
              recovery: { max_attempts: 3 }
            production:
              <<: *base
              monitoring:
                <<: *base.monitoring
                interval_seconds: 15
              security: { ssl: { enabled: true, verify_certificates: true } }
              notifications: { escalation: { enabled: true, escalation_delay: 300 } }
            """
        let draft = try Project(["selfheal.yaml": text])
        let first =
            try await namesEnvironment
            ? draft.run("config", "check", "--environment", "production") : draft.run("config", "check")
        func line(withHelp help: String) throws -> Int {
            let end = try #require(first.output.firstRange(of: "help: \(help)"), "\(first)").lowerBound
            let number = first.output[..<end].matches(of: /:(\d+):\d+: error/).last.flatMap { Int($0.output.1) }
            return try #require(number) - 1
        }
        var lines = text.split(separator: "\n")
        lines[try line(withHelp: "make 'timeout' shorter")].replace("15", with: "10")
        lines.remove(at: try line(withHelp: "delete this line"))
        lines.append(first.output[try #require(first.output.firstRange(of: "# Add this to the end")).lowerBound...])
        let edited = try Project(["selfheal.yaml": lines.joined(separator: "\n")])
        let second = try await edited.run("config", "check", "--environment", "production")
        #expect(first.status == 1 && second.status == 0, "\(first) \(second)")
        #expect(try await edited.run("config", "check").status == 0)
    }

    @Test func `a mail channel without its password is not replaced`() async throws {
        let text = """
            recovery: { actions: [restart_service] }
            notifications: { smtp: { host: localhost, from: a@b.c, to: d@b.c, user: a, password: "${UNSET}" } }

            """
        let first = try await Project(["selfheal.yaml": Self.cluster + text]).run("config", "check").output
        let block = first[try #require(first.firstRange(of: "# Add this")).lowerBound...]
        let second = try await Project(["selfheal.yaml": Self.cluster + text + block]).run("config", "check")
        #expect(!block.contains("channels") && second.status == 0, "\(second)")
    }

    @Test func `a block that extends a list asks for a merge`() async throws {
        let text = """
            recovery: { cascade_failure_detection: { enabled: true } }
            watch: { runbooks: [builtin:zookeeper_quorum_loss] }
            """
        let output = try await Project(["selfheal.yaml": Self.cluster + text]).run("config", "check").output
        #expect(
            ["Merge the sections", "- builtin:cascade_failure", "data_dir:"].allSatisfy(output.contains),
            "\(output)"
        )
    }

    @Test(arguments: ["cascade_failure_detection: { enabled: true }", "zookeeper: { quorum_loss_detection: true }"])
    func `the hint about a runbook names one that exists`(section: String) async throws {
        let text = Self.cluster + "recovery: { \(section) }\n"
        let first = try await Project(["selfheal.yaml": text]).run("config", "check")
        let hint = try #require(first.output.firstMatch(of: /add '(watch: .*)'/), "\(first)").output.1
        let second = try await Project(["selfheal.yaml": text + hint]).run("config", "check")
        #expect(second.output.contains("# Add this") && !second.output.contains("cannot be read"), "\(second)")
    }

    @Test(arguments: ["", ", access_key: a, secret_key: b"])
    func `the block has the credentials that a bucket lacks`(keys: String) async throws {
        let text = "disaster_recovery: { backup: { enabled: true, storage: { type: s3, bucket: b\(keys) } } }"
        let output = try await Project(["selfheal.yaml": Self.cluster + text]).run("config", "check").output
        let block = output[try #require(output.firstRange(of: "# Add this"), "\(output)").lowerBound...]
        #expect(["access_key:", "secret_key:"].allSatisfy { block.contains($0) == keys.isEmpty }, "\(output)")
    }

    @Test func `a missing port is reported once for all nodes and monitors`() async throws {
        let text = """
            cluster: { kafka_brokers: [{ name: k1, host: 127.0.0.1 }, { name: k2, host: 127.0.0.1, port: 9093 }] }
            plugins:
              monitoring_plugins:
                custom_jmx_monitoring: { enabled: true, config: { jmx_metrics: ["a:name=One", "a:name=Two"] } }
            """
        let first = try await Project(["selfheal.yaml": text]).run("config", "check").output
        #expect(first.ranges(of: "no port").count == 1 && first.contains("k1, k2 have no port"), "\(first)")
        let block = first[try #require(first.firstRange(of: "# Add this")).lowerBound...]
        let second = try await Project(["selfheal.yaml": text + "\n" + block]).run("config", "check")
        #expect(second.status == 0, "\(second)")
    }

    @Test func `a new runbook in a project without nodes gets hints about its place and its role`() async throws {
        let project = try Project(["selfheal.yaml": "cluster: {}\n"])
        try FileManager.default.createDirectory(
            atPath: "\(project.directory)/runbooks",
            withIntermediateDirectories: true
        )
        let made = try await Selfheal.run("new", "x", "--folder", project.directory)
        #expect(made.complaint.contains("move both files there"), "\(made)")
        let check = try await project.run("check", project.directory)
        #expect(check.output.contains("add a node under 'cluster.nodes'"), "\(check)")
    }
}
