// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import ServerFixtures
import TestSupport
import Testing

@Suite struct CapacityTests {
    private static func estimate(_ text: String) async throws -> (status: Int32, values: [String: Any]) {
        let outcome = try await Project(["selfheal.yaml": text]).run("capacity", "--format", "json")
        let values = try JSONSerialization.jsonObject(with: Data(outcome.output.utf8)) as? [String: Any]
        return (outcome.status, try #require(values, "\(outcome)"))
    }

    @Test func `the estimate follows the monitors' intervals and the retention`() async throws {
        let (status, values) = try await Self.estimate(
            """
            cluster: { kafka_brokers: [{ host: a }, { host: b, monitors: [socket, { kafka: {}, interval: 2s }] }] }
            monitoring: { interval: 4s }
            retention: { runs: 17 }
            """
        )
        #expect(status == 0 && "\(values["probes_per_second"] ?? "")".hasPrefix("1"), "\(values)")
        #expect(
            values["stored_runs"] as? Int == 17 && values["unmeasured_probes"] as? [String] == ["kafka"],
            "\(values)"
        )
    }

    @Test func `an assessment's resources are compared with the estimate`() async throws {
        let text =
            "infrastructure_assessment: { kafka_cluster: { broker_count: 6, zookeeper_count: 3 }, resources: { cpu_cores: 4, memory_gb: 8 } }"
        let enough = try await Self.estimate(text)
        #expect(enough.status == 0 && enough.values["nodes"] as? Int == 9)
        let short = try await Self.estimate(text.replacing("memory_gb: 8", with: "memory_gb: 0.01"))
        #expect(short.status == 1 && short.values["insufficient"] as? [String] == ["memory_mb"])
        let wrong = try await Project(["selfheal.yaml": text.replacing("count: 6", with: "count: six")]).run("capacity")
        #expect(
            wrong.status == 1 && wrong.complaint.contains(":1: 'kafka_cluster.broker_count' must be a number"),
            "\(wrong)"
        )
    }

    @Test func `the memory of 200 brokers is the measured one`() async throws {
        let values = try await Self.estimate("infrastructure_assessment: { kafka_cluster: { broker_count: 200 } }")
            .values
        let memory = try #require(Double("\(values["memory_mb"] ?? "")"))
        #expect(values["partitions"] as? Int == 200_000 && abs(memory - 278) < 5, "\(values)")
    }

    @Test func `the audit log counts by its own retention, and with an open console`() async throws {
        var sizes: [(audit: Double, disk: Double)] = []
        for more in [
            "security: { audit: { enabled: false } }", "security: { audit: { retention_days: 30 } }", "",
            "http: { listen: '127.0.0.1:9480' }",
        ] {
            let text = "cluster: { kafka_brokers: [{ host: a }] }\nretention: { runs: 17 }\n\(more)"
            let values = try await Self.estimate(text).values
            sizes.append((Double("\(values["audit_mb"] ?? "")") ?? -1, Double("\(values["disk_mb"] ?? "")") ?? -1))
        }
        #expect(sizes.map { Int($0.audit) } == [0, 11, 43, 54])
        #expect(sizes.allSatisfy { abs($0.disk - $0.audit - sizes[0].disk) < 0.001 }, "\(sizes)")
    }
}
