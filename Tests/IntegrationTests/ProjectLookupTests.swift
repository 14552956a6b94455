// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import ServerFixtures
import TestSupport
import Testing

extension IntegrationTests {
    /// Tests the commands that find a project's files.
    @Suite struct ProjectLookupTests {
        private static let cluster = "cluster: { name: main }"

        private static func runbook(_ name: String, printing word: String = "here") -> String {
            "runbook: \(name)\nsteps:\n  - run: { local: true, command: [echo, \(word)], effect: reads }"
        }

        private func project(_ files: [String: String]) throws -> Project {
            let project = try Project([:])
            for (name, text) in files {
                let url = URL(fileURLWithPath: "\(project.directory)/\(name)")
                _ = try Selfheal.write(text + "\n", url.lastPathComponent, in: url.deletingLastPathComponent().path)
            }
            return project
        }

        @Test func `a name prefers the listed runbook, and finds an unlisted one`() async throws {
            let project = try self.project([
                "selfheal.yaml": "\(Self.cluster)\nwatch: { manual: [listed/first.yaml] }",
                "listed/first.yaml": Self.runbook("greet", printing: "from-the-list"),
                "greet.yaml": Self.runbook("greet", printing: "from-the-draft"),
                "runbooks/web/second.yml": Self.runbook("tidy", printing: "from-below"),
            ])
            let run = try await project.run("run", "greet")
            #expect(run.status == 0 && run.complaint.contains("│ from-the-list"), "\(run)")
            let plan = try await project.run("plan", "tidy")
            #expect(plan.status == 0 && plan.output.contains("from-below"), "\(plan)")
        }

        @Test(arguments: [
            ("greet", "several files define the runbook 'greet'"), ("gret", "did you mean 'greet'?"),
            ("restart_service", "write 'builtin:restart_service'"),
        ])
        func `an unclear name starts nothing`(name: String, message: String) async throws {
            let project = try self.project([
                "selfheal.yaml": Self.cluster, "a.yaml": Self.runbook("greet"),
                "runbooks/b.yaml": Self.runbook("greet"),
            ])
            let run = try await project.run("run", name)
            #expect(run.status == 2 && run.complaint.contains(message), "\(run)")
            #expect(!FileManager.default.fileExists(atPath: "\(project.directory)/.selfheal"))
        }

        @Test func `check reads a directory, and names what it leaves out`() async throws {
            let project = try self.project([
                "selfheal.yaml": Self.cluster, "runbooks/good.yaml": Self.runbook("good"),
                "runbooks/web/typo.yml": "runbok: typo\nsteps: []", "compose.yaml": "services: {}",
                ".github/ci.yaml": "steps: []", "empty/notes.txt": "",
            ])
            let check = try await project.run("check", project.directory)
            #expect(check.status == 1 && check.output.contains("typo.yml"), "\(check)")
            #expect(check.complaint.contains("good.yaml: 1 step, no errors"), "\(check)")
            #expect(check.complaint.contains("selfheal.yaml: a configuration"), "\(check)")
            #expect(check.complaint.contains("selfheal.yaml: \(project.directory)/compose.yaml\n"), "\(check)")
            #expect(!"\(check)".contains("ci.yaml"))
            let empty = try await project.run("check", "\(project.directory)/empty")
            #expect(empty.status == 1 && empty.complaint.contains("there is no runbook"), "\(empty)")
        }

        @Test func `check refuses a directory whose daemon could not start`() async throws {
            let project = try self.project([
                "selfheal.yaml": "\(Self.cluster)\nwatch: { runbooks: [greet.yaml] }",
                "greet.yaml": Self.runbook("greet"),
            ])
            let check = try await project.run("check", project.directory)
            #expect(check.status == 1 && check.output.contains("trigger"), "\(check)")
        }

        @Test func `the help begins with the ten everyday commands`() async throws {
            let lines = try await Selfheal.run("--help").output.split(separator: "\n")
            let section = lines.drop { !$0.hasSuffix("SUBCOMMANDS:") }.dropFirst().prefix { $0.hasPrefix(" ") }
            let names = section.filter { !$0.hasPrefix("   ") }.compactMap { $0.split(separator: " ").first }
            #expect(
                names == ["init", "check", "test", "run", "status", "approve", "runs", "show", "maintenance", "freeze"]
            )
        }
    }
}
