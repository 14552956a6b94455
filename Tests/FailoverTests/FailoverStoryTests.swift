// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import TestSupport
import Testing

/// Runs whole failovers between two lab clusters, and checks which runbook a configuration gets.
///
/// `make test-failover` runs the other stories of `scripts/failover-lab`.
@Suite struct FailoverStoryTests {
    @Test(
        .enabled(if: canFilterInPrivateNetwork, "it needs a network namespace with nftables"),
        .serialized,
        arguments: [["failback"], (ConsulServer.program == nil ? [] : ["--consul"]) + ["one-way"]]
    )
    func `clients move to the other cluster, and only one side accepts writes`(words: [String]) async throws {
        let script = "\(Selfheal.repository)/scripts/failover-lab"
        let story = try await Running(words, program: script, environment: ["SELFHEAL": Selfheal.path]).end()
        #expect(story.status == 0 && story.output.hasSuffix("passed\n"), "\(story)")
    }

    @Test(arguments: [
        ("builtin:multi_dc_failover", "etcd", true), ("copy.yaml", "consul", true), ("edited.yaml", "etcd", false),
        ("builtin:multi_dc_failover", "zookeeper", false), ("released.yaml", "etcd", true),
    ])
    func `two clusters and a coordinator select the built-in actions`(
        path: String,
        service: String,
        isBuiltIn: Bool
    )
        async throws
    {
        let shipped = try String(
            contentsOfFile: "\(Selfheal.repository)/runbooks/multi_dc_failover.yaml",
            encoding: .utf8
        )
        let clusters = ["east", "west"].map { name in
            let broker = "kafka_brokers: [{ name: \(name)1, host: \(name).example.com, id: 1 }]"
            return
                "\(name): { \(broker), nodes: [{ name: \(name)2, host: \(name).example.com, roles: [mirror, witness] }] }"
        }
        let archive = "\(Selfheal.repository)/Tests/CompatibilityTests/Fixtures/0e9e6711/builtin-runbooks.tar.gz"
        let words = ["tar", "-xzOf", archive, "runbooks/multi_dc_failover.yaml"]
        let released = try await Running(words, program: "/usr/bin/env").end().output
        let project = try Project([
            "released.yaml": String(released.dropLast()),
            "copy.yaml": String(shipped.dropLast()),
            "edited.yaml": shipped.replacing("timeout: 15m", with: "timeout: 10m"),
            "selfheal.yaml": """
            cluster: { name: site, nodes: [{ name: control, host: control.example.com, roles: [failover_control, fence] }] }
            clusters: { \(clusters.joined(separator: ", ")) }
            multi_datacenter: { coordination: { primary_dc: east, secondary_dc: west, coordination_service: \(service) } }
            ssh: { user: ops, identity_file: id, known_hosts: known_hosts }
            services: { mirror_maker: systemctl }
            people: [{ name: ada, roles: [on_call, cto, eng_vp] }]
            notifications: { channels: { oncall: { kind: console } } }
            """,
        ])
        let plan = try await project.run("plan", path)
        #expect(plan.status == 0 && plan.output.contains("multi_dc_failover"), "\(plan.complaint)")
        #expect(plan.output.contains("lock_for_fence") == isBuiltIn)
        #expect(plan.output.contains("/opt/failover/hold-automation") != isBuiltIn)
        let verified = try await project.run("verify", path, "--max-states=1")
        let steps =
            isBuiltIn ? "cluster_failover, which this configuration runs" : "multi_dc_failover that run the site's"
        #expect(verified.output.hasPrefix("Verifying the steps of \(steps)"), "\(verified)")
    }
}
