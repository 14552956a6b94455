// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import ServerFixtures
import TestSupport
import Testing

extension IntegrationTests {
    /// Tests `selfheal config`, and a daemon whose configuration spans several files.
    @Suite struct ConfigCommandTests {
        private let directory = "/tmp/selfheal-it-\(UUID().uuidString.prefix(8))"

        /// Writes three files that describe a cluster at an address where nothing listens.
        private func write() throws -> String {
            _ = try Selfheal.write(
                "cluster: { nodes: [{ name: edge, host: 127.0.0.1, port: 1 }] }\n",
                "nodes.yaml",
                in: self.directory
            )
            _ = try Selfheal.write("monitoring: { interval: 7s }\n", "selfheal.production.yaml", in: self.directory)
            let text = """
                include: nodes.yaml
                store: { folder: store }
                notifications:
                  channels:
                    log: { kind: console }
                    chat: { kind: slack, url: "${file:chat}" }

                """
            return try Selfheal.write(text, "selfheal.yaml", in: self.directory)
        }

        private func config(_ words: String..., environment: [String: String] = [:]) async throws -> Selfheal.Outcome {
            try await Selfheal.run(["config"] + words, environment: environment)
        }

        @Test func `check reads every file and reports missing secrets`() async throws {
            let path = try self.write()
            defer { try? FileManager.default.removeItem(atPath: self.directory) }
            let fine = try await self.config("check", "--config", path)
            #expect(fine.status == 0, "\(fine)")
            #expect(fine.complaint.contains("1 node"), "\(fine)")
            #expect(fine.complaint.contains("chat (the secret in '\(self.directory)/chat' cannot be read"), "\(fine)")
            let wrong = try await self.config(
                "check",
                "--config",
                path,
                "--environment",
                "production",
                "--set",
                "monitoring.timeout=8s",
                "--format",
                "json"
            )
            #expect(wrong.status == 1, "\(wrong)")
            #expect(wrong.output.contains("\"RB0534\""), "\(wrong)")
            #expect(wrong.output.contains("\"path\": \"--set\""), "\(wrong)")
            #expect(wrong.output.contains("\"path\": \"\(self.directory)/selfheal.production.yaml\""), "\(wrong)")
            let text = try await self.config("check", "--config", path, "--set", "monitoring.timout=1s")
            #expect(text.output.contains("--set:1:12: error[RB0102]"), "\(text)")
            #expect(text.output.contains("monitoring.timout=1s\n"), "the line itself is shown: \(text)")
            let missing = try await self.config("check", "--config", "\(self.directory)/other.yaml")
            #expect(missing.status == 2, "\(missing)")
        }

        @Test func `show prints origins, and the environment may be a variable`() async throws {
            let path = try self.write()
            defer { try? FileManager.default.removeItem(atPath: self.directory) }
            _ = try Selfheal.write("https://chat.example.com/sesame\n", "chat", in: self.directory)
            let shown = try await self.config(
                "show",
                "--effective",
                "--config",
                path,
                environment: ["SELFHEAL_ENVIRONMENT": "production"]
            )
            #expect(shown.status == 0, "\(shown)")
            #expect(!shown.description.contains("sesame"))
            for (value, origin) in [
                ("interval: 7s", "selfheal.production.yaml:1"), ("host: 127.0.0.1", "nodes.yaml:1"),
                ("cooldown: 10m", "default"), ("environment: production", "--environment"),
                ("url: \"***\"", "from ${file:chat}"),
            ] {
                let line = shown.output.split(separator: "\n").first { $0.contains(value) }
                #expect(line?.hasSuffix(origin) == true, "\(value): \(shown)")
            }
            let json = try await self.config("show", "--config", path, "--format", "json")
            let parsed = try JSONSerialization.jsonObject(with: Data(json.output.utf8)) as? [String: Any]
            #expect((parsed?["files"] as? [String])?.count == 2, "\(json)")
            #expect(parsed?["environment"] is NSNull)
        }

        @Test func `every command that reads the configuration reads all of its layers`() async throws {
            let path = try self.write()
            defer { try? FileManager.default.removeItem(atPath: self.directory) }
            let runs = try await Selfheal.run("runs", "--config", path, "--set", "store.folder=\(self.directory)/other")
            #expect(runs.complaint.contains("'\(self.directory)/other' has no store"), "\(runs)")
            let wrong = try await Selfheal.run("runs", "--config", path, "--environment", "staging")
            #expect(wrong.status == 1, "\(wrong)")
            #expect(wrong.complaint.contains("RB0563"), "\(wrong)")
        }

        // The check finds what `serve` would refuse, and errors that occur only in another environment.
        @Test func `check reads the watched runbooks and the overrides of other environments`() async throws {
            defer { try? FileManager.default.removeItem(atPath: self.directory) }
            let nodes = "cluster: { nodes: [{ name: a, host: a.example.com }] }\n"
            _ = try Selfheal.write("runbook: heal\nsteps: [{ id: a, nothing: {} }]\n", "heal.yaml", in: self.directory)
            for (text, code) in [
                ("watch: { runbooks: [nope.yaml] }", "RB0582"), ("watch: { runbooks: [heal.yaml] }", "RB0582"),
                ("environments: { production: { monitoring: { interval: 5s, timeout: 9s } } }", "RB0534"),
            ] {
                let path = try Selfheal.write(nodes + text, "selfheal.yaml", in: self.directory)
                let found = try await self.config("check", "--config", path)
                #expect(found.status == 1 && found.output.contains(code), "\(text): \(found)")
            }
        }

        @Test(arguments: ["RB0575", "RB0576"])
        func `a maintenance window's names are checked, and the documented fix works`(code: String) async throws {
            defer { try? FileManager.default.removeItem(atPath: self.directory) }
            let page = try String(contentsOfFile: "\(Selfheal.repository)/docs/diagnostics/\(code).md", encoding: .utf8)
            let parts = page.components(separatedBy: "```")
            for (text, expected) in [(parts[1], Int32(1)), (parts[3], 0)] {
                let yaml = String(text.dropFirst("yaml\n".count))
                let path = try Selfheal.write(yaml, "selfheal.yaml", in: self.directory)
                let outcomes = [
                    try await self.config("check", "--config", path), try await Selfheal.run("check", path),
                ]
                for outcome in outcomes {
                    #expect(outcome.status == expected, "\(outcome)")
                    #expect(outcome.output.contains(code) == (expected == 1), "\(outcome)")
                }
            }
        }

        @Test func `check applies the same overrides as the daemon`() async throws {
            let path = try self.write()
            defer { try? FileManager.default.removeItem(atPath: self.directory) }
            let fine = try await Selfheal.run("check", path)
            #expect(fine.status == 0, "\(fine)")
            let wrong = try await Selfheal.run(
                "check",
                path,
                "--environment",
                "production",
                "--set",
                "monitoring.timeout=8s"
            )
            #expect(wrong.status == 1 && wrong.output.contains("RB0534"), "\(wrong)")
        }

        @Test func `probing all monitors of a node shows the result of each`() async throws {
            let path = try self.write()
            defer { try? FileManager.default.removeItem(atPath: self.directory) }
            let monitors = "monitoring.monitors=[socket, { name: page, http: { port: main } }]"
            let healthChecked = try await Selfheal.run("probe", "monitors", "edge", "--config", path, "--set", monitors)
            #expect(healthChecked.status == 1, "\(healthChecked)")
            for text in [
                "monitor           socket", "monitor           page", "health            down", "connection refused",
            ] {
                #expect(healthChecked.output.contains(text), "\(text): \(healthChecked)")
            }
        }

        @Test func `a JSON plan has the limits and the first target that they would block`() async throws {
            defer { try? FileManager.default.removeItem(atPath: self.directory) }
            let key = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAABAgMEBQYHCAkKCwwNDg8QERITFBUWFxgZGhscHR4f"
            let nodes = (1...3).map { "{ name: n\($0), host: 127.0.0.\($0), ssh: { host_key: \"\(key)\" } }" }
            let configuration = """
                cluster: { nodes: [\(nodes.joined(separator: ", "))] }
                ssh: { user: nobody, identity_file: none }
                services: { app: { start: ["true"] } }

                """
            let path = try Selfheal.write(configuration, "selfheal.yaml", in: self.directory)
            let runbook = try Selfheal.write(
                """
                runbook: touch_all
                targets: { all: { nodes: [n1, n2, n3] } }
                steps:
                  - id: begin
                    run: { targets: all, service: app, do: start }
                    timeout: 1m
                """,
                "touch_all.yaml",
                in: self.directory
            )
            let plan = ["plan", runbook, "--config", path, "--format", "json"]
            let free = try await Selfheal.run(plan)
            #expect(try self.limits(of: free)["targets_per_run"] is NSNull, "\(free)")
            #expect(try self.limits(of: free)["stops_at"] is NSNull, "\(free)")
            let bound = try await Selfheal.run(plan + ["--set", "watch.touch.per_run=2"])
            let limits = try self.limits(of: bound)
            #expect(limits["targets_per_run"] as? Int == 2, "\(bound)")
            let stop = try #require(limits["stops_at"] as? [String: Any])
            #expect(stop["step"] as? String == "begin" && stop["target"] as? String == "n3", "\(bound)")
        }

        private func limits(of outcome: Selfheal.Outcome) throws -> [String: Any] {
            let plan = try JSONSerialization.jsonObject(with: Data(outcome.output.utf8)) as? [String: Any]
            return try #require(plan?["limits"] as? [String: Any], "\(outcome)")
        }

        @Test func `commands that need only the store ignore errors elsewhere in the configuration`() async throws {
            let path = try self.write()
            defer { try? FileManager.default.removeItem(atPath: self.directory) }
            let people = ["--set", "people=[{ name: me, unix_user: \(NSUserName()) }]"]
            let wrong = ["--config", path, "--set", "monitoring.intervall=5s"] + people
            let freeze = try await Selfheal.run(["freeze", "--because", "the file is wrong"] + wrong)
            #expect(freeze.status == 0, "\(freeze)")
            #expect(freeze.complaint.contains("RB0102"), "\(freeze)")
            #expect(freeze.complaint.contains("\(self.directory)/store"), "\(freeze)")
            let runs = try await Selfheal.run(["runs"] + wrong)
            #expect(runs.status == 0 && runs.complaint.contains("there are no runs yet"), "\(runs)")
            // The store location must be certain. The command must not guess or use another store.
            for lost in [["--set", "store.foldr=x"], ["--environment", "staging"]] {
                let refused = try await Selfheal.run(["runs", "--config", path] + lost)
                #expect(refused.status == 1, "\(refused)")
            }
            let unfreeze = try await Selfheal.run(["unfreeze"] + wrong)
            #expect(unfreeze.status == 1, "what lets things go wants a whole configuration: \(unfreeze)")
            _ = try Selfheal.write("https://127.0.0.1:1/x\n", "chat", in: self.directory)
            let right = try await Selfheal.run(["unfreeze", "--config", path] + people)
            #expect(right.status == 0 && right.output.contains("the file is wrong"), "\(right)")
        }

        @Test func `the daemon reloads any changed file, and keeps its configuration on an error`() async throws {
            let path = try self.write()
            defer { try? FileManager.default.removeItem(atPath: self.directory) }
            _ = try Selfheal.write("https://127.0.0.1:1/x\n", "chat", in: self.directory)
            let daemon = try Running([
                "serve", "--config", path, "--environment", "production", "--set", "watch.cooldown=1m",
            ])
            defer { daemon.signal(SIGKILL) }
            try await daemon.says("monitoring 1 node of kafka every 7s")
            // By then the daemon has probed twice and is waiting for changes.
            try await daemon.writes("edge is down")
            let second = "cluster: { nodes: [{ name: edge, host: 127.0.0.1, port: 1, rak: a }] }\n"
            _ = try Selfheal.write(second, "nodes.yaml", in: self.directory)
            try await daemon.says("nodes.yaml:1:60: error[RB0102]")
            try await daemon.writes("the previous one stays in use")
            let third = "cluster: { nodes: [{ name: edge, host: 127.0.0.1, port: 1, rack: a }] }\n"
            _ = try Selfheal.write(third, "nodes.yaml", in: self.directory)
            try await daemon.writes("the configuration was reloaded")
        }
    }
}
