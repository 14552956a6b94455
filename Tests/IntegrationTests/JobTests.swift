// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import Glibc
import ServerFixtures
import Synchronization
import TestSupport
import Testing

extension IntegrationTests {
    /// Tests the rules of schedules and triggered runs through the commands and the daemon.
    @Suite struct JobTests {
        @Test(arguments: [("changes", false), ("restarts", true)])
        func `a dry run shows what a schedule would meet`(effect: String, isRefused: Bool) async throws {
            let nodes = (1...6).map { "{ name: n\($0), host: 127.0.0.\($0), roles: [web], datacenter: east }" }
            let project = try Project([
                "selfheal.yaml": "cluster: { nodes: [\(nodes.joined(separator: ", "))] }\nstore: { folder: store }",
                "job.yaml": Self.runbook(#"cron: "0 3 * * *""#, port: 1, effect: effect).replacing(
                    "automatic",
                    with: "approve"
                ),
            ])
            let preview = "\(try await project.run("run", "job.yaml", "--dry-run", "--expressions"))"
            #expect(preview.contains("a scheduled start would now need an approval"), "\(preview)")
            #expect(preview.contains("default blast radius for jobs") == isRefused, "\(preview)")
        }

        private static func runbook(_ trigger: String, port: UInt16, effect: String = "changes") -> String {
            """
            runbook: job
            targets: { all: { role: web } }
            triggers: [{ \(trigger) }]
            autonomy: automatic
            steps:
              - for_each: { as: n, in: all }
                steps: [{ id: work, request: { method: POST, url: "http://${{ n.host }}:\(port)/${{ n.name }}", effect: \(effect) } }]
            """
        }

        @Test func `a triggered run waits for the limit of all runs, also across a restart`() async throws {
            let times = Mutex<[ContinuousClock.Instant]>([])
            let server = try ScriptedServer { connection, _ in
                guard connection.request() != nil else { return }
                times.withLock { $0.append(.now) }
                connection.answer("200 OK", headers: ["Connection: close"])
            }
            defer { server.stop() }
            let listener = try ClosedPort()
            let project = try Project([
                "selfheal.yaml": """
                cluster: { nodes: [{ name: n1, host: 127.0.0.1, roles: [web] }, { name: n2, host: localhost, roles: [web] }] }
                store: { folder: store }
                http: { listen: "127.0.0.1:\(listener.port)", alertmanager: { open: true } }
                watch: { runbooks: [job.yaml], touch: { together: { targets: 1, within: 8s } } }
                """,
                "job.yaml": Self.runbook("alert: Slow", port: server.port),
            ])
            let first = try Running(project.arguments(["serve"]))
            defer { first.signal(SIGKILL) }
            try await first.writes("listening on")
            let start = ContinuousClock.now
            _ = try await RawClient.post(
                port: Int(listener.port),
                "/alertmanager",
                #"{"alerts":[{"status":"firing","labels":{"alertname":"Slow"}}]}"#
            )
            try await first.writes("It continues when the limit has passed")
            first.signal(SIGKILL)
            _ = try await first.end()
            let second = try Running(project.arguments(["serve"]))
            defer { second.signal(SIGKILL) }
            try await second.writes("ended as succeeded")
            #expect(times.withLock { $0.count == 2 && $0[1] - start >= .seconds(8) })
        }
    }
}
