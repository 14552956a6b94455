// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CurlTransfer
import HTTPRequests
import RunActions
import RunVocabulary
import ServerFixtures
import Synchronization
import SystemIO
import Testing

/// Tests requests against a scripted server on loopback.
@Suite struct RequestRunnerTests {
    private static func act(
        _ port: UInt16,
        method: String = "POST",
        effect: EffectClass = .changes,
        repeating: RepeatPolicy = .never,
        timeout: Milliseconds = .seconds(5)
    ) -> Action {
        Action(
            effect: "r1.ask.1",
            step: "ask",
            target: nil,
            attempt: 1,
            command: .request(
                Action.Request(
                    method: method,
                    url: "http://127.0.0.1:\(port)/x",
                    headers: [Action.Variable(name: "X-Run", value: "r1")],
                    body: method == "GET" ? nil : Action.Variable(name: "body", value: "a=1"),
                    expected: [200...299]
                )
            ),
            summary: "ask",
            effectClass: effect,
            repeating: repeating,
            timeout: timeout,
            requestedAt: SystemWallClock().now
        )
    }

    private static func with<Value>(
        _ script: @escaping @Sendable (ScriptedConnection, Int) -> Void,
        _ body: (CurlRequestRunner, UInt16) async throws -> Value
    ) async throws -> Value {
        let server = try ScriptedServer(script)
        let transfer = CurlTransfer()
        let value = try await body(CurlRequestRunner(transfer: transfer), server.port)
        await transfer.shutdown()
        server.stop()
        return value
    }

    private static func answer(_ connection: ScriptedConnection, _ body: String, status: String = "200 OK") {
        connection.answer(status, headers: ["Connection: close"], body: body)
    }

    @Test func `a request is sent unchanged, and its response is returned`() async throws {
        let heard: Mutex<ScriptedConnection.Request?> = Mutex(nil)
        let report = try await Self.with { connection, _ in
            let request = connection.request()
            heard.withLock { $0 = request }
            Self.answer(connection, "{\"id\": 7}", status: "202 Accepted")
        } _: { runner, port in
            await runner.send(Self.act(port, repeating: .guarded))
        }
        let headers = ["content-length: 9", "connection: close"]
        #expect(report == CommandReport(.exited(status: 202), standardOutput: "{\"id\": 7}", headers: headers))
        let request = try #require(heard.withLock { $0 })
        #expect(request.head.first == "POST /x HTTP/1.1")
        #expect(request.header("x-run") == "r1")
        #expect(request.header("idempotency-key") == "r1.ask.1")
        #expect(request.text == "a=1")
    }

    // A request that may have been processed is never reported as unsent.
    @Test func `a connection lost after sending is in doubt, and a refused one is not`() async throws {
        let cut = try await Self.with { connection, _ in
            _ = connection.request()
        } _: { runner, port in
            await runner.send(Self.act(port))
        }
        guard case .inDoubt = cut.ending else {
            Issue.record("\(cut)")
            return
        }
        let closed = try ScriptedServer { _, _ in }
        let port = closed.port
        closed.stop()
        let transfer = CurlTransfer()
        let runner = CurlRequestRunner(transfer: transfer)
        // The port is free once the listener has gone.
        var refused = await runner.send(Self.act(port))
        for _ in 0..<100 {
            if case .notSent = refused.ending { break }
            try await Task.sleep(for: .milliseconds(20))
            refused = await runner.send(Self.act(port))
        }
        guard case .notSent = refused.ending else {
            Issue.record("\(refused)")
            return
        }
        // The same refusal means something else if the engine may have sent the request before.
        guard case .inDoubt = await runner.inquire(Self.act(port, repeating: .guarded)).ending else {
            Issue.record("what was sent in an earlier life cannot be unsent")
            return
        }
        await transfer.shutdown()
    }

    @Test func `an unanswered read-only request fails and is not in doubt`() async throws {
        let reports = try await Self.with { connection, number in
            _ = connection.request()
            if number == 1 { connection.waitUntilClosed() }
        } _: { runner, port in
            let cut = await runner.send(Self.act(port, method: "GET", effect: .reads, repeating: .safe))
            let late = await runner.send(
                Self.act(port, method: "GET", effect: .reads, repeating: .safe, timeout: Milliseconds(300))
            )
            return (cut, late)
        }
        #expect(reports.0.ending == .exited(status: 0))
        #expect(reports.1.ending == .timedOut)
    }

    @Test func `an unanswered idempotent request fails`() async throws {
        let report = try await Self.with { connection, _ in
            _ = connection.request()
        } _: { runner, port in
            await runner.send(Self.act(port, repeating: .safe))
        }
        #expect(report.ending == .exited(status: 0))
        #expect(!report.standardError.isEmpty)
    }

    @Test func `a timeout after sending is in doubt`() async throws {
        let report = try await Self.with { connection, _ in
            _ = connection.request()
            connection.waitUntilClosed()
        } _: { runner, port in
            await runner.send(Self.act(port, timeout: Milliseconds(300)))
        }
        guard case .inDoubt = report.ending else {
            Issue.record("\(report)")
            return
        }
    }

    @Test func `a stopped request ends in doubt`() async throws {
        let heard = AsyncStream<Void>.makeStream()
        let report = try await Self.with { connection, _ in
            _ = connection.request()
            heard.continuation.finish()
            connection.waitUntilClosed()
        } _: { runner, port in
            async let report = runner.send(Self.act(port))
            for await _ in heard.stream {}
            #expect(await runner.stop("r1.ask.1"))
            return await report
        }
        switch report.ending {
        case .inDoubt, .stopped: break
        default: Issue.record("\(report)")
        }
    }

    @Test func `a request stopped before it starts is not resent after a crash`() async throws {
        let count = Mutex(0)
        let report = try await Self.with { connection, _ in
            _ = connection.request()
            count.withLock { $0 += 1 }
            Self.answer(connection, "")
        } _: { runner, port in
            #expect(await !runner.stop("r1.ask.1"))
            return await runner.inquire(Self.act(port, repeating: .guarded))
        }
        #expect(count.withLock { $0 } == 0)
        guard case .inDoubt = report.ending else {
            Issue.record("\(report)")
            return
        }
    }

    @Test func `after a crash only safe requests and those with an idempotency key are resent`() async throws {
        let count = Mutex(0)
        try await Self.with { connection, _ in
            _ = connection.request()
            count.withLock { $0 += 1 }
            Self.answer(connection, "")
        } _: { runner, port in
            guard case .inDoubt = await runner.inquire(Self.act(port)).ending else {
                Issue.record("it was sent again")
                return
            }
            #expect(count.withLock { $0 } == 0)
            #expect(await runner.inquire(Self.act(port, repeating: .guarded)).ending == .exited(status: 200))
        }
        #expect(count.withLock { $0 } == 1)
    }

    @Test func `a long response is truncated and marked as truncated`() async throws {
        let report = try await Self.with { connection, _ in
            _ = connection.request()
            Self.answer(connection, String(repeating: "x", count: 100_000))
        } _: { runner, port in
            await runner.send(Self.act(port, method: "GET", effect: .reads, repeating: .safe))
        }
        #expect(report.isOutputCut)
        #expect(report.standardOutput.utf8.count == CommandReport.outputLimit)
    }

    @Test func `a GET that changes something does not use a kept connection`() async throws {
        let connections = try await Self.with { connection, number in
            while connection.request() != nil {
                connection.answer("200 OK", body: "\(number)")
            }
        } _: { runner, port in
            var numbers: [String] = []
            for effect in [EffectClass.reads, .reads, .changes] {
                numbers.append(await runner.send(Self.act(port, method: "GET", effect: effect)).standardOutput)
            }
            return numbers
        }
        #expect(connections == ["0", "0", "1"])
    }
}
