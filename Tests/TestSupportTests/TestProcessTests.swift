// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import TestSupport
import Testing

@Suite struct TestProcessTests {
    @Test func `a child inherits only its standard streams`() async throws {
        let inheritable = open("/dev/null", O_RDONLY)
        try #require(inheritable > 2)
        defer { close(inheritable) }
        let listing = try await TestProcess("/bin/sh", ["-c", "ls /proc/$$/fd; exit"], output: .captured).end()
        #expect(listing.output == "0\n1\n2\n")
    }

    @Test func `a child inherits no blocked or ignored signal`() async {
        await #expect(processExitsWith: .success) {
            signal(SIGTERM, SIG_IGN)
            var all = sigset_t()
            sigfillset(&all)
            pthread_sigmask(SIG_BLOCK, &all, nil)
            let child = try TestProcess("/bin/sleep", ["60"])
            child.signal(SIGTERM)
            #expect(try await child.end().status == -SIGTERM)
        }
    }

    @Test func `text that exceeds a pipe's buffer arrives with whole characters`() async throws {
        let text = String(repeating: "漢", count: 100_000)
        let script = ["-c", "cat; pwd >&2; exit 3"]
        let child = try TestProcess(
            "/bin/sh",
            script,
            directory: "/",
            input: .bytes(Array(text.utf8)),
            output: .captured
        )
        let outcome = try await child.end()
        #expect(outcome.status == 3 && outcome.output == text && outcome.complaint == "/\n")
    }

    @Test func `a child may exit without reading its input`() async throws {
        let child = try TestProcess("/bin/true", [], input: .interactive)
        await child.send([UInt8](repeating: 0, count: 1 << 20))
        #expect(try await child.end().status == 0)
    }

    @Test func `waiting for output fails when the child ends`() async throws {
        let child = try TestProcess("/bin/true", [], output: .captured)
        await #expect(throws: WaitTimeout.self) { try await child.wait(to: "write") { !$0.output.isEmpty } }
    }

    @Test func `a child is killed at the time limit`() async throws {
        let child = try TestProcess("/bin/sleep", ["600"])
        await #expect(throws: WaitTimeout.self) { try await child.end(within: .milliseconds(1)) }
        #expect(try await child.end().status == -SIGKILL)
    }

    @Test func `the time limit ends an endless loop, but does not count its wait for a core`() async throws {
        // Two loops share the first core that the tests may use.
        let script = """
            core=$(sed -n 's/^Cpus_allowed_list:.\\([0-9]*\\).*/\\1/p' /proc/self/status)
            exec taskset -c "$core" sh -c 'echo ready; while :; do :; done'
            """
        let loops = try (1...2).map { _ in try TestProcess("/bin/sh", ["-c", script], output: .captured) }
        defer { for loop in loops { loop.stop() } }
        for loop in loops {
            try await loop.wait(to: "start") { !$0.output.isEmpty }
        }
        let deadline = ProcessDeadline(.zero, for: loops[0].pid)
        let start = ContinuousClock.now
        await #expect(throws: WaitTimeout.self) { try await loops[1].end(within: .milliseconds(200)) }
        try await waitUntil("a later deadline", within: .seconds(120)) {
            ContinuousClock.now - start + deadline.remaining > .zero
        }
    }

    @Test func `a missing program is an error`() {
        #expect(throws: POSIXError.self) { try TestProcess("/no/such/program", []) }
    }
}
