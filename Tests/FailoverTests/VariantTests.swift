// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import ServerFixtures
import TestSupport
import Testing

/// Checks which steps the names and the copies of the failover run.
@Suite struct VariantTests {
    private static func project(coordinator: String) async throws -> Project {
        let clusters = ["east", "west"].map { name in
            let broker = "kafka_brokers: [{ name: \(name)1, host: 127.0.0.1, port: \(name == "east" ? 1 : 2), id: 1 }]"
            return "\(name): { \(broker), nodes: [{ name: \(name)2, host: 127.0.0.1, roles: [mirror, witness] }] }"
        }
        let archive = "\(Selfheal.repository)/Tests/CompatibilityTests/Fixtures/0e9e6711/builtin-runbooks.tar.gz"
        let words = ["tar", "-xzOf", archive, "runbooks/multi_dc_failover.yaml"]
        let released = try await Running(words, program: "/usr/bin/env").end().output
        return try Project([
            "multi_dc_failover.yaml": released + "# Reviewed.",
            "edited.yaml": released.replacing("timeout: 15m", with: "timeout: 10m"),
            "caller.yaml": """
            runbook: caller
            steps: [call: { runbook: "builtin:multi_dc_failover", with: { primary: "'east'", secondary: "'west'" } }]
            """,
            "selfheal.yaml": """
            cluster: { name: site, nodes: [{ name: control, host: 127.0.0.1, roles: [failover_control, fence] }] }
            clusters: { \(clusters.joined(separator: ", ")) }
            multi_datacenter:
              failover: { detection_threshold: 420 }
              coordination: { primary_dc: east, secondary_dc: west\(coordinator) }
            ssh: { user: ops, identity_file: id, known_hosts: known_hosts }
            services: { mirror_maker: systemctl }
            people: [{ name: ada, roles: [on_call, cto, eng_vp] }]
            notifications: { channels: { oncall: { kind: console } } }
            watch: { runbooks: [multi_dc_failover.yaml], ask: { from: [role:on_call] }, channels: [oncall] }
            """,
        ])
    }

    @Test(arguments: [
        ("builtin:multi_dc_failover", true, true), ("builtin:multi_dc_failover", false, false),
        ("builtin:cluster_failover", true, true), ("builtin:site_failover", true, false),
        ("multi_dc_failover.yaml", true, true), ("multi_dc_failover.yaml", false, false),
        ("edited.yaml", true, false), ("caller.yaml", false, false),
    ])
    func `every command shows the steps that will run`(path: String, hasCoordinator: Bool, isBuiltIn: Bool) async throws
    {
        let project = try await Self.project(coordinator: hasCoordinator ? ", coordination_service: etcd" : "")
        let plan = try await project.run("plan", path)
        #expect(
            plan.status == 0 && plan.output.contains("selfheal failover lock east") == isBuiltIn,
            "\(plan.complaint)"
        )
        #expect(plan.output.contains("/opt/failover/hold-automation") != isBuiltIn)
        #expect(plan.complaint.contains("RB0596") == (path == "multi_dc_failover.yaml"), "\(plan.complaint)")
        let file = path.hasPrefix("builtin:") ? path : "\(project.directory)/\(path)"
        let environment = ["SELFHEAL_CONFIG": "\(project.directory)/selfheal.yaml"]
        let graph = try await Selfheal.run(["graph", file], environment: environment)
        #expect(graph.status == 0 && graph.output.contains("Take the failover lock") == isBuiltIn, "\(graph)")
        if path == "builtin:multi_dc_failover" {
            let shown = try await Selfheal.run(["library", "show", "multi_dc_failover"], environment: environment)
            #expect(shown.output.contains("hold-automation") != isBuiltIn)
        }
    }

    @Test(arguments: [", coordination_service: etcd", ""])
    func `a released copy keeps its detection threshold, and gets a warning`(coordinator: String) async throws {
        let project = try await Self.project(coordinator: coordinator)
        let check = try await project.run("config", "check")
        #expect(check.status == 0 && (check.output + check.complaint).contains("RB0596"), "\(check)")
        let daemon = try Running(project.arguments(["serve"]))
        defer { daemon.signal(SIGKILL) }
        try await waitUntil("the trigger waits for the threshold") {
            try await project.run("why").output.contains("of 7m")
        }
    }

    @Test(arguments: [([], "east west"), (["--param", "primary=west"], "west east")])
    func `a local plan says that it assumes the direction`(words: [String], direction: String) async throws {
        let project = try await Self.project(coordinator: ", coordination_service: etcd")
        let plan = try await Running(project.arguments(["plan", "builtin:multi_dc_failover"] + words)).end()
        #expect(plan.output.contains("not determined. This plan assumes that \(direction.prefix(4)) is active"))
        #expect(plan.output.contains("selfheal failover hand-over \(direction)"))
    }

    @Test func `an edited copy whose trigger ignores the threshold gets a warning`() async throws {
        let project = try await Self.project(coordinator: "")
        let edited = try #require(project.text("edited.yaml"))
        _ = try Selfheal.write(edited, "multi_dc_failover.yaml", in: project.directory)
        let check = try await project.run("config", "check")
        #expect((check.output + check.complaint).contains("for: parameters.detection_threshold"), "\(check)")
    }

    @Test func `the superseded runbooks are listed only in a search, and last`() async throws {
        #expect(try await !Selfheal.run("library", "list").output.contains("superseded"))
        let rows = try await Selfheal.run("library", "list", "--search", "fail").output.split(separator: "\n")
        let superseded = rows.drop { !$0.contains("superseded by") }.map { $0.prefix { $0 != " " } }
        #expect(
            superseded == [
                "cluster_failback", "cluster_failover", "failover_coordinator", "failover_readiness", "site_failback",
                "site_failover",
            ]
        )
    }
}
