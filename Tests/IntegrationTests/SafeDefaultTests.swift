// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import ServerFixtures
import TestSupport
import Testing

extension IntegrationTests {
    /// Tests that secrets and the store are safe without being asked for.
    @Suite struct SafeDefaultTests {
        @Test func `a parameter with a secret's name runs only with the configuration's value`() async throws {
            let project = try Project(["selfheal.yaml": "cluster: {}"])
            let runbook = """
                runbook: job
                parameters: { api_token: { type: string } }
                steps:
                  - file: { local: true, path: \(project.directory)/sent, content: "${{ parameters.api_token }}" }
                """
            _ = try Selfheal.write(runbook, "job.yaml", in: project.directory)
            let plain = try await project.run("run", "job.yaml", "--param", "api_token=given")
            #expect(plain.status != 0 && plain.complaint.contains("RB0454"), "\(plain)")

            let configuration = "cluster: {}\ndefaults: { job: { api_token: supplied } }"
            _ = try Selfheal.write(configuration, "selfheal.yaml", in: project.directory)
            #expect(try await project.run("run", "job.yaml", "--param", "api_token=given").status != 0)
            #expect(!FileManager.default.fileExists(atPath: "\(project.directory)/sent"))
            #expect(try await project.run("run", "job.yaml").status == 0)
            #expect(try String(contentsOfFile: "\(project.directory)/sent", encoding: .utf8) == "supplied")
        }

        @Test func `a preview masks the credentials in a diff and in a command`() async throws {
            let project = try Project(["selfheal.yaml": "cluster: {}", "app.conf": "password = hidden-1\nport = 1\n"])
            let runbook = """
                runbook: job
                steps:
                  - file: { local: true, path: \(project.directory)/app.conf, content: "password = hidden-2\\nport = 2\\n" }
                  - run: { local: true, command: [echo, "https://ada:hidden-3@db/", token=hidden-4], effect: changes }
                  - run: { local: true, script: "PGPASSWORD='hidden-5' true; token=hidden-6;echo visible", effect: changes }
                """
            _ = try Selfheal.write(runbook, "job.yaml", in: project.directory)
            for format in ["text", "markdown", "json"] {
                let preview = try await project.run("run", "job.yaml", "--dry-run", "--format", format)
                #expect(preview.output.contains(";echo visible"), "\(preview)")
                #expect(preview.output.contains("-password = ***") && !"\(preview)".contains("hidden-"), "\(preview)")
            }
            for format in ["text", "json"] {
                let plan = try await project.run("plan", "job.yaml", "--format", format)
                #expect(plan.output.contains("token=***") && !"\(plan)".contains("hidden-"), "\(plan)")
            }
        }

        @Test func `a secret that one cluster supplies cannot be passed as plain text in another`() async throws {
            let project = try Project([
                "selfheal.yaml": """
                cluster: { name: site }
                clusters:
                  one: { nodes: [{ name: a, host: 127.0.0.1 }], defaults: { job: { api_token: supplied } } }
                  two: { nodes: [{ name: b, host: 127.0.0.2 }] }
                """,
                "job.yaml": """
                runbook: job
                parameters: { api_token: { type: string } }
                steps: [{ run: { local: true, command: [cat], stdin: "${{ parameters.api_token }}", effect: changes } }]
                """,
            ])
            let plain = try await project.run("run", "job.yaml", "--cluster", "two", "--param", "api_token=hidden-1")
            #expect(plain.status != 0 && plain.complaint.contains("would be stored as plain text"), "\(plain)")
            #expect(try await project.run("run", "job.yaml", "--cluster", "one").status == 0)
        }

        @Test(arguments: ["defaults: { job: { api_token: hidden-1 } }", "settings: { db_password: hidden-1 }"])
        func `a cluster's own secret is sent, and neither shown nor stored`(values: String) async throws {
            let project = try Project([
                "selfheal.yaml":
                    "cluster: { name: site }\nclusters: { one: { nodes: [{ name: a, host: 127.0.0.1 }], \(values) } }",
                "job.yaml": """
                runbook: job
                parameters: { \(values.hasPrefix("defaults") ? "api_token: { type: string }" : "") }
                settings: { db_password: { type: string, default: "" } }
                steps:
                  - run:
                      local: true
                      command: [tr, "i", "I"]
                      stdin: "${{ \(values.hasPrefix("defaults") ? "parameters.api_token" : "settings.db_password") }}"
                      effect: changes
                """,
            ])
            let run = try await project.run("run", "job.yaml", "--cluster", "one")
            #expect(run.status == 0 && run.complaint.contains("hIdden-1"), "\(run)")
            let stored = try FileManager.default.subpathsOfDirectory(atPath: project.directory)
                .filter { $0.hasPrefix(".selfheal/") }
                .compactMap { FileManager.default.contents(atPath: "\(project.directory)/\($0)") }
            #expect(stored.contains { $0.range(of: Data("hIdden-1".utf8)) != nil })
            #expect(!stored.contains { $0.range(of: Data("hidden-1".utf8)) != nil })
        }

        @Test(arguments: [("parameters.word", false), ("\"''\"", false), ("settings.other_token", true)])
        func `a call replaces a supplied secret only by another`(value: String, isAccepted: Bool) async throws {
            let project = try Project([
                "selfheal.yaml":
                    "cluster: {}\ndefaults: { job: { api_token: supplied } }\nsettings: { other_token: another }",
                "job.yaml": """
                runbook: job
                parameters: { api_token: { type: string } }
                steps: [{ run: { local: true, command: [cat], stdin: "${{ parameters.api_token }}", effect: changes } }]
                """,
                "caller.yaml": """
                runbook: caller
                parameters: { word: { type: string, default: plain } }
                settings: { other_token: { type: string, default: "" } }
                steps: [{ call: { runbook: job.yaml, with: { api_token: \(value) } } }]
                """,
            ])
            let run = try await project.run("run", "caller.yaml")
            #expect((run.status == 0) == isAccepted, "\(run)")
            #expect("\(run)".contains("would be stored as plain text") != isAccepted, "\(run)")
        }

        @Test(arguments: ["", "\u{FEFF}"]) func `an empty secret replaces no key`(content: String) async throws {
            let project = try Project(["selfheal.yaml": "cluster: {}", "live.key": "working", "empty": content])
            let runbook = """
                runbook: job
                parameters: { key: { type: secret } }
                steps: [{ file: { local: true, path: \(project.directory)/live.key, content: "${{ parameters.key }}" } }]
                """
            _ = try Selfheal.write(runbook, "job.yaml", in: project.directory)
            let run = try await project.run("run", "job.yaml", "--param-file", "key=\(project.directory)/empty")
            #expect(run.status != 0 && run.complaint.contains("'key': it is empty"), "\(run)")
            #expect(try String(contentsOfFile: "\(project.directory)/live.key", encoding: .utf8) == "working\n")
        }

        @Test func `a retry's preview masks credentials`() async throws {
            let project = try Project([
                "selfheal.yaml": "cluster: {}",
                "job.yaml": """
                runbook: job
                steps: [{ run: { local: true, command: ["false", "https://ada:hidden-1@db/"], effect: changes } }]
                """,
            ])
            let run = String(try await project.run("run", "job.yaml").output.prefix { $0 != " " })
            let preview = try await project.run("retry", run, "--dry-run")
            #expect("\(preview)".contains("ada:***@db") && !"\(preview)".contains("hidden-"), "\(preview)")
        }

        @Test func `a store in a checkout of git-sync is refused, unless its loss is declared`() async throws {
            let project = try Project([:])
            let checkout = "\(project.directory)/.worktrees/\(String(repeating: "a", count: 40))"
            _ = try Selfheal.write("gitdir: ../../.git/worktrees/a", ".git", in: checkout)
            try FileManager.default.createSymbolicLink(
                atPath: "\(project.directory)/link",
                withDestinationPath: checkout
            )
            for (store, isRefused) in [("", true), ("store: { ephemeral: true }", false)] {
                let path = try Selfheal.write("cluster: {}\n\(store)", "selfheal.yaml", in: "\(project.directory)/link")
                for words in [["config", "check"], ["freeze", "--because", "a test"]] {
                    let outcome = try await Selfheal.run(words + ["--config", path])
                    #expect((outcome.status != 0) == isRefused, "\(outcome)")
                    #expect((outcome.output + outcome.complaint).contains("ephemeral") == isRefused, "\(outcome)")
                }
                #expect(FileManager.default.fileExists(atPath: "\(checkout)/.selfheal") != isRefused)
            }
        }
    }
}
