// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CommandReceipts
import Foundation
import Testing

/// Tests commands without a receipt, and scripts with a `#!` line, in every shell.
@Suite struct PlainProgramTests {
    private static let nonce = "n0ncen0ncen0ncen0nce"

    private func run(_ program: PlainProgram, on host: TargetHost) async throws -> PlainAnswerParser {
        var script = try program.script(nonce: Self.nonce)
        script.commandLine = "exec 2>\"$HOME/errors\"; printf noise; printf noise >&2; " + script.commandLine
        var parser = PlainAnswerParser(nonce: Self.nonce, outputLimit: 1_000)
        // Feed one byte at a time, so that every marker is split at every position.
        for byte in try await host.spawn(script).raw().bytes {
            parser.consume([byte], from: .standardOutput)
        }
        parser.consume(Array(host.read("errors").utf8), from: .standardError)
        parser.finish()
        return parser
    }

    private func program(_ script: String, timeout: Duration = .seconds(600)) -> PlainProgram {
        PlainProgram(ReceiptCommand.script(script, arguments: ["first"]), timeout: timeout)
    }

    private func text(_ output: ReceiptOutput) -> String {
        String(decoding: output.head, as: UTF8.self)
    }

    @Test(arguments: HostShell.installed)
    func `the output and status are the command's, without login noise`(shell: HostShell) async throws {
        let result = try await self.run(self.program("echo out; printf err >&2; exit 3"), on: TargetHost(shell))
        #expect(result.answer == .exited(status: 3))
        #expect(self.text(result.standardOutput) == "out\n")
        #expect(self.text(result.standardError) == "err")
        #expect(result.loginOutput == Array("noise".utf8))
    }

    @Test func `what a login prints after a receipt's answer is not output`() {
        var parser = ReceiptAnswerParser(nonce: Self.nonce)
        let marks = ["hello 1\n", "out\nmine", "answer done 0 exited\ngoodbye\n"]
        _ = parser.consume(marks.flatMap { Array("\n\(Self.nonce) \($0)".utf8) })
        #expect(self.text(parser.finish(exitStatus: 0).standardOutput) == "mine")
    }

    @Test func `both ends of long output are kept`() async throws {
        let result = try await self.run(self.program("seq 2000"), on: TargetHost())
        #expect(result.standardOutput.isTruncated)
        #expect(result.standardOutput.head.starts(with: "1\n2\n".utf8))
        #expect(result.standardOutput.tail.count == 1_000)
        #expect(result.standardOutput.tail.suffix(5).elementsEqual("2000\n".utf8))
    }

    // The channel closes only when no process holds it, so a response proves that the children have exited too.
    @Test(arguments: HostShell.installed)
    func `a timeout kills the whole session, even what ignores TERM`(shell: HostShell) async throws {
        var program = self.program("trap '' TERM; sleep 600 & sleep 600", timeout: .milliseconds(300))
        program.grace = .milliseconds(100)
        #expect(try await self.run(program, on: TargetHost(shell)).answer == .timedOut)
    }

    @Test(arguments: HostShell.installed)
    func `a probe's background processes end with it`(shell: HostShell) async throws {
        var program = self.program("sleep 600 &")
        program.killsLeftovers = true
        #expect(try await self.run(program, on: TargetHost(shell)).answer == .exited(status: 0))
    }

    @Test func `a command does not start while the previous session is alive`() async throws {
        let host = try await TargetHost()
        let go = try host.fifo("go")
        var next = self.program("true")
        next.previous = try await self.run(self.program("exec >/dev/null; read x <'\(go)' &"), on: host).session
        let refused = try await self.run(next, on: host)
        #expect(refused.answer == .previousIsAlive && !refused.hasStarted)
        try go.release()
        #expect(try await self.run(next, on: host).answer == .exited(status: 0))
    }

    @Test func `a missing working directory starts nothing`() async throws {
        var program = self.program("true")
        program.workingDirectory = "/no/such/directory"
        let result = try await self.run(program, on: TargetHost())
        guard case .noWorkingDirectory? = result.answer, !result.hasStarted else {
            Issue.record("\(String(describing: result.answer))")
            return
        }
    }

    @Test(
        arguments: HostShell.installed,
        [
            ("#!/bin/bash\n[[ $1 == first ]] && cat", 0, "input"), ("#!/bin/bash -e\nfalse\necho late", 1, ""),
            ("#! /bin/bash -eu -o pipefail\nfalse | true\necho late", 1, ""),
            ("#!/usr/bin/env /usr/bin/python3\nimport sys\nprint(sys.argv[1], sys.stdin.read())", 0, "first input\n"),
            ("#!/usr/bin/env -S /bin/bash -e\nfalse\necho late", 1, ""), ("#!\necho plain", 0, "plain\n"),
        ] as [(String, Int32, String)]
    )
    func `the first line chooses the interpreter`(shell: HostShell, example: (String, Int32, String)) async throws {
        var program = self.program(example.0)
        program.standardInput = Array("input".utf8)
        let result = try await self.run(program, on: TargetHost(shell))
        #expect(result.answer == .exited(status: example.1))
        #expect(self.text(result.standardOutput) == example.2)
    }

    @Test(arguments: HostShell.installed)
    func `a missing interpreter is named`(shell: HostShell) async throws {
        let host = try await TargetHost(shell)
        let report = try await host.start(
            host.command("a", ReceiptCommand.script("#!/no/bash\necho ran")),
            host.opened()
        )
        #expect(report.answer == .done(ReceiptEnding(status: 127, cause: .exited)))
        #expect(self.text(report.standardError).contains("interpreter /no/bash was not found"))
    }
}
