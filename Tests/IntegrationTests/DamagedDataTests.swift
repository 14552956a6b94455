// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import ServerFixtures
import TestSupport
import Testing

/// Tests long output, failed cleanup and paths by what real hosts and servers receive.
@Suite struct DamagedDataTests {
    private let project: Project
    private let ssh: TestServer
    private let web: ScriptedServer
    private let list = (1...12_000).map { "/srv/data/segment-\($0).log\n" }.joined()

    init() async throws {
        self.project = try Project([:])
        try FileManager.default.createDirectory(atPath: self.project.directory, withIntermediateDirectories: true)
        self.ssh = try await TestServer(home: self.project.directory)
        self.web = try ScriptedServer { [list = self.list] connection, _ in
            guard connection.request() != nil else { return }
            connection.answer("200 OK", headers: ["Connection: close"], body: list)
        }
        let key = try String(contentsOf: self.ssh.file("host_ed25519.pub"), encoding: .utf8)
        let configuration = """
            cluster:
              nodes:
                - name: alpha
                  host: 127.0.0.1
                  roles: [web]
                  ssh: { port: \(self.ssh.port), host_key: "\(key.trimmingCharacters(in: .newlines))" }
            ssh: { user: \(NSUserName()), identity_file: \(self.ssh.file("user").path) }
            notifications: { channels: { oncall: { kind: file, path: notices } } }
            watch: { channels: [oncall] }
            """
        _ = try Selfheal.write(configuration, "selfheal.yaml", in: self.project.directory)
        _ = try Selfheal.write(self.list, "list", in: self.project.directory)
    }

    private func read(_ name: String) -> String? {
        try? String(contentsOfFile: "\(self.project.directory)/\(name)", encoding: .utf8)
    }

    private func run(_ steps: String, _ options: [String] = []) async throws -> Selfheal.Outcome {
        let text = "runbook: a\ntargets: { web: { role: web } }\n\(steps)\n".replacing(
            "DIR",
            with: self.project.directory
        )
        .replacing("URL", with: "http://127.0.0.1:\(self.web.port)/")
        _ = try Selfheal.write(text, "a.yaml", in: self.project.directory)
        return try await Selfheal.run(self.project.arguments(["run", "a.yaml"] + options))
    }

    private static func handOver(_ text: String, from source: String, keys: String = "") -> String {
        """
        steps:
          - { id: read, \(source)\(keys) }
          - { id: show, notify: { channels: [oncall], message: "${{ \(text).endsWith('never') }}" } }
          - { id: use, run: { targets: web, script: "cat >DIR/received", stdin: "${{ \(text) }}", effect: changes } }
        """
    }

    @Test(arguments: [
        ("run: { targets: web, command: [cat, DIR/list], effect: reads }", "results[0].stdout"),
        ("run: { targets: web, command: [cat, DIR/list], effect: reads, repeat: never }", "results[0].stdout"),
        ("run: { local: true, script: 'cat DIR/list >&2', effect: reads }", "results[0].stderr"),
        ("probe: { targets: web, ssh: { command: [cat, DIR/list] } }", "results[0].stdout"),
        ("probe: { http: { url: 'URL' } }", "results[0].body"),
        ("request: { url: 'URL' }", "result.body"),
    ])
    func `a cut text reaches no command, and max_output keeps it whole`(source: String, field: String) async throws {
        defer { self.web.stop() }
        let refused = try await self.run(Self.handOver("steps.read.\(field)", from: source))
        #expect(refused.status == 1 && refused.complaint.contains("'max_output', up to 16MiB"), "\(refused)")
        #expect(self.read("received") == nil)
        #expect(self.read("notices")?.contains("false (incomplete output)") == true)
        let whole = try await self.run(Self.handOver("steps.read.\(field)", from: source, keys: ", max_output: 1MiB"))
        #expect(whole.complaint.ranges(of: "/srv/data/").count < 12_000)
        #expect(whole.status == 0 && self.read("received") == self.list, "\(whole.complaint.suffix(2_000))")
    }

    @Test(arguments: ["17MiB", "4MB", "0"]) func `an invalid max_output is refused with the range`(
        size: String
    ) async throws {
        defer { self.web.stop() }
        let outcome = try await self.run("steps: [{ id: a, request: { url: 'URL' }, max_output: \(size) }]")
        #expect(
            outcome.complaint.contains("cannot be '\(size)'") && outcome.complaint.contains("1KiB to 16MiB"),
            "\(outcome)"
        )
    }

    @Test func `a whole stream is known although the other one was cut`() async throws {
        defer { self.web.stop() }
        let source = "run: { targets: web, script: 'echo fine; cat DIR/list >&2', effect: reads }"
        #expect(try await self.run(Self.handOver("steps.read.results[0].stdout", from: source)).status == 0)
        #expect(self.read("received") == "fine\n")
    }

    @Test(arguments: ["sleep 60", "kill -9 $$"])
    func `the output of a command that did not finish reaches no command`(end: String) async throws {
        let text = "steps.read.results[0].stdout"
        defer { self.web.stop() }
        let source = "run: { targets: web, script: 'printf /srv; \(end)', effect: reads }"
        let outcome = try await self.run(Self.handOver(text, from: source, keys: ", timeout: 1s, if_failed: show"))
        #expect(outcome.complaint.contains("is incomplete") && self.read("received") == nil, "\(outcome)")
    }

    @Test func `a text in which a secret was masked reaches no command`() async throws {
        defer { self.web.stop() }
        let file = try Selfheal.write("tulip-harbor-91", "password", in: self.project.directory)
        let source = "run: { targets: web, script: 'printf password=; cat DIR/password', effect: reads }"
        for suffix in ["", ".replace('<secret>', 'hidden')"] {
            let steps = Self.handOver("steps.read.results[0].stdout\(suffix)", from: source)
            let outcome = try await self.run(
                "parameters: { key: { type: secret } }\n\(steps)",
                ["--param", "key=${file:\(file)}"]
            )
            #expect(self.read("received") == nil, "\(outcome)")
            #expect(outcome.complaint.contains("had a secret, which was masked"), "\(outcome)")
        }
    }

    @Test func `a list with a cut text reaches no command`() async throws {
        defer { self.web.stop() }
        let outcome = try await self.run(
            """
            steps:
              - { id: read, run: { targets: web, command: [cat, DIR/list], effect: reads } }
              - id: use
                # selfheal: allow RB0480 because the text of a list is tested
                run: { local: true, script: "cat >DIR/received", stdin: "${{ steps.read.results.map(r, r.stdout) }}", effect: changes }
            """
        )
        #expect(outcome.status == 1 && self.read("received") == nil)
    }

    @Test func `a failed cleanup escalates and notifies once`() async throws {
        defer { self.web.stop() }
        let outcome = try await self.run(
            """
            steps:
              - { id: work, run: { targets: web, command: ["true"], effect: changes } }
            finally:
              - { id: start_again, run: { targets: web, command: ["false"], effect: changes } }
              - { id: unmute, run: { targets: web, command: [touch, DIR/unmuted], effect: changes } }
            """
        )
        #expect(
            outcome.status != 0 && outcome.complaint.contains("escalated") && self.read("unmuted") == nil,
            "\(outcome)"
        )
        #expect(self.read("notices")?.ranges(of: "skipped cleanup: unmute").count == 1)
    }

    @Test(arguments: [
        "../selfheal.yaml", "./..//selfheal.yaml", "../sub/../selfheal.yaml", "link/../selfheal.yaml",
        "~/selfheal.yaml",
    ])
    func `every spelling of the configuration's path finds the same store`(path: String) async throws {
        defer { self.web.stop() }
        let directory = self.project.directory
        let runbook =
            "runbook: a\nsteps:\n  - { id: a, run: { local: true, command: [touch, \(directory)/done], effect: changes } }\n"
        _ = try Selfheal.write(runbook, "a.yaml", in: "\(directory)/sub")
        try FileManager.default.createSymbolicLink(
            atPath: "\(directory)/sub/link",
            withDestinationPath: "\(directory)/sub"
        )
        let words = [
            "--chdir", "\(directory)/sub", "HOME=\(directory)", Selfheal.path, "run", "a.yaml", "--config", path,
        ]
        let outcome = try await Running(words, program: "/usr/bin/env").end()
        #expect(outcome.status == 0 && self.read("done") == "", "\(outcome)")
        #expect(try await self.project.run("runs").output.contains("succeeded"))
    }
}
