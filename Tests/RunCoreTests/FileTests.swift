// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import RunActions
import RunCore
import RunPlan
import RunVocabulary
import RunbookCompiler
import RunbookSource
import TestSupport
import Testing

@Suite struct FileTests {
    private static func run(_ file: String, head: String = "on_failure: undo") throws -> Transcript {
        let steps = """
              - { id: config, file: { \(file) } }
              - id: stop
                run: { targets: "steps.config.results.filter(r, r.outputs.changed).map(r, r.target)", service: kafka, do: stop }
            """
        var run = try Transcript(runbook(steps, head: head))
        try run.start()
        return run
    }

    private static let file = #"targets: brokers, path: "/etc/${{ target.name }}.conf", content: "é", mode: 640"#
    private static let printed = [
        "write /etc/b1.conf on b1": "changed=false\ncopy=one\n", "write /etc/b2.conf on b2": "changed=true\ncopy=two\n",
    ]

    private static func variable(_ name: String, of act: Action) -> String? {
        act.fileVariables.first { $0.name == name }?.value
    }

    @Test func `only changed targets are stopped, and a failure restores each file from its own copy`() throws {
        var run = try Self.run(Self.file)
        #expect(
            try run.drain(failing: "stop kafka on b2", printing: Self.printed) == [
                "write /etc/b1.conf on b1", "write /etc/b2.conf on b2", "stop kafka on b2",
                "restore /etc/b2.conf on b2", "restore /etc/b1.conf on b1",
            ]
        )
        let copies = run.acts.compactMap { Self.variable("FILE_COPY", of: $0) }
        #expect(copies == copies.reversed() && Set(copies).count == 2)
        #expect(Self.variable("FILE_SIZE", of: run.acts[0]) == "2" && run.acts[0].setting.file?.mode == "0640")
    }

    @Test(arguments: [true, false])
    func `the step has changed something if any target has`(isChanged: Bool) throws {
        let steps = """
              - { id: config, file: { \(Self.file) } }
              - { when: steps.config.outputs.changed, run: { local: true, command: [reload], effect: changes } }
            """
        var run = try Transcript(runbook(steps))
        try run.start()
        let sent = try run.drain(printing: Self.printed.mapValues { isChanged ? $0 : "changed=false\ncopy=one\n" })
        #expect(sent.count == (isChanged ? 3 : 2) && run.finish?.outcome == .succeeded)
    }

    @Test func `a retry skips the writes, and undoes them with the copies of the earlier run`() throws {
        var run = try Self.run(Self.file, head: "")
        try run.drain(failing: "stop kafka on b2", printing: Self.printed)
        var retry = try run.retry()
        #expect(retry.acts.map(\.line) == ["stop kafka on b2"], "\(retry.notes)")
        try retry.send(.undoRequested(by: PersonName("ada"), because: "", at: retry.now))
        try retry.drain()
        #expect(retry.acts.compactMap { Self.variable("FILE_COPY", of: $0) } == ["two", "one"])
    }

    @Test func `a computed path that leaves its directory is refused`() throws {
        let run = try Self.run(#"targets: brokers, path: "/etc/${{ '..' }}/x", content: a"#)
        #expect(run.acts.isEmpty && run.finish?.reason.contains("the path '/etc/../x' contains '..'") == true)
    }

    @Test(arguments: [
        ("file: { local: true, path: x.conf, content: a }", "is not absolute"),
        ("file: { local: true, path: /etc/, content: a }", "does not end with the name of a file"),
        ("file: { local: true, path: /x, content: a, mode: u+rw }", "'mode' cannot be 'u+rw'"),
        ("file: { local: true, path: /x, content: a, mode: 0648 }", "'mode' cannot be '0648'"),
        ("file: { local: true, path: /x }", "'content'"), ("file: { path: /x, content: a }", "targets"),
        ("file: { local: true, path: \"/${{ parameters.token }}\", content: a }", "the secret 'token'"),
        ("file: { local: true, path: /x, content: a }, outputs: { n: { type: int } }", "'outputs'"),
    ])
    func `a mistake gives one error`(step: String, message: String) {
        let text = runbook("  - { \(step) }", head: "parameters: { token: { type: secret } }")
        let errors = CheckedRunbook(SourceFile(path: "a.yaml", text: text)).diagnostics.filter { $0.severity == .error }
        #expect(errors.count == 1 && errors.first?.message.contains(message) == true, "\(errors.map(\.message))")
    }

    // MARK: The scripts

    /// A directory with the file `x`, and the commands that write and restore it.
    private final class Host {
        let directory = "/tmp/selfheal-file-\(UUID().uuidString.prefix(8))"
        let acts: [Action]

        init() throws {
            try FileManager.default.createDirectory(atPath: self.directory, withIntermediateDirectories: true)
            try "old".write(toFile: "\(self.directory)/x", atomically: false, encoding: .utf8)
            var run = try FileTests.run("targets: 'brokers[0]', path: \(self.directory)/x, content: whole")
            try run.drain()
            self.acts = run.acts
        }

        deinit {
            try? FileManager.default.removeItem(atPath: self.directory)
        }

        var content: String? {
            try? String(contentsOfFile: "\(self.directory)/x", encoding: .utf8)
        }

        /// Runs a shell command in which `$SCRIPT` is the script of an action, and returns all that it prints.
        func output(of command: String, for index: Int = 0) async throws -> String {
            guard case .script(let script, let own) = self.acts[index].command else {
                return "no script"
            }
            let variables = (own + self.acts[index].fileVariables).map { ($0.name, $0.value) }
            let environment = Dictionary(
                uniqueKeysWithValues: variables + [
                    ("SCRIPT", script), ("HOME", self.directory), ("PATH", "/usr/bin:/bin"),
                ]
            )
            let words = ["-c", "cd && " + command]
            return try await TestProcess("/bin/sh", words, environment: environment, output: .merged).end().output
        }
    }

    @Test func `the scripts pass ShellCheck`() async throws {
        let host = try Host()
        for index in 0...1 {
            #expect(
                try await host.output(of: #"printf %s "$SCRIPT" | shellcheck -s sh - && echo ok"#, for: index) == "ok\n"
            )
        }
    }

    @Test(arguments: ["dash", "bash", "busybox sh"])
    func `a cut input changes nothing, and a second attempt keeps the first copy`(shell: String) async throws {
        let host = try Host()
        let cut = try await host.output(of: #"printf who | \#(shell) -c "$SCRIPT"; ls -A"#)
        #expect(cut == "received 3 of 5 bytes, so \(host.directory)/x was not written\nx\n" && host.content == "old")
        for _ in 1...2 {
            #expect(try await host.output(of: #"printf whole | \#(shell) -c "$SCRIPT""#).hasPrefix("changed=true\n"))
            #expect(host.content == "whole")
        }
        for changed in [true, false] {
            #expect(try await host.output(of: #"\#(shell) -c "$SCRIPT""#, for: 1) == "changed=\(changed)\n")
            #expect(host.content == "old")
        }
    }

    @Test func `a write removes the copies that are older than seven days`() async throws {
        let command = """
            mkdir -p .selfheal/files/a .selfheal/files/b && touch -d '169 hours ago' .selfheal/files/a &&
            touch -d '167 hours ago' .selfheal/files/b && printf whole | sh -c "$SCRIPT" >/dev/null && ls -d .selfheal/files/?
            """
        #expect(try await Host().output(of: command) == ".selfheal/files/b\n")
    }
}
