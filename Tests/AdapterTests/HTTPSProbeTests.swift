// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CurlTransfer
import Foundation
import Probes
import RunActions
import RunPlan
import RunVocabulary
import SSHClient
import ServerFixtures
import TestSupport
import Testing

@testable import LiveProbes

/// Tests HTTPS probes against a real server with its own certificate.
@Suite struct HTTPSProbeTests {
    /// A TLS server that answers every GET with status 418 and a short body.
    private static let program = """
        import http.server, os, ssl, sys
        class Answers(http.server.BaseHTTPRequestHandler):
            def do_GET(self):
                body = ("asked for " + self.path).encode()
                self.send_response(418)
                self.send_header("Content-Length", str(len(body)))
                self.end_headers()
                self.wfile.write(body)
            def log_message(self, *words):
                pass
        server = http.server.HTTPServer(("127.0.0.1", 0), Answers)
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(sys.argv[1], sys.argv[2])
        server.socket = context.wrap_socket(server.socket, server_side=True)
        with open(sys.argv[3] + ".new", "w") as port:
            port.write(str(server.server_port))
        os.rename(sys.argv[3] + ".new", sys.argv[3])
        server.serve_forever()
        """

    @Test func `an HTTPS response counts only if the certificate is trusted`() async throws {
        let directory = FileManager.default.temporaryDirectory.appending(path: "https-probe-\(UUID().uuidString)")
            .path()
        try FileManager.default.createDirectory(atPath: directory, withIntermediateDirectories: true)
        defer { try? FileManager.default.removeItem(atPath: directory) }
        let certificate = try await MailSink.Certificate(in: directory)
        let place = "\(directory)/port"
        let server = try TestProcess(
            "/usr/bin/python3",
            ["-c", Self.program, certificate.certificate, certificate.key, place]
        )
        defer { server.stop() }
        // The server listens before it writes its address.
        let end = ContinuousClock.now + .seconds(60)
        while !FileManager.default.fileExists(atPath: place), ContinuousClock.now < end {
            try await Task.sleep(for: .milliseconds(10))
        }
        let port = try #require(Int(String(contentsOfFile: place, encoding: .utf8)))

        let trusted = try await Self.healthCheck(
            "https://127.0.0.1:\(port)/health?deep",
            trusting: certificate.certificate
        )
        #expect(trusted["answered"] == .bool(true), "\(trusted)")
        #expect(trusted["status"] == .int(418))
        #expect(trusted["body"] == .string("asked for /health?deep"))
        #expect(trusted["problem"] == .string(""))

        // The server's identity is unverified, so the facts are unknown.
        let unexpected = try await Self.healthCheck("https://127.0.0.1:\(port)/health", trusting: nil)
        #expect(unexpected["answered"] == nil && unexpected["status"] == nil, "\(unexpected)")
        #expect(unexpected["problem"] != .string("") && unexpected["problem"] != nil)
    }

    @Test func `a refused connection is a definite answer over TLS, too`() async throws {
        try await ProbeFixture.withClosedPort { port in
            let facts = try await Self.healthCheck("https://127.0.0.1:\(port)/", trusting: nil)
            #expect(facts["answered"] == .bool(false), "\(facts)")
            #expect(facts["problem"] == .string("connection refused"))
        }
    }

    private static func healthCheck(_ url: String, trusting authorities: String?) async throws -> [String: Fact] {
        let prober = try SocketProber()
        let client = try SSHClient()
        let transfer = CurlTransfer()
        let runner = LiveProbeRunner(
            prober: prober,
            client: client,
            transfer: transfer,
            trustedAuthorities: authorities
        )
        let order = ProbeRequest(question: .http(url: url, port: nil, path: "/"), targets: [], timeout: .seconds(60))
        let reports = await runner.probe(
            order,
            in: Inventory(clusterName: "practice", clusterID: "", nodes: [], services: [])
        )
        await transfer.shutdown()
        await client.shutDown()
        await prober.shutdown()
        return try #require(reports.first).facts
    }
}
