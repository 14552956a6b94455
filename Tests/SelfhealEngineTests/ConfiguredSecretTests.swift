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
import ServerFixtures
import Synchronization
import Testing

/// Runs use the secrets of the configuration, and the store never holds them.
@Suite struct ConfiguredSecretTests {
    private static let runbook = """
        runbook: use
        parameters:
          note: { type: string, default: none }
        settings:
          api: { type: string, default: "" }
          api_token: { type: string, default: "" }
        steps:
          - id: check
            probe: { http: { url: "${{ settings.api }}/probe" } }
            timeout: 5m
          - id: send
            request: { url: "${{ settings.api }}/request", headers: { X-Token: "${{ settings.api_token }} ${{ parameters.note }}" } }
            timeout: 5m
          - id: echo
            run: { local: true, command: [echo, "${{ settings.api_token }}"], effect: reads }
            timeout: 5m
        """

    /// Stores a run with one password, resumes it with another, and returns what the server and the store received.
    private static func run(note: (SelfhealConfiguration) -> String) async throws -> (seen: [String], stored: String) {
        let seen = Mutex<[String]>([])
        let server = try ScriptedServer { connection, _ in
            while let request = connection.request() {
                let line = ["authorization", "x-token", "x-api-key"].compactMap(request.header).joined(separator: "|")
                seen.withLock { $0.append(line) }
                connection.answer("200 OK", body: line)
            }
        }
        defer { server.stop() }
        let fixture = Fixture()
        func load(_ environment: [String: String]) throws -> SelfhealConfiguration {
            let text = """
                cluster: { nodes: [{ name: n1, host: 127.0.0.1 }] }
                settings: { api: "http://ada:${PW}@127.0.0.1:${PORT}", api_token: hunter2-token }
                endpoints: [{ url: "http://127.0.0.1:${PORT}", headers: { X-Api-Key: hunter2-key } }]
                store: { folder: "\(fixture.directory)" }
                """
            let document = YAMLDocument.parse(SourceFile(path: "selfheal.yaml", text: text), features: .configuration)
            return try #require(
                SelfhealConfiguration.load(document, environment: environment, baseDirectory: "/").configuration
            )
        }
        let first = try load(["PW": "hunter2-old", "PORT": "\(server.port)"])
        let binding = RunBinding(
            run: "run-1",
            plan: ResolvedPlan(try PlanFixture.plan(Self.runbook), by: first).plan,
            parameters: ["note": .string(note(first))],
            inventory: first.inventory,
            requestedBy: "you"
        )
        let creator = try Engine.open(first)
        try await creator.create(binding, source: Self.runbook)
        await creator.close()
        let engine = try Engine.open(try load(["PW": "hunter2-new", "PORT": "1"]))
        _ = try await engine.drive("run-1", observer: RecordingObserver())
        await engine.close()
        let files = ["selfheal.db", "selfheal.db-wal"].compactMap {
            FileManager.default.contents(atPath: "\(fixture.directory)/\($0)")
        }
        return (seen.withLock { $0 }, files.map { String(decoding: $0, as: UTF8.self) }.joined())
    }

    @Test func `a resumed run authenticates at its pinned address, and stores no secret`() async throws {
        let (seen, stored) = try await Self.run { _ in "none" }
        let basic = "Basic YWRhOmh1bnRlcjItbmV3"
        #expect(seen == ["\(basic)|hunter2-key", "\(basic)|hunter2-token none|hunter2-key"])
        #expect(stored.contains("ada:<secret:PW>@127.0.0.1"))
        #expect(!stored.contains("hunter2") && !stored.contains(basic))
    }

    @Test func `a reference in a parameter is not resolved`() async throws {
        let (seen, _) = try await Self.run { _ in "<secret:PW>" }
        #expect(seen.last == "Basic YWRhOmh1bnRlcjItbmV3|hunter2-token <secret:PW>|hunter2-key")
    }
}
