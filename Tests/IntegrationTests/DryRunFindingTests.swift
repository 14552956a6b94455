// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import ServerFixtures
import TestSupport
import Testing

/// A dry run reports what speaks against its assumptions.
@Suite struct DryRunFindingTests {
    private static let change = "- run: { local: true, command: [uname], effect: changes }"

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
        let run = try await project.run("run", "--dry-run", "--expressions", "it.yaml")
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

    @Test(
        arguments: [
            "- set: { a: STATUS }\n- set: { b: a }\n- set: { a: \"''\" }\n- ensure: b + a == 'COLOUR'",
            "- set: { a: STATUS }\n- { for_each: { as: i, in: '[1]' }, steps: [{ ensure: a == 'COLOUR' }] }",
            "- set: { a: STATUS }\n- { if: a != 'COLOUR', then: [{ finish: { outcome: failed } }] }",
            "- set: { a: STATUS }\n- { if: a == 'COLOUR', then: [{ pause: 1s }], else: [{ finish: { outcome: failed } }] }",
        ],
        ["red", "green"]
    )
    func `a guard is seen through variables and branches`(steps: String, colour: String) async throws {
        let output = try await self.dryRun(
            Self.change,
            "- { id: health, probe: { http: { url: URL } } }",
            steps.replacing("STATUS", with: "'string(steps.health.results[0].json.status)'").replacing(
                "COLOUR",
                with: colour
            )
        )
        let ending = colour == "red" ? "would end as succeeded" : "1 guard is false now; no outcome is predicted\n"
        #expect(output.contains(ending), "\(output)")
    }

    @Test func `a variable that only one side sets refutes nothing`() async throws {
        let output = try await self.dryRun(
            Self.change,
            "- set: { a: '1' }",
            "- { if: 'box[0].serving', then: [{ set: { a: '2' } }] }",
            "- ensure: a == 1"
        )
        #expect(output.contains("would end as succeeded") && !output.contains("false now"), "\(output)")
    }

    @Test func `an unknown condition is not called false`() async throws {
        let output = try await self.dryRun(
            "- { id: up, wait: { http: { url: 'http://127.0.0.1:9/' }, until: result.status == 200 }, timeout: 5s }"
        )
        #expect(output.contains("1 guard is unknown now") && output.contains("unknown:   up: 'status' is"), "\(output)")
    }

    @Test func `a program that the run installs, or can do without, refutes nothing`() async throws {
        let install = "- run: { local: true, command: [install, -D, /bin/date, /no/such], effect: changes }"
        let use = "- run: { local: true, command: [/no/such], effect: changes }"
        #expect(try await self.dryRun(Self.change, use).contains("no outcome is predicted"))
        #expect(try await self.dryRun(install, use).contains("would end as succeeded"))
        let tolerated = try await self.dryRun(use + "\n  if_failed: continue", Self.change)
        #expect(tolerated.contains("would end as succeeded") && tolerated.contains("blocked:"), "\(tolerated)")
    }

    @Test(arguments: ["command: [./deploy.sh]", "script: date, directory: /no/such"])
    func `a path must exist unless an earlier change may create it`(keys: String) async throws {
        let step = "- run: { local: true, \(keys), effect: changes }"
        #expect(try await self.dryRun(step).contains("1 step cannot start now; no outcome is predicted"))
        #expect(try await self.dryRun(Self.change, step).contains("would end as succeeded"))
    }

    @Test(.enabled(if: getenv("SELFHEAL_INTEGRATION") != nil, "scripts/test runs it"))
    func `a host is asked about the directory, the program and sudo`() async throws {
        let host = try await ServiceHost()
        defer { host.stop() }
        try await host.add("web1", role: "web", port: 1, command: ["true"])
        try host.configure()
        let listing = "[ $# = 2 ] && echo may run the following && exit"
        for (keys, sudo, expected) in [
            ("command: [./deploy.sh]", "", "the program './deploy.sh' is missing"),
            ("command: [ls], directory: /no/such", "", "the directory '/no/such' is missing"),
            ("command: [export, A=1]", "", "the program 'export' is missing"),
            ("command: [sh, /no/such.sh]", "", "'/no/such.sh' is missing"),
            ("command: [timeout, '5', date]", "", "would end as succeeded"),
            ("command: [./sh], directory: /bin", "", "would end as succeeded"),
            ("command: [SUDO, ls]", "echo a password is required >&2; exit 1", "sudo needs a password"),
            ("command: [SUDO, -n, x]", "\(listing); echo command not found; exit 1", "cannot find the program 'x'"),
            ("command: [SUDO, ls]", "\(listing); exit 1", "sudo does not allow"),
            ("command: [SUDO, -u, a, ls]", "\(listing); [ \"$*\" = '-n -l -u a ls' ]", "would end as succeeded"),
        ] {
            let program = "\(host.directory)/sudo"
            _ = try Selfheal.write("#!/bin/sh\n\(sudo)\n", "sudo", in: host.directory)
            try #require(chmod(program, 0o755) == 0)
            let step = "run: { targets: web, effect: changes, \(keys.replacing("SUDO", with: program)) }"
            let text = "runbook: it\ntargets: { web: { role: web } }\nsteps:\n- \(step)\n"
            _ = try Selfheal.write(text, "it.yaml", in: host.directory)
            let run = try await host.project.run("run", "--dry-run", "--expressions", "it.yaml")
            #expect(run.output.contains(expected), "\(run)")
        }
    }

    @Test(.enabled(if: getenv("SELFHEAL_INTEGRATION") != nil, "scripts/test runs it"))
    func `sudo is asked about a later command of the same program, and about an undo, on each host`() async throws {
        let host = try await ServiceHost()
        defer { host.stop() }
        try await host.add("web1", role: "web", port: 1, command: ["true"])
        try await host.add("web2", role: "web", port: 2, command: ["true"])
        try host.configure()
        let sudo = "\(host.directory)/sudo"
        let rules = "[ $# = 2 ] && echo may run the following && exit; [ \"$4\" != start ]"
        _ = try Selfheal.write("#!/bin/sh\n\(rules)\n", "sudo", in: host.directory)
        try #require(chmod(sudo, 0o755) == 0)
        let text = """
            runbook: it
            targets: { web: { role: web } }
            on_failure: undo
            steps:
              - title: Stop
                run: { targets: web, command: [\(sudo), -n, echo, stop], effect: changes }
                undo: { run: { command: [\(sudo), -n, echo, start], effect: changes } }
              - title: Start
                run: { targets: web, command: [\(sudo), -n, echo, start], effect: changes }
                undo: { run: { command: [/no/rollback], effect: changes } }
            """
        _ = try Selfheal.write(text, "it.yaml", in: host.directory)
        let run = try await host.project.run("run", "--dry-run", "it.yaml")
        let output = run.output.split(whereSeparator: \.isWhitespace).joined(separator: " ")
        for expected in [
            "Stop: on web1, web2, its undo cannot work: sudo does not allow 'echo start'",
            "Start: on web1, web2, sudo does not allow 'echo start'",
            "Start: on web1, web2, its undo cannot work: the program '/no/rollback'", "2 steps cannot start now",
        ] {
            #expect(output.contains(expected), "\(run)")
        }
    }
}
