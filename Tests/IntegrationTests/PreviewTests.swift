// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import ServerFixtures
import TestSupport
import Testing

/// `plan` and `run --dry-run` show everything and invent nothing.
@Suite struct PreviewTests {
    private func project(_ steps: String) throws -> Project {
        try Project([
            "selfheal.yaml": """
            cluster: { name: demo, nodes: [{ name: web1, host: 127.0.0.1, roles: [web], port: 9 }] }
            ssh: { user: ops, identity_file: id, known_hosts: known_hosts }
            notifications: { channels: { oncall: { kind: console } } }
            """,
            "it.yaml": "runbook: it\ntargets: { box: { role: web } }\nsteps:\n\(steps)",
        ])
    }

    private static let read = "- { id: state, run: { local: true, command: [echo, full], effect: reads }"
    private static let clean = "- { id: clean, run: { local: true, command: [echo, deleting], effect: changes }"

    @Test(arguments: [
        "\(Self.read) }\n\(Self.clean), when: \"steps.state.results[0].stdout != ''\" }",
        "\(Self.read) }\n- { id: keep, set: { code: 'steps.state.results[0].exit_status' } }\n\(Self.clean), when: code == 0 }",
        "\(Self.read), if_failed: clean }\n- { id: fine, finish: { outcome: not_needed } }\n\(Self.clean) }",
        "- { id: ask, request: { method: GET, url: 'http://127.0.0.1:9/' } }\n\(Self.clean), when: steps.ask.result.status == 200 }",
    ])
    func `a command that depends on the result of another is shown under its condition`(steps: String) async throws {
        let run = try await self.project(steps).run("run", "--dry-run", "--expressions", "it.yaml")
        let line = /\nif .*:\n  would run on this machine: echo deleting  \(changes, step clean, assumed\)/
        #expect(run.status == 0 && run.output.contains(line), "\(run)")
        #expect(run.output.contains("1 conditional") && run.output.contains("With --run-reads"), "\(run)")
    }

    @Test func `--run-reads executes reading commands up to the first change, and nothing else`() async throws {
        let project = try self.project("")
        let touch = { (name: String, effect: String) in
            "- { id: \(name), run: { local: true, command: [sh, -c, 'echo full | tee \(project.directory)/\(name)'], effect: \(effect) } }"
        }
        let use =
            "- run: { local: true, command: [use, '${{ steps.early.results[0].stdout.trim() }}'], effect: changes }"
        let steps = [touch("early", "reads"), use, touch("change", "changes"), touch("late", "reads")]
        _ = try Selfheal.write(
            "runbook: it\nsteps:\n" + steps.joined(separator: "\n"),
            "it.yaml",
            in: project.directory
        )
        func files() throws -> Set<String> {
            Set(try FileManager.default.contentsOfDirectory(atPath: project.directory))
        }
        let before = try files()
        let plain = try await project.run("run", "--dry-run", "--expressions", "it.yaml")
        #expect(plain.output.contains("use '${{ steps.early.results[0].stdout.trim() }}'"), "\(plain)")
        #expect(try files() == before)
        let run = try await project.run("run", "--dry-run", "--run-reads", "it.yaml", "--format", "json")
        let document = try JSONSerialization.jsonObject(with: Data(run.output.utf8)) as? [String: Any]
        let entries = try #require(document?["entries"] as? [[String: Any]], "\(run)")
        #expect(entries.map { $0["executed"] as? Bool } == [true, false, false, false])
        #expect(entries.map { $0["assumed"] as? Bool } == [false, false, true, true])
        #expect(entries[1]["command"] as? String == "use full")
        #expect(try files() == before.union(["early"]))
        #expect(try await project.run("run", "--run-reads", "it.yaml").status == 2)
    }

    @Test(arguments: ["text", "json"])
    func `a plan shows every command whole`(format: String) async throws {
        let project = try self.project(
            """
            - { id: biggest, probe: { targets: box, ssh: { command: [find-biggest, '${{ cluster.name }}'] } } }
            - id: clean
              run:
                targets: steps.biggest.results.map(r, r.target)
                script: |
                  : \(String(repeating: "padding ", count: 100))
                  find "$DIR" -mtime +7 -delete
                env: { DIR: '${{ steps.biggest.results[0].stdout }}', RUN: '${{ run.id }}', HOST: '${{ target.name }}' }
                effect: changes
              verify: { ssh: { command: [is-it-clean] }, expect: result.exit_status == 0 }
            - id: report
              run: { local: true, command: [report, '${{ steps.clean.succeeded }}'], stdin: the-input, effect: changes }
            """
        )
        let plan = try await project.run("plan", "it.yaml", "--format", format)
        for part in [
            "find-biggest demo", "-mtime +7 -delete", "DIR='${{ steps.biggest.results[0].stdout }}'",
            "${{ run.id }}", "HOST=web1", "is-it-clean", "the-input",
            format == "json" ? "report '${{ steps.clean.succeeded }}'" : "report true",
        ] {
            #expect(plan.output.contains(part), "\(part) is missing in \(plan)")
        }
    }
}
