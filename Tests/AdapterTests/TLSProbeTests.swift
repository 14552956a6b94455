// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CurlTransfer
import Foundation
import RunActions
import RunPlan
import RunVocabulary
import ServerFixtures
import TestSupport
import Testing

@testable import LiveProbes

/// Tests handshakes with the OpenSSL server, and with servers that imitate TLS.
@Suite struct TLSProbeTests {
    private static func question(_ port: UInt16, name: String? = nil) -> ProbeRequest.Question {
        .generic(ProbeCall(.tls, ["address": "127.0.0.1:\(port)", "name": name]))
    }

    /// Runs an OpenSSL server with a self-signed certificate.
    static func serving(
        _ options: [String] = [],
        days: String = "40",
        _ work: (_ port: UInt16, _ certificate: String) async throws -> Void
    ) async throws {
        try await ProbeFixture.inDirectory { directory in
            let (certificate, key) = ("\(directory)/certificate.pem", "\(directory)/key.pem")
            let status = try await runProgram(
                "/usr/bin/openssl",
                [
                    "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes",
                    "-days", days, "-subj", "/O=Ex, DNS:forged.example/CN=localhost", "-addext",
                    "subjectAltName=DNS:localhost,DNS:*.kafka.example,IP:127.0.0.1,email:a@b.example",
                    "-keyout", key, "-out", certificate,
                ]
            )
            try #require(status == 0)
            let port = try ClosedPort.reserve()
            try await ProbeFixture.serving(
                port,
                "/usr/bin/openssl",
                ["s_server", "-accept", "127.0.0.1:\(port)", "-cert", certificate, "-key", key, "-quiet"] + options
            ) {
                try await work(port, certificate)
            }
        }
    }

    @Test func `a trusted certificate is reported with its expiry and names`() async throws {
        try await Self.serving { port, certificate in
            let facts = try await ProbeFixture.healthCheck(Self.question(port), trusting: certificate)
            #expect(facts["answered"] == .bool(true), "\(facts)")
            #expect(facts["trusted"] == .bool(true))
            #expect(facts["problem"] == .string(""))
            #expect(facts["days_left"] == .int(39))
            #expect(facts["names"] == .strings(["localhost", "*.kafka.example", "127.0.0.1"]))
            #expect(facts["protocol"] == .string("TLSv1.3"))
            #expect(facts["latency"] != nil)
            guard case .string(let subject) = facts["subject"], case .moment(let end) = facts["not_after"] else {
                Issue.record("\(facts)")
                return
            }
            #expect(subject.contains("CN = localhost") && facts["issuer"] == .string(subject))
            let left = end.milliseconds - Int64(Date.now.timeIntervalSince1970 * 1_000)
            let day: Int64 = 86_400_000
            let expected: ClosedRange<Int64> = 39 * day...40 * day
            #expect(expected.contains(left))
        }
    }

    @Test func `an untrusted certificate is reported with its subject`() async throws {
        try await Self.serving { port, certificate in
            let unexpected = try await ProbeFixture.healthCheck(Self.question(port))
            #expect(unexpected["answered"] == .bool(true), "\(unexpected)")
            #expect(unexpected["trusted"] == .bool(false))
            #expect(unexpected["days_left"] == .int(39))
            #expect(unexpected.problemText.contains("self-signed"))

            let other = try await ProbeFixture.healthCheck(
                Self.question(port, name: "other.example"),
                trusting: certificate
            )
            #expect(other["trusted"] == .bool(false) && other["days_left"] == .int(39), "\(other)")
            #expect(other.problemText.contains("other.example"))

            let named = try await ProbeFixture.healthCheck(
                Self.question(port, name: "a.kafka.example"),
                trusting: certificate
            )
            #expect(named["trusted"] == .bool(true), "\(named)")
        }
    }

    @Test func `an older TLS version is reported, and a named port uses the node's host`() async throws {
        try await Self.serving(["-tls1_2"]) { port, certificate in
            var node = ProbeFixture.node()
            node.ports["secure"] = Int(port)
            let question = ProbeRequest.Question.generic(ProbeCall(.tls, ["port": "secure"]))
            let facts = try await ProbeFixture.healthCheck(question, at: node, trusting: certificate)
            #expect(facts["trusted"] == .bool(true) && facts["protocol"] == .string("TLSv1.2"), "\(facts)")
        }
    }

    @Test func `an aborted handshake counts as answered, with no other facts`() async throws {
        // The two sides have no protocol version in common.
        try await Self.serving(["-tls1_1", "-cipher", "ALL:@SECLEVEL=0"]) { port, certificate in
            let facts = try await ProbeFixture.healthCheck(Self.question(port), trusting: certificate)
            #expect(facts["answered"] == .bool(true), "\(facts)")
            #expect(facts["trusted"] == nil && facts["days_left"] == nil)
            #expect(facts.problemText.contains("alert"))
        }
    }

    @Test func `a non-TLS response is definite, and a closed connection is unknown`() async throws {
        let plain = try ScriptedServer { connection, _ in
            _ = connection.bytes(5)
            connection.send("HTTP/1.1 400 Bad Request\r\nContent-Length: 0\r\n\r\n")
            connection.waitUntilClosed()
        }
        defer { plain.stop() }
        let facts = try await ProbeFixture.healthCheck(Self.question(plain.port))
        #expect(facts["answered"] == .bool(false), "\(facts)")
        #expect(facts.problemText.contains("not TLS"))

        let rude = try ScriptedServer { connection, _ in _ = connection.bytes(5) }
        defer { rude.stop() }
        let nothing = try await ProbeFixture.healthCheck(Self.question(rude.port))
        #expect(nothing["answered"] == nil && !nothing.problemText.isEmpty, "\(nothing)")
    }

    @Test func `a timeout is unknown, and a refused connection is definite`() async throws {
        let silent = try ScriptedServer { connection, _ in connection.waitUntilClosed() }
        defer { silent.stop() }
        let nothing = try await ProbeFixture.healthCheck(Self.question(silent.port), timeout: Milliseconds(300))
        #expect(nothing["answered"] == nil && !nothing.problemText.isEmpty, "\(nothing)")

        try await ProbeFixture.withClosedPort { port in
            let facts = try await ProbeFixture.healthCheck(Self.question(port))
            #expect(facts["answered"] == .bool(false), "\(facts)")
            #expect(facts["problem"] == .string("connection refused"))
        }
    }

    @Test(arguments: ["", "127.0.0.1", "127.0.0.1:0", "a b:1", "a/b:1", "2001:db8::1:443", "a:+1", "user@a:1"])
    func `an invalid address is not probed`(address: String) async throws {
        let facts = try await ProbeFixture.healthCheck(.generic(ProbeCall(.tls, ["address": address])))
        #expect(facts["answered"] == nil && facts.problemText.contains("not a host and port"), "\(facts)")
    }

    @Test func `days left are whole days, and negative after expiry`() {
        var peer = TLSHandshake.Peer()
        func left(_ seconds: Int64) -> Fact? {
            peer.notAfter = 1_000_000 + seconds
            let now = Instant(milliseconds: 1_000_000_000)
            return LiveProbeRunner.facts(.met(peer, distrust: "over"), now: now)["days_left"]
        }
        #expect(left(86_400) == .int(1) && left(86_399) == .int(0) && left(0) == .int(0))
        #expect(left(-1) == .int(-1) && left(-86_400) == .int(-1) && left(-86_401) == .int(-2))
    }
}
