// Selfheal
// SPDX-License-Identifier: Apache-2.0

import HTTPService
import ServerFixtures
import Testing

/// Tests the limits on untrusted clients, and that no partial, late or ambiguous request reaches a handler.
@Suite(.serialized) struct HTTPLimitsTests {
    private static let get = "GET /x HTTP/1.1\r\nHost: x\r\n\r\n"

    private static func limits(_ change: (inout HTTPLimits) -> Void) -> HTTPLimits {
        var limits = HTTPLimits()
        change(&limits)
        return limits
    }

    @Test(arguments: [
        ("GET / HTTP/2\r\n\r\n", "400"), ("get / HTTP/1.1\r\nHost: a\r\n\r\n", "400"),
        ("BREW / HTTP/1.1\r\nHost: a\r\n\r\n", "400"), ("GET http://a/ HTTP/1.1\r\nHost: a\r\n\r\n", "400"),
        ("CONNECT a:1 HTTP/1.1\r\nHost: a\r\n\r\n", "400"), ("OPTIONS * HTTP/1.1\r\nHost: a\r\n\r\n", "400"),
        ("GET / HTTP/1.1\r\n\r\n", "400"), ("GET / HTTP/1.1\r\nHost: a\r\nHost: b\r\n\r\n", "400"),
        ("GET / HTTP/1.1\r\nHost: a\n\r\n\r\n", "400"), ("GET / HTTP/1.1\r\nHost: a\r\n folded\r\n\r\n", "400"),
        ("GET / HTTP/1.1\r\nHost : a\r\n\r\n", "400"), ("GET /\u{0} HTTP/1.1\r\nHost: a\r\n\r\n", "400"),
        ("GET / HTTP/1.1\r\nHost: a\r\nX: \u{1}\r\n\r\n", "400"),
        ("POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 1\r\nContent-Length: 1\r\n\r\n", "400"),
        ("POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 1\r\nTransfer-Encoding: chunked\r\n\r\n", "400"),
        ("POST / HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked, gzip\r\n\r\n", "400"),
        ("POST / HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\nxyz\r\n", "400"),
        ("POST / HTTP/1.1\r\nHost: a\r\nContent-Length: -1\r\n\r\n", "400"),
        ("POST / HTTP/1.1\r\nHost: a\r\nContent-Length: +1\r\n\r\n", "400"),
        ("POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 99999999999999999999\r\n\r\n", "400"),
        ("POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 1048577\r\n\r\n", "413"),
        ("POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 900000000\r\n\r\nabc", "413"),
    ])
    func `malformed or ambiguous requests are refused`(text: String, status: String) async throws {
        let served = try await ServerFixture()
        #expect(try await served.status(text) == status)
        #expect(served.paths == [])
        await served.server.stop()
    }

    @Test func `a request head over its limits is refused`() async throws {
        let served = try await ServerFixture()
        let long = String(repeating: "a", count: 17 << 10)
        // An unterminated header.
        #expect(try await served.status("GET / HTTP/1.1\r\nHost: \(long)") == "431")
        #expect(try await served.status("GET /\(long)") == "431")
        // Many small headers.
        let some = (1...40).map { "a\($0): \(long.prefix(500))\r\n" }.joined()
        #expect(try await served.status("GET / HTTP/1.1\r\nHost: a\r\n\(some)\r\n") == "431")
        let many = String(repeating: "a: b\r\n", count: 100)
        #expect(try await served.status("GET / HTTP/1.1\r\nHost: a\r\n\(many)\r\n") == "431")
        #expect(try await served.status("GET /\(long.prefix(9_000)) HTTP/1.1\r\nHost: a\r\n\r\n") == "414")
        // Trailers after the body.
        let chunked = "POST / HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n1\r\na\r\n0\r\n"
        #expect(try await served.status("\(chunked)\(some)\r\n") == "431")
        #expect(served.paths == [])
        await served.server.stop()
    }

    @Test func `a chunked body has the same size limit`() async throws {
        let served = try await ServerFixture(Self.limits { $0.bodyBytes = 10 })
        let head = "POST / HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\nConnection: close\r\n\r\n"
        #expect(try await served.status("\(head)5\r\nabcde\r\n5\r\nabcde\r\n0\r\n\r\n") == "200")
        #expect(try await served.status("\(head)5\r\nabcde\r\n6\r\nabcdef\r\n0\r\n\r\n") == "413")
        #expect(served.paths == ["/"])
        await served.server.stop()
    }

    @Test func `a truncated body does not reach the handler`() async throws {
        let served = try await ServerFixture()
        for head in ["Content-Length: 10\r\n\r\n[{}", "Transfer-Encoding: chunked\r\n\r\n3\r\n[{}\r\n"] {
            let client = try RawClient(port: served.port)
            client.send("POST / HTTP/1.1\r\nHost: x\r\n\(head)")
            client.finish()
            #expect(await client.read().hasPrefix("HTTP/1.1 400 "))
        }
        #expect(served.paths == [])
        await served.server.stop()
    }

    @Test func `garbage after a request is refused after the response`() async throws {
        let served = try await ServerFixture()
        let text = try await served.exchange("\(Self.get)\u{1}\u{2} rubbish\r\n\r\n\(Self.get)")
        #expect(text.hasPrefix("HTTP/1.1 200 "))
        #expect(text.components("HTTP/1.1 400 ") == 1)
        #expect(served.paths == ["/x"])
        await served.server.stop()
    }

    @Test func `random bytes are never handled as a request`() async throws {
        let served = try await ServerFixture()
        for _ in 0..<50 {
            let client = try RawClient(port: served.port)
            let scalars = (0..<Int.random(in: 1...600)).map { _ in Character(UnicodeScalar(UInt8.random(in: 0...255))) }
            client.send(String(scalars))
            client.finish()
            let text = await client.read()
            #expect(text.isEmpty || text.hasPrefix("HTTP/1.1 400 "))
        }
        #expect(served.paths == [])
        await served.server.stop()
    }

    @Test(arguments: [
        ("", "\r\n"), ("GET /", "a"), ("GET / HTTP/1.1\r\nHost: x\r\nX-A: ", "a"),
        ("POST / HTTP/1.1\r\nHost: x\r\nContent-Length: 50000\r\n\r\n", "a"),
        ("POST / HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\n\r\n", "1\r\na\r\n"),
    ])
    func `a request sent byte by byte times out`(begin: String, drop: String) async throws {
        let served = try await ServerFixture(Self.limits { $0.requestTime = .milliseconds(500) })
        let client = try RawClient(port: served.port)
        client.send(begin)
        // Each byte arrives well within the timeout, which would never expire if each one restarted it.
        let drip = Task {
            while !Task.isCancelled {
                client.send(drop)
                try? await Task.sleep(for: .milliseconds(100))
            }
        }
        #expect(await client.read(until: "HTTP/1.1 408 "))
        drip.cancel()
        #expect(served.paths == [])
        await served.server.stop()
    }

    @Test func `an incomplete request gets status 408`() async throws {
        let served = try await ServerFixture(Self.limits { $0.requestTime = .milliseconds(300) })
        for begin in ["GET / HTT", "POST / HTTP/1.1\r\nHost: x\r\nContent-Length: 5\r\n\r\nabc"] {
            #expect(try await served.status(begin) == "408")
        }
        await served.server.stop()
    }

    @Test(arguments: ["", get])
    func `an idle client is disconnected`(first: String) async throws {
        let served = try await ServerFixture(Self.limits { $0.idleTime = .milliseconds(300) })
        let begin = ContinuousClock.now
        #expect(try await served.exchange(first).components("HTTP/1.1 ") == (first.isEmpty ? 0 : 1))
        #expect(ContinuousClock.now - begin < .seconds(50))
        await served.server.stop()
    }

    /// With one slot, the second client is served after the first is disconnected.
    @Test func `a client that does not read its response is disconnected`() async throws {
        let limits = Self.limits {
            $0.connections = 1
            $0.answerTime = .milliseconds(300)
        }
        let length = 64 << 20
        let server = try await HTTPServer.start(address: "127.0.0.1", port: 0, limits: limits) { request in
            HTTPAnswer(200, String(repeating: "a", count: request.path == "/long" ? length : 1))
        }
        let slow = try RawClient(port: server.port)
        slow.send("GET /long HTTP/1.1\r\nHost: x\r\n\r\nGET /long HTTP/1.1\r\nHost: x\r\n\r\n")
        #expect(try await RawClient.get(port: server.port, "/short").text == "a")
        withExtendedLifetime(slow) {}
        await server.stop()
    }

    @Test func `a client that stays connected after the last response is disconnected`() async throws {
        let limits = Self.limits {
            $0.connections = 1
            $0.lingerTime = .milliseconds(100)
        }
        let served = try await ServerFixture(limits)
        let lasting = try RawClient(port: served.port)
        lasting.send("GET /last HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n")
        #expect(await lasting.read(until: "GET /last "))
        let wrong = try RawClient(port: served.port)
        wrong.send("rubbish\r\n\r\n")
        #expect(await wrong.read(until: "HTTP/1.1 400 "))
        #expect(try await served.status("GET / HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n") == "200")
        withExtendedLifetime((lasting, wrong)) {}
        await served.server.stop()
    }

    // A client that only holds connections cannot lock others out.
    @Test func `at the connection limit a new client evicts the longest idle one`()
        async throws
    {
        let served = try await ServerFixture(Self.limits { $0.connections = 3 })
        let oldest = try RawClient(port: served.port)
        let second = try RawClient(port: served.port)
        // A response to each shows that both are connected.
        for client in [oldest, second] {
            client.send(Self.get)
            #expect(await client.read(until: "GET /x "))
        }
        let third = try RawClient(port: served.port)
        third.send("GET /third HTTP/1.1\r\nHost: x\r\n\r\n")
        #expect(await third.read(until: "GET /third "))
        #expect(await oldest.read().isEmpty)
        for number in 1...20 {
            second.send("GET /y\(number) HTTP/1.1\r\nHost: x\r\n\r\n")
            #expect(await second.read(until: "GET /y\(number) "))
        }
        await served.server.stop()
    }

    @Test func `a hundred idle connections do not block other clients`() async throws {
        // None of them times out, so the server must make room.
        let limits = Self.limits {
            ($0.connections, $0.requestTime, $0.idleTime) = (20, .seconds(3_600), .seconds(3_600))
        }
        let served = try await ServerFixture(limits)
        let idle = try (0..<100).map { number in
            let client = try RawClient(port: served.port)
            // A partial request does not count as a request.
            client.send(number % 2 == 0 ? "" : "GET / HTT")
            return client
        }
        #expect(try await served.status("GET / HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n") == "200")
        withExtendedLifetime(idle) {}
        await served.server.stop()
    }
}
