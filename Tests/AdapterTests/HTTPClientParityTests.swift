// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunCore
import RunPlan
import RunVocabulary
import ServerFixtures
import Synchronization
import Testing

/// Holds the probe loop's HTTP client and libcurl to the same behaviour.
///
/// An endpoint without settings selects libcurl.
@Suite struct HTTPClientParityTests {
    enum Reading: Sendable {
        case response(status: Int64, body: String, headers: [String])
        /// The server answered, but there is no status.
        case unusable
    }

    private static let ok = "HTTP/1.1 200 OK\r\n"
    private static let chunked = "\(ok)Transfer-Encoding: chunked\r\n\r\n"

    private static let responses: [String: (bytes: String, reading: Reading)] = [
        "length": (
            "\(ok)Content-Length: 2\r\n\r\nhi!", .response(status: 200, body: "hi", headers: ["content-length: 2"])
        ),
        "until the end": ("HTTP/1.0 503\r\n\r\nhi", .response(status: 503, body: "hi", headers: [])),
        "line feeds": ("HTTP/1.1 200 OK\nA:  b \n\nhi", .response(status: 200, body: "hi", headers: ["a: b"])),
        "folded": ("\(ok)A: b\r\n c: d\r\n\r\n", .response(status: 200, body: "", headers: ["a: b c: d"])),
        "trailer": (
            "\(chunked)2;x=1\r\nhi\r\n0\r\nT: v\r\n\r\n",
            .response(status: 200, body: "hi", headers: ["transfer-encoding: chunked"])
        ),
        "many headers": (
            ok + String(repeating: "A: b\r\n", count: 300) + "\r\n",
            .response(status: 200, body: "", headers: Array(repeating: "a: b", count: 300))
        ),
        "interim": ("HTTP/1.1 103 Hints\r\nL: x\r\n\r\n\(ok)\r\nhi", .response(status: 200, body: "hi", headers: [])),
        "no content": ("HTTP/1.1 204 No Content\r\n\r\n", .response(status: 204, body: "", headers: [])),
        "redirect": (
            "HTTP/1.1 302 Found\r\nLocation: /x\r\n\r\n", .response(status: 302, body: "", headers: ["location: /x"])
        ),
        "nothing": ("", .unusable),
        "another protocol": ("SSH-2.0-OpenSSH\r\n", .unusable),
        "short headers": ("\(ok)A: b\r\n", .unusable),
        "short body": ("\(ok)Content-Length: 9\r\n\r\nhi", .unusable),
        "short chunk": ("\(chunked)9\r\nhi", .unusable),
        "invalid chunk": ("\(chunked)zz\r\nhi", .unusable),
        "invalid length": ("\(ok)Content-Length: x\r\n\r\nhi", .unusable),
        "long headers": (
            ok + String(repeating: "A: \(String(repeating: "b", count: 1_000))\r\n", count: 70) + "\r\n", .unusable
        ),
    ]

    /// Returns the facts of the probe loop's client and those of libcurl.
    private static func both(
        _ port: UInt16,
        path: String = "/",
        timeout: Milliseconds = .minutes(5)
    ) async throws -> [[String: Fact]] {
        var results: [[String: Fact]] = []
        for endpoints in [[], [HTTPEndpoint(url: "http://*:\(port)")]] as [[HTTPEndpoint]] {
            results.append(
                try await ProbeFixture.healthCheck(
                    .http(url: nil, port: "\(port)", path: path),
                    at: ProbeFixture.node(),
                    endpoints: endpoints,
                    timeout: timeout
                )
            )
        }
        return results
    }

    private static func server(sending bytes: String) throws -> ScriptedServer {
        try ScriptedServer { connection, _ in
            if connection.request() != nil { connection.send(bytes) }
        }
    }

    @Test func `both clients read the same facts from a response`() async throws {
        for (name, response) in Self.responses {
            let server = try Self.server(sending: response.bytes)
            defer { server.stop() }
            for facts in try await Self.both(server.port) {
                #expect(facts["answered"] == .bool(true), "\(name): \(facts)")
                guard case .response(let status, let body, let headers) = response.reading else {
                    #expect(facts["status"] == nil && !facts.problemText.isEmpty, "\(name): \(facts)")
                    continue
                }
                #expect(facts["status"] == .int(status) && facts["body"] == .string(body), "\(name): \(facts)")
                #expect(facts["headers"] == .strings(headers) && facts.problemText.isEmpty, "\(name): \(facts)")
            }
        }
    }

    @Test func `both clients cut a long body at the same place`() async throws {
        let server = try Self.server(sending: "\(Self.ok)\r\n" + String(repeating: "x", count: 2 << 20))
        defer { server.stop() }
        for facts in try await Self.both(server.port) {
            #expect(facts["status"] == .int(200) && facts["body"]?.text.utf8.count == OutputLimit.standard)
            #expect(facts[OutputLimit.cutFact] == .strings(["body"]))
        }
    }

    @Test(arguments: [("/a%20b?c=d&e", "/a%20b?c=d&e"), ("/a#b", "/a"), ("/a/../b", "/b")])
    func `both clients send the same request`(path: String, target: String) async throws {
        let heads = Mutex<[[String]]>([])
        let server = try ScriptedServer { connection, _ in
            guard let request = connection.request() else { return }
            heads.withLock { $0.append(request.head.filter { $0 != "Connection: close" }) }
            connection.answer("200 OK")
        }
        defer { server.stop() }
        _ = try await Self.both(server.port, path: path)
        let head = ["GET \(target) HTTP/1.1", "Host: 127.0.0.1:\(server.port)", "User-Agent: selfheal", "Accept: */*"]
        #expect(heads.withLock { $0 } == [head, head])
    }

    @Test func `for both clients a refusal is an answer, and silence is none`() async throws {
        try await ProbeFixture.withClosedPort { port in
            for facts in try await Self.both(port) {
                #expect(facts["answered"] == .bool(false) && facts.problemText == "connection refused", "\(facts)")
            }
        }
        let server = try ScriptedServer { connection, _ in connection.waitUntilClosed() }
        defer { server.stop() }
        for facts in try await Self.both(server.port, timeout: .seconds(2)) {
            #expect(facts["answered"] == nil && !facts.problemText.isEmpty, "\(facts)")
            #expect(ProbeFailureKind(in: facts) == .stalled, "\(facts)")
        }
    }

    @Test func `a server that accepts a connection and never begins its handshake is stalled`() async throws {
        let server = try ScriptedServer { connection, _ in connection.waitUntilClosed() }
        defer { server.stop() }
        let facts = try await ProbeFixture.healthCheck(
            .http(url: "https://127.0.0.1:\(server.port)/", port: nil, path: ""),
            at: ProbeFixture.node(),
            timeout: .seconds(2)
        )
        #expect(ProbeFailureKind(in: facts) == .stalled, "\(facts)")
    }
}
