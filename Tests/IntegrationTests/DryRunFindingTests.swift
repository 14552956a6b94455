// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import ServerFixtures
import TestSupport
import Testing

/// A dry run reports what speaks against its assumptions.
@Suite struct DryRunFindingTests {
    private static let change = "- run: { local: true, command: [echo], effect: changes }"

    /// Returns the output of a dry run, in which `URL` answers `red` and both nodes are down.
    private func dryRun(_ steps: String...) async throws -> String {
        let server = try ScriptedServer { connection, _ in
            while connection.request() != nil {
                connection.answer("200 OK", body: #"{"status": "red"}"#)
            }
        }
        defer { server.stop() }
        let text = steps.joined(separator: "\n").replacing("URL", with: "'http://127.0.0.1:\(server.port)/'")
        let project = try Project([
            "selfheal.yaml": """
            cluster: { kafka_brokers: [{ name: a, host: 127.0.0.1, port: 9 }, { name: b, host: 127.0.0.2, port: 9 }] }
            ssh: { user: ops, port: 9, identity_file: id, known_hosts: known_hosts }
            """,
            "it.yaml": "runbook: it\ntargets: { box: { role: kafka_broker } }\nsteps:\n\(text)",
        ])
        let run = try await project.run("run", "--dry-run", "it.yaml")
        #expect(run.status == 0, "\(run)")
        return run.output
    }

    @Test func `a GET is sent only if it declares its effect and precedes every change`() async throws {
        let declared = "- request: { url: URL, effect: reads }"
        #expect(try await self.dryRun(declared).hasPrefix("ran on"))
        #expect(try await !self.dryRun(Self.change, declared).contains("ran on"))
        let plain = try await self.dryRun("- { id: health, request: { url: URL } }")
        #expect(plain.hasPrefix("would run") && plain.contains("decides on their results: health"), "\(plain)")
    }

    @Test func `each guard that is false now is listed, also after a change`() async throws {
        let output = try await self.dryRun(
            Self.change,
            "- { id: health, probe: { http: { url: URL } } }",
            #"- { id: green, ensure: "steps.health.results[0].json.status == 'green'" }"#,
            #"- { id: red, ensure: "steps.health.results[0].json.status == 'red'" }"#,
            "- { id: up, ensure: 'box.all(n, n.serving)' }"
        )
        #expect(output.contains("dry run: 2 guards are false now;"), "\(output)")
        #expect(output.contains("false now: green") && output.contains("false now: up"), "\(output)")
    }

    @Test func `a missing program and a failed login are listed`() async throws {
        let output = try await self.dryRun(
            "- run: { local: true, command: [no-such-program], effect: changes }",
            "- run: { targets: box, command: [sync], effect: changes, become: kafka }"
        )
        #expect(output.contains("2 steps cannot start now") && !output.contains("at once:"), "\(output)")
        #expect(output.contains("'no-such-program' is missing") && output.contains("login as kafka"), "\(output)")
    }

    @Test func `commands that overlap are listed`() async throws {
        let output = try await self.dryRun(
            "- { id: repair, run: { targets: box, command: [sync], effect: changes, batch: { size: 100% } } }"
        )
        #expect(output.contains("at once:   repair on a, b"), "\(output)")
    }
}
