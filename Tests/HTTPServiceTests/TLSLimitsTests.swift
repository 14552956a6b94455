// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import HTTPService
import ServerFixtures
import TestSupport
import Testing

@Suite struct TLSLimitsTests {
    /// The second case is the start of a ClientHello.
    @Test(.timeLimit(.minutes(2)), arguments: ["", "\u{16}\u{3}\u{1}"])
    func `a client that does not finish its handshake is disconnected`(start: String) async throws {
        let file = "/tmp/selfheal-tls-\(UUID().uuidString).pem"
        defer { try? FileManager.default.removeItem(atPath: file) }
        let request = [
            "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-noenc", "-subj", "/CN=a",
        ]
        try #require(try await runProgram("/usr/bin/openssl", request + ["-out", file, "-keyout", file]) == 0)
        let tls = try ServerTLS(certificate: file, key: file, cipherSuites: ["ECDHE-ECDSA-AES128-GCM-SHA256"])
        var limits = HTTPLimits()
        (limits.idleTime, limits.requestTime, limits.answerTime) = (
            .milliseconds(100), .milliseconds(100), .milliseconds(100)
        )
        let server = try await HTTPServer.start(
            address: "127.0.0.1",
            port: 0,
            limits: limits,
            tls: { tls },
            fallback: { _ in HTTPAnswer(200, "") }
        )
        let client = try RawClient(port: server.port)
        client.send(start)
        let began = ContinuousClock.now
        #expect(await !client.read().contains("HTTP"))
        #expect(ContinuousClock.now - began < .seconds(30))
        await server.stop()
    }
}
