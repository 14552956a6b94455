// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import ServerFixtures
import TestSupport
import Testing

/// Tries the parts of a project in git that the tutorial does not show, on a real sshd.
@Suite(.enabled(if: getenv("SELFHEAL_INTEGRATION") != nil, "scripts/test runs it"))
struct TeamProjectTests {
    private static let head = "targets: { web: { role: web } }\nreport_to: [oncall]\n"

    private static func withHost(
        _ files: [String: String],
        _ configuration: String = "",
        _ body: (ServiceHost) async throws -> Void
    ) async throws {
        let host = try await ServiceHost()
        defer { host.stop() }
        try await host.add("web1", role: "web", port: 1, command: ["true"])
        try host.configure(configuration)
        for (name, text) in files {
            _ = try Selfheal.write(text.replacing("HERE", with: host.directory) + "\n", name, in: host.directory)
        }
        try await body(host)
    }

    @Test(arguments: ["../outside.sh", "/etc/passwd", "link.sh", "missing.sh", "large.sh"])
    func `a script must be a small file inside the project`(path: String) async throws {
        let project = try Project([
            "job.yaml":
                "runbook: job\n\(Self.head)steps: [{ run: { targets: web, script_file: \(path), effect: reads } }]",
            "large.sh": String(repeating: "#", count: 1 << 20),
        ])
        try FileManager.default.createSymbolicLink(
            atPath: "\(project.directory)/link.sh",
            withDestinationPath: "/etc/passwd"
        )
        let check = try await project.run("check", "job.yaml")
        #expect(check.status == 1 && "\(check)".contains("RB0280") && !"\(check)".contains("root:"), "\(check)")
    }

    @Test func `the plan covers a script's name, arguments and neighbours`() async throws {
        let project = try Project(["a.sh": "true", "b.sh": "true"])
        var digests: Set<String> = []
        for (script, argument, data) in [("a", 1, "x"), ("b", 1, "x"), ("a", 2, "x"), ("a", 1, "y"), ("a", 1, "x")] {
            let step = "local: true, script_file: \(script).sh, args: [\(argument)], files: [data], effect: reads"
            let files = [
                "job.yaml": "runbook: job\nsteps: [{ run: { \(step) } }]", "data": data, "selfheal.yaml": "cluster: {}",
            ]
            for (name, text) in files {
                _ = try Selfheal.write(text, name, in: project.directory)
            }
            let plan = try await project.run("plan", "job.yaml")
            #expect(plan.output.contains("\(script).sh \(argument)"), "\(plan)")
            digests.insert(String(try #require(plan.output.firstMatch(of: /sha256:\w+/)).0))
        }
        #expect(digests.count == 4)
    }

    @Test(arguments: [
        ("file: { targets: web, path: /a, content_file: ./.env }", true),
        ("run: { targets: web, script_file: a.sh, files: [.env], effect: reads }", true),
        ("file: { targets: web, path: /a, content_file: app.env }", false),
    ])
    func `check refuses to send the project's own environment`(step: String, isOwn: Bool) async throws {
        let job = "runbook: job\n\(Self.head)steps: [{ \(step) }]"
        let project = try Project(["job.yaml": job, "a.sh": "true", ".env": "A=1", "app.env": "A=1"])
        let check = try await project.run("check", "job.yaml")
        #expect((check.status != 0) == isOwn && "\(check)".contains("RB0477") == isOwn, "\(check)")
    }

    @Test func `a script that was saved on Windows runs`() async throws {
        let job = "runbook: job\n\(Self.head)steps: [{ run: { targets: web, script_file: job.sh, effect: changes } }]"
        try await Self.withHost(["job.yaml": job, "job.sh": "\u{FEFF}#!/bin/sh\r\nset -eu\r\necho ran >>HERE/ledger\r"])
        { host in
            let run = try await host.project.run("run", "job.yaml")
            #expect(host.ledger == ["ran"], "\(run)")
        }
    }

    @Test func `a file is replaced only by a candidate that is valid`() async throws {
        let job = """
            runbook: job
            \(Self.head)steps:
              - file: { targets: web, path: HERE/app.conf, content_file: new.conf, validate: 'grep -q workers "$CANDIDATE"' }
            """
        try await Self.withHost(["job.yaml": job, "app.conf": "old", "new.conf": "typo"]) { host in
            let refused = try await host.project.run("run", "job.yaml")
            #expect(refused.status == 1 && host.text(of: "app.conf") == "old\n", "\(refused)")
            _ = try Selfheal.write("workers = 4\n", "new.conf", in: host.directory)
            let accepted = try await host.project.run("run", "job.yaml")
            #expect(accepted.status == 0 && host.text(of: "app.conf") == "workers = 4\n", "\(accepted)")
        }
    }

    @Test func `a value must match its pattern as a whole`() async throws {
        let job = """
            runbook: job
            parameters: { version: { type: string, pattern: '[0-9]+' } }
            \(Self.head)steps: [{ run: { targets: web, command: [touch, "HERE/v${{ parameters.version }}"], effect: changes } }]
            """
        try await Self.withHost(["job.yaml": job]) { host in
            #expect(try await host.project.run("run", "job.yaml", "--param", "version=1x").status == 2)
            let caller = "runbook: caller\nsteps: [{ call: { runbook: job.yaml, with: { version: \"'2x'\" } } }]"
            _ = try Selfheal.write(caller, "caller.yaml", in: host.directory)
            #expect(try await host.project.run("run", "caller.yaml").status == 1)
            #expect(try await host.project.run("run", "job.yaml", "--param", "version=12").status == 0)
            let names = try FileManager.default.contentsOfDirectory(atPath: host.directory).filter { $0.hasPrefix("v") }
            #expect(names == ["v12"])
        }
    }

    @Test func `hooks run before the stop, while the node is stopped, and afterwards`() async throws {
        let hook = { (name: String) in
            """
            runbook: \(name)
            parameters: { node: { type: node } }
            report_to: [oncall]
            steps: [{ run: { targets: parameters.node, script: echo \(name) >>HERE/ledger, effect: changes } }]
            """
        }
        let roll = """
            runbook: roll
            \(Self.head)steps:
              - { id: before, call: { hook: before_stop, with: { node: "web[0]" } } }
              - { id: restart, run: { targets: "web[0]", service: web, do: restart, hook: while_stopped } }
              - { id: after, call: { hook: after_recovery, with: { node: "web[0]" } } }
            """
        let site = """
            runbook: site
            report_to: [oncall]
            steps: [{ call: { runbook: roll.yaml, hooks: { before_stop: a.yaml, while_stopped: b.yaml, after_recovery: c.yaml } } }]
            """
        let files = [
            "roll.yaml": roll, "site.yaml": site, "a.yaml": hook("a"), "b.yaml": hook("b"), "c.yaml": hook("c"),
        ]
        try await Self.withHost(files) { host in
            let plain = try await host.project.run("run", "roll.yaml")
            #expect(host.ledger == ["restart web1"], "\(plain)")
            let hooked = try await host.project.run("run", "site.yaml")
            #expect(host.ledger.dropFirst() == ["a", "stop web1", "b", "start web1", "c"], "\(hooked)")
        }
    }

    @Test(arguments: [
        ("when: 'web[0].serving',", "web[0]", "used together with 'hook'"),
        ("if_failed: continue,", "web[0]", "used together with 'hook'"),
        ("", "web.filter(n, n.serving)[0]", "chosen by its health"),
    ])
    func `a hook cannot part a stop from its start`(keys: String, node: String, error: String) async throws {
        let restart = "{ \(keys) run: { targets: '\(node)', service: web, do: restart, hook: while_stopped } }"
        let files = [
            "roll.yaml": "runbook: roll\n\(Self.head)steps: [\(restart)]",
            "hook.yaml": "runbook: hook\nparameters: { node: { type: node } }\nsteps: [{ pause: 1ms }]",
            "site.yaml":
                "runbook: site\nsteps: [{ call: { runbook: roll.yaml, hooks: { while_stopped: hook.yaml } } }]",
        ]
        try await Self.withHost(files) { host in
            let run = try await host.project.run("run", "site.yaml")
            #expect(run.complaint.contains(error) && host.ledger.isEmpty, "\(run)")
        }
    }

    @Test func `a run records that the files differ from the commit`() async throws {
        let job = { (word: String) in
            "runbook: job\n\(Self.head)steps: [{ run: { targets: web, script: echo \(word) >>HERE/ledger, effect: changes } }]"
        }
        try await Self.withHost(["job.yaml": job("old")], "watch: { manual: [job.yaml], channels: [oncall] }") {
            host in
            let git =
                "cd \(host.directory) && git init -q && git add job.yaml selfheal.yaml && git -c user.name=a -c user.email=a@b commit -qm a"
            try #require(try await Running(["-c", git], program: "/bin/sh").end().status == 0)
            let daemon = try Running(host.project.arguments(["serve"]))
            try await waitUntil("the daemon") { try await host.project.run("why").status == 0 }
            _ = try Selfheal.write(
                job("new").replacing("HERE", with: host.directory),
                "job.yaml",
                in: host.directory
            )
            try await daemon.writes("reloaded")
            #expect(try await host.project.run("run", "job").status == 0 && host.ledger == ["new"])
            let shown = try await host.project.run("show", "--format", "json")
            #expect(shown.output.contains("\"files_differ\": true"), "\(shown)")
            daemon.signal(SIGTERM)
            _ = try await daemon.end()
        }
    }

    @Test func `a runbook of staging runs in production only by force`() async throws {
        let job =
            "runbook: job\n\(Self.head)steps: [{ run: { local: true, script: echo ran >>HERE, effect: changes } }]"
        let project = try Project([
            "selfheal.yaml": """
            clusters:
              production: { nodes: [{ name: p1, host: 127.0.0.1, roles: [web] }] }
              staging: { nodes: [{ name: s1, host: 127.0.0.1, roles: [web] }], watch: { manual: [job.yaml] } }
            notifications: { channels: { oncall: { kind: file, path: notices } } }
            """
        ])
        let ledger = "\(project.directory)/ledger"
        _ = try Selfheal.write(job.replacing("HERE", with: ledger), "job.yaml", in: project.directory)
        let daemon = try Running(project.arguments(["serve"]))
        defer { daemon.signal(SIGKILL) }
        try await waitUntil("the daemon") { try await project.run("why").status == 0 }
        let refused = try await project.run("run", "job.yaml", "--cluster", "production")
        #expect(refused.complaint.contains("only for staging") && access(ledger, F_OK) != 0, "\(refused)")
        let forced = try await project.run("run", "job.yaml", "--cluster", "production", "--force")
        #expect(try String(contentsOfFile: ledger, encoding: .utf8) == "ran\n", "\(forced)")
    }

    @Test func `ShellCheck's findings are shown at the runbook's lines`() async throws {
        let job = """
            runbook: job
            steps:
              - run:
                  local: true
                  effect: reads
                  script: |
                    set -eu
                    ls $HOME
            """
        let project = try Project(["job.yaml": job])
        let check = try await project.run("check", "job.yaml", "--shellcheck")
        #expect("\(check)".contains("job.yaml:8:") && "\(check)".contains("SC2086"), "\(check)")
    }
}
