// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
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
        (
            "\(Self.read) }\n\(Self.clean), when: \"steps.state.results[0].stdout != ''\" }",
            "stopped at 'clean': it needs the result of 'state'"
        ),
        (
            "\(Self.read) }\n- { id: keep, set: { code: 'steps.state.results[0].exit_status' } }\n\(Self.clean), when: code == 0 }",
            "stopped at 'keep': it needs the result of 'state'"
        ),
        (
            "\(Self.read), if_failed: clean }\n- { id: fine, finish: { outcome: not_needed } }\n\(Self.clean) }",
            "stopped at 'state': its exit status decides the next step"
        ),
        (
            "- { id: ask, request: { method: GET, url: 'http://127.0.0.1:9/' } }\n\(Self.clean), when: steps.ask.result.status == 200 }",
            "stopped at 'clean': it needs the result of 'ask'"
        ),
    ])
    func `a dry run stops where it would need the result of a command`(steps: String, end: String) async throws {
        let project = try self.project(steps)
        let run = try await project.run("run", "--dry-run", "it.yaml")
        #expect(run.status == 0 && run.output.contains("dry run: \(end)"), "\(run)")
        #expect(!run.output.contains("deleting") && !run.output.contains("not_needed"), "\(run)")
    }

    @Test func `a dry run shows output as unknown in messages, and lists what it assumed`() async throws {
        let notify =
            "- { id: tell, notify: { channels: [oncall], message: 'disk: ${{ steps.state.results[0].stdout }}' } }"
        let project = try self.project("\(Self.read) }\n\(notify)\n\(Self.clean) }")
        let run = try await project.run("run", "--dry-run", "it.yaml")
        #expect(run.output.contains("disk: (unknown: not executed in a dry run)"), "\(run)")
        #expect(run.output.contains("assumed to succeed: 'state', 'clean'"), "\(run)")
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
            "RUN='${{ run.id }}'",
            "HOST=web1", "is-it-clean", "report '${{ steps.clean.succeeded }}'", "the-input",
        ] {
            #expect(plan.output.contains(part), "\(part) is missing in \(plan)")
        }
    }
}
