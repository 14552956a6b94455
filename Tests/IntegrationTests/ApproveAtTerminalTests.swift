// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import ServerFixtures
import TestSupport
import Testing

extension IntegrationTests {
    /// Tests `selfheal approve` on a pseudo-terminal provided by `script`.
    @Suite struct ApproveAtTerminalTests {
        @Test func `a typed approval shows the question and needs a yes, and a script does not block`() async throws {
            let gate = "approve: { message: Wipe the cache?, from: ['role:sre'], timeout: 5m, on_timeout: refused }"
            let project = try Project([
                "selfheal.yaml": """
                cluster: { name: demo, nodes: [{ name: web1, host: 127.0.0.1 }] }
                people: [{ name: ann, unix_user: \(NSUserName()), roles: [sre] }]
                security: { requester_may_approve: true }
                settings: { api_token: "${ONLY_FOR_THE_ENGINE}" }
                notifications: { channels: { chat: { kind: webhook, url: "http://127.0.0.1:9/${ONLY_FOR_THE_ENGINE}" } } }
                """,
                "it.yaml": "runbook: it\nsteps: [{ id: one, \(gate) }, { id: two, \(gate) }, { id: three, \(gate) }]",
            ])
            let engine = try Running(
                project.arguments(["run", "it.yaml"]),
                environment: ["ONLY_FOR_THE_ENGINE": "made-up"]
            )
            defer { engine.signal(SIGKILL) }
            func hint(for step: String) async throws -> (run: String, digest: String) {
                try await engine.says("\(step) --digest ")
                let match = try #require(engine.complaint.matches(of: /approve (\S+) \w+ --digest (\w+)/).last)
                return (String(match.1), String(match.2))
            }
            let first = try await hint(for: "one")
            let command = ([Selfheal.path] + project.arguments(["approve", first.run])).joined(separator: " ")
            func onTerminal(_ line: String, typing input: String) async throws -> Selfheal.Outcome {
                let words = ["--quiet", "--return", "--command", line, "/dev/null"]
                return try await Running(
                    words,
                    program: "/usr/bin/script",
                    environment: ["SHELL": "/bin/sh"],
                    input: input
                ).end()
            }

            let declined = try await onTerminal("exec \(command)", typing: "no\n")
            #expect(declined.status == 1 && declined.output.contains("Wipe the cache?"), "\(declined)")
            #expect(declined.output.contains("Requested by ann."), "\(declined)")
            let confirmed = try await onTerminal("exec \(command)", typing: "yes\n")
            #expect(confirmed.status == 0 && confirmed.output.contains("ann approved 'one'"), "\(confirmed)")

            _ = try await hint(for: "two")
            let stale = try await project.run("approve", first.run, "--digest", first.digest)
            #expect(stale.status == 1 && stale.complaint.contains("does not count"), "\(stale)")
            let scripted = try await onTerminal("\(command) two && echo continued", typing: "no\n")
            #expect(scripted.output.contains("continued") && !scripted.output.contains("yes/no"), "\(scripted)")

            let last = try await hint(for: "three")
            #expect(try await project.run("approve", last.run, "three", "--digest", last.digest).status == 0)
            #expect(try await engine.end().status == 0)
        }

        @Test func `the prompt of a run shows the request`() async throws {
            let project = try Project([
                "selfheal.yaml": """
                cluster: { name: demo, nodes: [{ name: web1, host: 127.0.0.1 }] }
                people: [{ name: ann, unix_user: \(NSUserName()), roles: [sre] }]
                security: { requester_may_approve: true }
                """,
                "it.yaml": """
                runbook: it
                parameters: { cache: { type: string } }
                steps: [{ approve: { message: Wipe it?, from: ['role:sre'], timeout: 5m, on_timeout: refused } }]
                """,
            ])
            let words = [Selfheal.path] + project.arguments(["run", "it.yaml", "--param", "cache=pages", "--force"])
            let run = try await Running(
                ["--quiet", "--return", "--command", "exec \(words.joined(separator: " "))", "/dev/null"],
                program: "/usr/bin/script",
                environment: ["SHELL": "/bin/sh"],
                input: "yes\n"
            ).end()

            #expect(run.status == 0 && run.output.contains("Override: --force"), "\(run)")
            #expect(run.output.contains("Requested by ann (cache=pages)."), "\(run)")
        }
    }
}
