// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import ServerFixtures
import TestSupport
import Testing

extension IntegrationTests {
    /// Two approvers choose a value that a command offered, with options and at a terminal.
    @Suite struct ApprovalInputTests {
        private static let runbook = """
            runbook: it
            steps:
              - id: list
                run: { local: true, command: [echo, '{"backups": ["monday", "last night"]}'], effect: reads }
                outputs: { backups: { type: list } }
              - id: ask
                approve:
                  message: Restore?
                  from: [role:sre]
                  needed: 2
                  timeout: 5m
                  on_timeout: refused
                  inputs:
                    backup: { type: enum, values_from: steps.list.outputs.backups }
                    threads: { type: int, default: 2 }
              - id: end
                finish:
                  outcome: succeeded
                  message: ${{ toJSON([steps.ask.inputs.backup, string(steps.ask.inputs.threads)] + steps.ask.approved_by) }}
            """

        @Test func `all approvers sign the same inputs, and the journal keeps them`() async throws {
            let project = try Project([
                "selfheal.yaml": """
                cluster: { name: demo, nodes: [{ name: web1, host: 127.0.0.1 }] }
                people: [{ name: ann, unix_user: \(NSUserName()), roles: [sre] }, { name: bo, roles: [sre] }]
                security: { requester_may_approve: true, speak_for_others: true }
                """,
                "it.yaml": Self.runbook,
            ])
            let engine = try Running(project.arguments(["run", "it.yaml"]))
            defer { engine.signal(SIGKILL) }
            try await engine.says("--input backup=VALUE")
            let run = String(try #require(engine.complaint.firstMatch(of: /approve (\S+) ask/)).1)
            func onTerminal(_ words: [String], typing input: String) async throws -> Selfheal.Outcome {
                let command = ([Selfheal.path] + project.arguments(["approve", run] + words)).joined(separator: " ")
                let words = ["--quiet", "--return", "--command", "exec \(command)", "/dev/null"]
                return try await Running(
                    words,
                    program: "/usr/bin/script",
                    environment: ["SHELL": "/bin/sh"],
                    input: input
                ).end()
            }

            #expect(try await project.run("approve", run).status == 1)
            #expect(try await project.run("approve", run, "--input", "backup=friday").status == 1)
            #expect(try await onTerminal([], typing: "last night\n\nyes\n").status == 0)
            let other = try await project.run("approve", run, "--as", "bo", "--input", "backup=monday")
            #expect(other.status == 1 && other.complaint.contains("--input 'backup=last night'"), "\(other)")
            let second = try await onTerminal(["--as", "bo"], typing: "yes\n")
            #expect(second.status == 0 && second.output.contains("backup=last night"), "\(second)")

            #expect(try await engine.end().status == 0)
            let shown = try await project.run("show", run)
            #expect(shown.output.contains(#"["last night","2","ann","bo"]"#), "\(shown)")
        }
    }
}
