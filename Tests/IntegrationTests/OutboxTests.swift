// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import ServerFixtures
import Synchronization
import TestSupport
import Testing

extension IntegrationTests {
    /// Tests the outbox with real processes and a webhook receiver that is down at first.
    @Suite struct OutboxTests {
        private final class Receiver: Sendable {
            let isDown = Atomic(true)
            /// The `Idempotency-Key` and the body of each request.
            let requests = Mutex<[(key: String?, body: String, isAccepted: Bool)]>([])

            func serve() throws -> ScriptedServer {
                try ScriptedServer { connection, _ in
                    while let request = connection.request() {
                        let isDown = self.isDown.load(ordering: .relaxed)
                        self.requests.withLock { $0.append((request.header("idempotency-key"), request.text, !isDown)) }
                        connection.answer(isDown ? "503 Down" : "200 OK")
                    }
                }
            }
        }

        private static func project(_ server: ScriptedServer, hook: String = "", more: String = "") throws -> Project {
            try Project([
                "selfheal.yaml": """
                cluster: { name: test, nodes: [{ name: a, host: 127.0.0.1 }] }
                notifications:
                  channels:
                    hook: { kind: webhook, url: "http://127.0.0.1:\(server.port)/T0KEN", \(hook) }
                    record: { kind: file, path: notices }
                \(more)
                """,
                "page.yaml": """
                runbook: page
                steps: [{ id: page, notify: { channels: [hook], severity: critical, message: The quorum is lost } }]
                """,
            ])
        }

        private static func queue(of project: Project) async throws -> [[String: Any]] {
            let listing = try await project.run("notify", "queue", "--format", "json")
            return try #require(try JSONSerialization.jsonObject(with: Data(listing.output.utf8)) as? [[String: Any]])
        }

        @Test func `a notice arrives with the same id after the daemon was killed`() async throws {
            let receiver = Receiver()
            let server = try receiver.serve()
            defer { server.stop() }
            let project = try Self.project(server, more: "watch: { channels: [hook] }")
            let daemon = try Running(project.arguments(["serve"]))
            defer { daemon.signal(SIGKILL) }
            try await daemon.says("monitoring")
            // The daemon notifies operators of a configuration that it cannot load.
            let path = "\(project.directory)/selfheal.yaml"
            let configuration = try String(contentsOfFile: path, encoding: .utf8)
            try (configuration + "mistake: true\n").write(toFile: path, atomically: true, encoding: .utf8)
            try await waitUntil("the first attempt") { receiver.requests.withLock { !$0.isEmpty } }
            daemon.signal(SIGKILL)
            _ = try await daemon.end()
            try configuration.write(toFile: path, atomically: true, encoding: .utf8)
            #expect(try await Self.queue(of: project).map { $0["state"] as? String } == ["pending"])

            receiver.isDown.store(false, ordering: .relaxed)
            let next = try Running(project.arguments(["serve"]))
            defer { next.signal(SIGKILL) }
            try await waitUntil("the delivery") { try await Self.queue(of: project).isEmpty }
            // If the first daemon has stored the problem, the second also reports its end.
            let all = receiver.requests.withLock { $0 }
            let requests = all[...(try #require(all.firstIndex { $0.isAccepted }))]
            #expect(requests[0].key != nil)
            #expect(requests.allSatisfy { $0.key == requests[0].key && $0.body == requests[0].body })
            #expect(requests[0].body.contains("configuration is invalid"))
        }

        @Test func `a run without a daemon uses the fallback, and the next run delivers what was left`() async throws {
            let receiver = Receiver()
            let server = try receiver.serve()
            defer { server.stop() }
            let project = try Self.project(server, hook: "fallback: record")
            #expect(try await project.run("run", "page.yaml", "--dry-run").status == 0)
            #expect(receiver.requests.withLock { $0.isEmpty })

            let run = try await project.run("run", "page.yaml")
            #expect(
                run.status == 0 && run.complaint.contains("still queued for channel 'hook': 1 notification"),
                "\(run)"
            )
            #expect(
                try String(contentsOfFile: "\(project.directory)/notices", encoding: .utf8).contains("quorum is lost")
            )
            let queued = try await Self.queue(of: project)
            #expect(queued.map { $0["channel"] as? String } == ["hook"])
            let doctor = try await project.run("doctor")
            #expect(doctor.status == 1 && doctor.output.contains("deliveries have failed since"), "\(doctor)")
            let stored = try Data(contentsOf: URL(filePath: "\(project.directory)/.selfheal/selfheal.db"))
            #expect(stored.range(of: Data("T0KEN".utf8)) == nil)

            receiver.isDown.store(false, ordering: .relaxed)
            let next = try await project.run("run", "page.yaml")
            #expect(next.status == 0 && !next.complaint.contains("still queued"), "\(next)")
            #expect(receiver.requests.withLock { $0.count(where: \.isAccepted) } == 2)
        }
    }
}
