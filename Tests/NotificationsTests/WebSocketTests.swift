// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import ServerFixtures
import Testing

@testable import WebSocketClient

@Suite(.timeLimit(.minutes(10))) struct WebSocketTests {
    /// Reads a connection to its end.
    private static func read(
        _ url: String,
        _ change: (inout WebSocket.Options) -> Void = { _ in }
    ) async throws -> (messages: [String], end: String) {
        var options = WebSocket.Options()
        options.proxy = ""
        change(&options)
        let socket = try await WebSocket(to: url, options: options)
        defer { socket.close() }
        var messages: [String] = []
        do {
            for try await bytes in socket.messages { messages.append(String(decoding: bytes, as: UTF8.self)) }
        } catch let error as WebSocketError {
            return (messages, error.message)
        }
        return (messages, "")
    }

    @Test func `a tunnel carries fragments and pings`() async throws {
        let proxy = try ScriptedServer { connection, _ in
            guard let tunnel = connection.request() else { return }
            connection.send("HTTP/1.1 200 OK\r\n\r\n")
            guard let request = connection.request() else { return }
            connection.acceptWebSocket(request)
            connection.send(frame: "\(tunnel.head[0]) \(tunnel.header("proxy-authorization") ?? "") ", first: 0x01)
            connection.send(frame: request.head[0], first: 0x80)
            connection.send(frame: "there?", first: 0x89)
            connection.send(frame: connection.frame().map { "\($0.opcode) \($0.text)" } ?? "")
            connection.send(frame: "", first: 0x88)
            connection.waitUntilClosed()
        }
        defer { proxy.stop() }
        let (messages, end) = try await Self.read("ws://127.0.0.1:1/link?t=1") {
            $0.proxy = "http://a:b%40@127.0.0.1:\(proxy.port)"
        }
        #expect(messages == ["CONNECT 127.0.0.1:1 HTTP/1.1 Basic YTpiQA== GET /link?t=1 HTTP/1.1", "10 there?"])
        #expect(end == "the server closed the connection")
    }

    @Test(arguments: [true, false]) func `a silent server is given up`(accepts: Bool) async throws {
        let server = try ScriptedServer { connection, _ in
            if accepts, let request = connection.request() { connection.acceptWebSocket(request) }
            connection.waitUntilClosed()
        }
        defer { server.stop() }
        let end = try await Self.read("ws://127.0.0.1:\(server.port)/") { $0.pingInterval = .milliseconds(200) }.end
        // On a loaded machine, even the server that accepts can miss the handshake's deadline.
        #expect(end == "the handshake timed out" || accepts && end == "the server did not answer a ping")
    }

    @Test func `a server that is no WebSocket is refused`() async throws {
        let server = try ScriptedServer { connection, _ in
            _ = connection.request()
            connection.answer("101 Switching Protocols", headers: ["Sec-WebSocket-Accept: wrong"])
            connection.waitUntilClosed()
        }
        defer { server.stop() }
        let end = try await Self.read("ws://127.0.0.1:\(server.port)/?ticket=t1cket").end
        #expect(end.contains("did not accept the WebSocket") && !end.contains("t1cket"))
    }

    @Test func `the server's certificate must be trusted`() async throws {
        try await withWorld { _, directory in
            // Any TLS server will do, because the certificate is verified before the request is sent.
            let certificate = try await MailSink.Certificate(in: directory)
            let server = try await MailSink(tls: certificate, implicit: true)
            defer { server.stop() }
            let url = "wss://127.0.0.1:\(server.port)/"
            let untrusted = try await Self.read(url).end
            let trusted = try await Self.read(url) { $0.trustedAuthorities = certificate.certificate }.end
            #expect(
                untrusted.contains("CERTIFICATE_VERIFY_FAILED") && !trusted.contains("handshakeFailed"),
                "\(untrusted), \(trusted)"
            )
        }
    }

    @Test func `the environment chooses the proxy unless one is configured`() throws {
        let server = try #require(Address("wss://wss.example.org/link"))
        let environment = ["https_proxy": "proxy.example.org:3128"]
        #expect(try server.proxy(configured: nil, environment: environment)?.authority == "proxy.example.org:3128")
        #expect(try server.proxy(configured: "", environment: environment) == nil)
        #expect(
            try server.proxy(configured: nil, environment: environment.merging(["no_proxy": "a, .example.org"]) { $1 })
                == nil
        )
        #expect(throws: WebSocketError.self) {
            try server.proxy(configured: nil, environment: ["all_proxy": "socks5://a"])
        }
    }
}
