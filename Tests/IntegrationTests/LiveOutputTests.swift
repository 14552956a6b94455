// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import Glibc
import ServerFixtures
import TestSupport
import Testing

/// Tests what `run`, `resume` and `show` print of a command on a real sshd.
@Suite struct LiveOutputTests {
    /// A shell loop that waits until the test calls ``release()``.
    private static let hold = #"until [ -e "$HOME/go" ] || [ ! -d "$HOME" ]; do sleep 0.1; done"#

    private let project: Project
    private let home: String
    private let server: TestServer

    init() async throws {
        self.project = try Project([:])
        self.home = "\(self.project.directory)/home"
        try FileManager.default.createDirectory(atPath: self.home, withIntermediateDirectories: true)
        self.server = try await TestServer(home: self.home)
        let key = try String(contentsOf: self.server.file("host_ed25519.pub"), encoding: .utf8)
        let configuration = """
            cluster:
              nodes:
                - name: alpha
                  host: 127.0.0.1
                  roles: [web]
                  ssh: { port: \(self.server.port), host_key: "\(key.trimmingCharacters(in: .newlines))" }
            ssh: { user: \(NSUserName()), identity_file: \(self.server.file("user").path) }
            """
        _ = try Selfheal.write(configuration, "selfheal.yaml", in: self.project.directory)
    }

    /// Starts a runbook with one command, whose keys are `keys`.
    ///
    /// The default timeout is long because other suites can delay a test's ``release()`` by more than a minute.
    private func start(
        _ keys: [String],
        on place: String = "targets: web",
        usesSecret: Bool = false,
        timeout: String = "10m"
    ) throws -> Running {
        let runbook = """
            runbook: say
            targets: { web: { role: web } }
            \(usesSecret ? "parameters: { token: { type: secret } }" : "")
            steps:
              - id: say
                timeout: \(timeout)
                run:
                  \(([place, "effect: changes"] + keys).joined(separator: "\n      "))
            """
        _ = try Selfheal.write(runbook, "say.yaml", in: self.project.directory)
        let words = ["run", "say.yaml"] + (usesSecret ? ["--param", "token=${TOKEN}"] : [])
        return try Running(self.project.arguments(words), environment: ["TOKEN": "s3cr3t-value"])
    }

    private func release() throws {
        _ = try Selfheal.write("", "go", in: self.home)
    }

    private func show() async throws -> String {
        let listed = try await self.project.run("runs", "--format", "json").output
        let run = try #require(listed.firstMatch(of: /\d{8}-\d{6}-\w+/)?.output, "\(listed)")
        return try await self.project.run("show", String(run)).output
    }

    @Test(arguments: ["guarded", "never"])
    func `arguments are quoted, and a last line without a newline is shown once`(repeats: String) async throws {
        let end = try await self.start([#"command: [printf, "%s", "two words"]"#, "repeat: \(repeats)"]).end()
        #expect(end.status == 0, "\(end)")
        for text in [end.complaint, try await self.show()] {
            #expect(text.contains("printf '%s' 'two words' on alpha: done"), "\(text)")
            #expect(text.ranges(of: "│ two words\n").count == 1, "\(text)")
        }
    }

    @Test func `a resumed run shows the output of the command that it waited for`() async throws {
        let engine = try self.start(["script: 'echo before; \(Self.hold); echo after'"])
        try await engine.says("│ before")
        engine.signal(SIGKILL)
        _ = try await engine.end()
        let next = try Running(self.project.arguments(["resume"]))
        try await next.says("checking its result")
        try self.release()
        let end = try await next.end()
        #expect(end.status == 0 && end.complaint.contains("│ after"), "\(end)")
    }

    @Test func `a lost connection is reported, and a secret that it splits stays hidden`() async throws {
        let script = #"printf "before\n%.6s" "$TOKEN"; \#(Self.hold); echo "${TOKEN#??????}"; echo after"#
        let engine = try self.start(
            ["script: '\(script)'", #"env: { TOKEN: "${{ parameters.token }}" }"#],
            usesSecret: true
        )
        try await engine.says("│ before")
        self.server.killConnections()
        try await engine.says("live output was interrupted")
        try self.release()
        let end = try await engine.end()
        #expect(end.status == 0 && !end.complaint.contains("s3cr3t") && !end.complaint.contains("-value"), "\(end)")
        #expect(["│ before\n", "│ after\n"].allSatisfy { end.complaint.ranges(of: $0).count == 1 }, "\(end)")
        let shown = try await self.show()
        #expect(shown.contains("│ <secret>") && shown.contains("│ after"), "\(shown)")
    }

    @Test func `without a receipt, a secret that the command's timeout splits stays hidden`() async throws {
        let script = #"printf "before\n%.6s" "$TOKEN"; \#(Self.hold)"#
        let keys = ["script: '\(script)'", #"env: { TOKEN: "${{ parameters.token }}" }"#, "repeat: never"]
        let end = try await self.start(keys, usesSecret: true, timeout: "3s").end()
        for text in [end.complaint, try await self.show()] {
            #expect(text.contains("│ before") && text.contains("│ <secret>") && !text.contains("s3cr3t"), "\(text)")
        }
    }

    @Test func `without a receipt, secrets stay hidden where long output is truncated`() async throws {
        // Each shift moves the truncation to another place in the secret.
        for shift in ["", "xxxx", "xxxxxxxx"] {
            let script = #"echo \#(shift); yes "$TOKEN" | head -n 20000; echo \#(shift)"#
            let keys = ["script: '\(script)'", #"env: { TOKEN: "${{ parameters.token }}" }"#, "repeat: never"]
            let text = try await self.start(keys, usesSecret: true).end().complaint
            #expect(text.contains("[…]") && !text.contains("s3cr3t") && !text.contains("-value"))
        }
    }

    @Test func `a command that runs although its receipt cannot be written shows its output`() async throws {
        _ = try Selfheal.write("", ".selfheal", in: self.home)
        let end = try await self.start(["script: 'echo freed; echo skipped >&2'", "repeat: safe"]).end()
        #expect(end.status == 0 && end.complaint.contains("running without a receipt"), "\(end)")
        #expect(["│ freed\n", "│ skipped\n"].allSatisfy { end.complaint.ranges(of: $0).count == 1 }, "\(end)")
    }

    @Test func `a receipt error names the host once`() async throws {
        _ = try Selfheal.write("", ".selfheal", in: self.home)
        let end = try await self.start([#"command: ["true"]"#]).end()
        #expect(end.status == 1, "\(end)")
        #expect(end.complaint.contains("true on alpha: not sent: the receipt could not be written"), "\(end)")
    }

    @Test func `messages and show have plain output, with its columns`() async throws {
        let project = try Project([
            "it.yaml": #"""
            runbook: it
            report_to: [chat]
            parameters: { lead: { type: string, default: "Result: " } }
            steps:
              - { id: say, run: { local: true, command: [printf, '\033[32mok\033[0m\n10%%\r100%%\na   b\n'], effect: reads } }
              - finish: { outcome: succeeded, message: "${{ parameters.lead + steps.say.results[0].stdout }}" }
            """#,
            "selfheal.yaml": "cluster: {}\nnotifications: { channels: { chat: { kind: file, path: chat.jsonl } } }\n",
        ])
        #expect(try await project.run("run", "it.yaml").status == 0)
        let shown = try await project.run("show").output
        #expect(shown.contains("│ a   b\n") && shown.contains("Result: ok\n100%\na   b"), "\(shown)")
    }

    @Test func `show says that long output was cut`() async throws {
        let project = try Project([
            "it.yaml": "runbook: it\nsteps: [{ run: { local: true, command: [seq, '20000'], effect: reads } }]\n",
            "selfheal.yaml": "cluster: { nodes: [{ name: one, host: 127.0.0.1 }] }\n",
        ])
        #expect(try await project.run("run", "it.yaml").status == 0)
        let shown = try await project.run("show")
        #expect(shown.output.contains("the output was cut") && !shown.output.contains("lines omitted"), "\(shown)")
    }

    @Test(arguments: ["repeat: guarded", "repeat: never"], [true, false])
    func `output stays live beyond the limit, and the omitted amount is known`(key: String, isRemote: Bool) async throws
    {
        // The host truncates this much output, which it does from the second second on.
        let hold = Self.hold.replacing("$HOME", with: self.home)
        let script = "seq 150000; \(hold); seq 150001 150003"
        let engine = try self.start(["script: '\(script)'", key], on: isRemote ? "targets: web" : "local: true")
        try await engine.says("│ 149999")
        try self.release()
        let end = try await engine.end()
        #expect(["1", "149999", "150003"].allSatisfy { end.complaint.ranges(of: "│ \($0)\n").count == 1 })
        let shown = try await self.project.run("show", "--step", "say").output
        #expect(shown.contains(": done\n1\n2\n") && shown.contains("\n150003\n"), "\(shown.prefix(100))")
        #expect(shown.contains("63 KiB was kept, and about 852 KiB was omitted"), "\(shown.suffix(200))")
        #expect(shown.contains("'max_output'"))
    }

    @Test(arguments: [true, false])
    func `a line is live after the host has truncated the output`(isRemote: Bool) async throws {
        let hold = Self.hold.replacing("$HOME", with: self.home)
        let truncated = #"until [ "$(wc -c </proc/$$/fd/1)" = 0 ]; do sleep 0.1; done"#
        let script = "seq 150000; \(truncated); echo later; \(hold)"
        let engine = try self.start(["script: '\(script)'"], on: isRemote ? "targets: web" : "local: true")
        try await engine.says("│ later")
        try self.release()
        #expect(try await engine.end().complaint.ranges(of: "│ later\n").count == 1)
        #expect(try await self.project.run("show", "--step", "say").output.contains("about 852 KiB was omitted"))
    }

    @Test func `a step's output has the last reading of its check`() async throws {
        let runbook = """
            runbook: say
            targets: { web: { role: web } }
            steps:
              - id: say
                run: { targets: web, command: [echo, sent], effect: changes }
                verify: { ssh: { command: [sh, -c, 'cd; echo >>n; wc -l <n; exit 4'] }, expect: "result.stdout.startsWith('2')", every: 1s }
            """
        _ = try Selfheal.write(runbook, "say.yaml", in: self.project.directory)
        #expect(try await self.project.run("run", "say.yaml").status == 0)
        #expect(
            try await self.project.run("show", "--step", "say").output
                == "==> say on alpha: done\nsent\n\n==> say on alpha, last check: exit status 4\n2\n"
        )
    }

    @Test func `a character that two chunks share is shown whole`() async throws {
        let engine = try self.start([#"script: 'printf "ready\ncaf\303"; \#(Self.hold); printf "\251\n"'"#])
        try await engine.says("│ ready")
        try self.release()
        #expect(try await engine.end().complaint.contains("│ café\n"))
    }

    @Test func `show names the command that prints a step's output, which has no colours`() async throws {
        let script =
            #"printf "a\t b\n"; for n in 1 2 3 4 5 6; do printf "\033[31mline $n\033[0m\r\n" >&2; done; exit 3"#
        let end = try await self.start(["script: '\(script)'"]).end()
        let timeline = try await self.show()
        for text in [end.complaint, timeline] {
            #expect(text.contains("exit status 3: line 6") && !text.contains("[31m"), "\(text)")
        }
        let words = try #require(
            timeline.firstMatch(of: /1 earlier line omitted; see 'selfheal show (\S+) --step say'/)
        )
        let lines = (1...6).map { "line \($0)\n" }.joined()
        #expect(
            try await self.project.run("show", String(words.1), "--step", "say").output
                == "==> say on alpha: exit status 3\na\t b\n--> standard error\n\(lines)"
        )
        let unknown = try await self.project.run("show", "--step", "sya")
        #expect(unknown.status != 0 && unknown.complaint.contains("these have: say"), "\(unknown)")
    }
}
