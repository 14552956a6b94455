// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import ServerFixtures
import TestSupport
import Testing

/// Tests the settings of the coordinator; `LockTests` has its lock.
@Suite struct CoordinatorTests {
    private static func project(_ keys: String, _ more: String = "") throws -> Project {
        try Project([
            "selfheal.yaml": """
            cluster: { name: site }
            clusters:
              east: { kafka_brokers: [{ name: east1, host: 127.0.0.1, port: 1, id: 1 }] }
              west: { kafka_brokers: [{ name: west1, host: 127.0.0.1, port: 2, id: 1 }] }
            multi_datacenter: { coordination: { primary_dc: east, secondary_dc: west, \(keys) } }
            \(more)
            """,
            "take.yaml": """
            runbook: take
            targets: { brokers: { role: kafka_broker, cluster: "*" } }
            steps: [{ id: take, run: { local: true, command: [selfheal, failover, lock, east], effect: changes } }]
            """,
        ])
    }

    @Test(.enabled(if: ConsulServer.program != nil, "Consul is not on the PATH, and micromamba has not installed it"))
    func `Consul's token comes from an endpoint`() async throws {
        let consul = try await ConsulServer(token: "3c5a7e90")
        let project = try Self.project(
            "coordination_service: consul, url: '\(consul.url)'",
            "endpoints: [{ url: '\(consul.url)', token: '${CONSUL_TOKEN}' }]"
        )
        let words = project.arguments(["run", "take.yaml"])
        let denied = try await Selfheal.run(words, environment: ["CONSUL_TOKEN": "wrong"])
        #expect(denied.runOutcome == "failed" && denied.mentions("403"), "\(denied)")
        let allowed = try await Selfheal.run(words, environment: ["CONSUL_TOKEN": "3c5a7e90"])
        #expect(allowed.runOutcome == "succeeded", "\(allowed)")
        consul.stop()
    }

    @Test(arguments: [
        ("coordination_service: zookeeper", "", "RB0500"),
        ("url: 'http://consul.example.com:8500'", "", "RB0584"),
        ("coordination_service: etcd, url: 'etcd.example.com:2379'", "", "RB0550"),
        ("coordination_service: etcd, url: 'http://user:word@etcd.example.com'", "", "RB0550"),
        ("coordination_service: etcd", "settings: { coordination_service: consul }", "RB0522"),
    ])
    func `a coordinator that cannot be used is reported`(keys: String, more: String, code: String) async throws {
        let check = try await Self.project(keys, more).run("config", "check")
        #expect((check.output + check.complaint).contains(code), "\(check)")
    }
}
