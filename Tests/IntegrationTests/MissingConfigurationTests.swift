// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import ServerFixtures
import TestSupport
import Testing

/// `check`, `config check` and `doctor` find what a runbook will need and the configuration lacks.
@Suite struct MissingConfigurationTests {
    private static let web = "cluster: { nodes: [{ name: web1, host: 127.0.0.1, roles: [web], ports: { http: 9 } }] }"
    private static let people = """
        people: [{ name: ann, unix_user: ann, roles: [sre] }, { name: bob, unix_user: bob, roles: [sre] }]
        notifications: { channels: { oncall: { kind: console } } }
        """
    private static let triggered = """
        runbook: it
        targets: { web: { role: web } }
        triggers: [{ condition: "web.exists(n, n.health == 'down')" }]
        steps: [{ id: tell, notify: { channels: [oncall], message: down } }]
        """
    private static let ssh = "ssh: { user: ops, identity_file: id, known_hosts: known_hosts }"

    private func needs(_ project: Project, _ runbook: String) async throws -> [String] {
        let check = try await project.run("check", "--format", "json", "selfheal.yaml", runbook)
        try #require(check.status == 0, "\(check)")
        let all = try #require(try JSONSerialization.jsonObject(with: Data(check.output.utf8)) as? [[String: Any]])
        return all.filter { $0["code"] as? String == "RB0592" }.compactMap { $0["message"] as? String }
    }

    @Test(
        arguments: [
            ("probe: { targets: web, ssh: { command: [uptime] } }", "SSH access for web1", ""),
            ("when: 'web.all(n, n.serving)', pause: 1s", "a monitor for web1", ""),
            ("when: cluster.id == 'abc', pause: 1s", "'cluster.id'", ""),
            (
                "run: { targets: web, command: [du, '${{ target.data_dir }}'], effect: reads }", "'data_dir' for web1",
                Self.ssh
            ),
            ("run: { targets: web, command: [echo, '${{ target.id }}'], effect: reads }", "'id' for web1", Self.ssh),
            (
                "run: { targets: web, command: [echo, '${{ target.labels.tier }}'], effect: reads }", "label 'tier'",
                Self.ssh
            ),
            (
                "run: { targets: web, command: [echo, '${{ target.labels.?tier.orValue(\"\") }}'], effect: reads }",
                nil, Self.ssh
            ),
            ("when: 'size(web) > 0', pause: 1s", nil, ""),
        ] as [(String, String?, String)]
    )
    func `a step's missing value is named`(step: String, need: String?, more: String) async throws {
        let project = try Project([
            "selfheal.yaml": "\(Self.web)\n\(more)",
            "it.yaml": "runbook: it\ntargets: { web: { role: web } }\nsteps: [{ id: one, \(step) }]",
        ])
        let needs = try await self.needs(project, "it.yaml")
        #expect(needs.map { $0.contains(need ?? "") } == (need == nil ? [] : [true]), "\(needs)")
    }

    @Test func `the quorum runbook needs data_dir and the cluster id, each reported once`() async throws {
        let project = try Project([
            "selfheal.yaml": """
            cluster:
              zookeeper_nodes:
                - { name: zk1, host: 127.0.0.11, data_dir: /data }
                - { name: zk2, host: 127.0.0.12 }
                - { name: zk3, host: 127.0.0.13 }
              kafka_brokers: [{ name: kafka1, host: 127.0.0.21, id: 1 }]
            services: { zookeeper: systemctl, kafka: systemctl }
            \(Self.ssh)
            \(Self.people)
            """
        ])
        let needs = try await self.needs(project, "\(Selfheal.repository)/runbooks/zookeeper_quorum_loss.yaml")
        #expect(
            needs.count == 2 && needs[0].contains("'data_dir' for zk2, zk3") && needs[1].contains("'cluster.id'"),
            "\(needs)"
        )
    }

    @Test func `doctor finds an endpoint's missing token and CA file`() async throws {
        let endpoint = "{ url: 'https://127.0.0.1:9', token: '${SELFHEAL_TEST_UNSET}', ca_file: /nonexistent/ca.pem }"
        let project = try Project(["selfheal.yaml": "\(Self.web)\nendpoints: [\(endpoint)]"])
        let doctor = try await project.run("doctor", "--format", "json")
        #expect(doctor.status == 1, "\(doctor)")
        #expect(
            doctor.output.contains("SELFHEAL_TEST_UNSET") && doctor.output.contains("/nonexistent/ca.pem"),
            "\(doctor)"
        )
    }

    @Test func `doctor finds a monitor that cannot determine health`() async throws {
        let project = try Project([
            "selfheal.yaml": """
            \(Self.web)
            \(Self.people)
            monitoring: { monitors: [{ prometheus: { url: "http://127.0.0.1:9", query: up }, healthy: result.value == 1.0 }] }
            watch: { runbooks: [it.yaml], ask: { from: ['role:sre'] } }
            """,
            "it.yaml": Self.triggered,
        ])
        let doctor = try await project.run("doctor", "--format", "json")
        #expect(doctor.status == 1 && doctor.output.contains("cannot determine its health"), "\(doctor)")
    }

    @Test func `doctor names a monitor's redirect although no runbook is watched`() async throws {
        let server = try ScriptedServer { connection, _ in
            guard connection.request() != nil else { return }
            connection.send("HTTP/1.1 302 Found\r\nLocation: http://status.invalid/sorry\r\n\r\n")
        }
        defer { server.stop() }
        let project = try Project([
            "selfheal.yaml": """
            cluster: { nodes: [{ name: web1, host: 127.0.0.1, roles: [web], ports: { http: \(server.port) } }] }
            monitoring: { monitors: [{ http: { port: http, path: / } }] }
            """
        ])
        let doctor = try await project.run("doctor", "--format", "json")
        #expect(doctor.status == 1 && doctor.output.contains("status.invalid"), "\(doctor)")
    }

    @Test func `a trigger on a node without a monitor is reported by every check`() async throws {
        let project = try Project([
            "selfheal.yaml": "\(Self.web)\n\(Self.people)\nwatch: { runbooks: [it.yaml], ask: { from: ['role:sre'] } }",
            "it.yaml": Self.triggered,
        ])
        let check = try await project.run("config", "check", "--strict")
        #expect(check.status == 1 && check.output.contains("RB0592"), "\(check)")
        let doctor = try await project.run("doctor", "--format", "json", "--timeout", "0.5m")
        #expect(doctor.status == 1 && doctor.output.contains("a monitor for web1"), "\(doctor)")
        let probe = try await project.run("probe", "monitors", "web1", "--timeout", "5")
        #expect(probe.status == 1 && probe.output.contains("has no monitor"), "\(probe)")
    }
}
