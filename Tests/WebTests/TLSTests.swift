// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import RunVocabulary
import ServerFixtures
import TestSupport
import Testing

@Suite struct TLSTests {
    private static let tls = "tls: { certificate: server.pem, key: server.key }"

    private static func site(_ sections: String, http: String = tls) async throws -> Site {
        let site = try Site()
        try site.configure(sections, http: http)
        try await site.certify("ca")
        try await site.certify("server", by: "ca")
        return site
    }

    /// Returns OpenSSL's report of a handshake.
    private static func handshake(_ site: Site, _ options: String...) async throws -> Selfheal.Outcome {
        let words = ["s_client", "-connect", "127.0.0.1:\(site.port)", "-CAfile", site.file("ca.pem")]
        return try await Running(words + options, program: "/usr/bin/openssl").end()
    }

    @Test func `the listener serves HTTPS with the configured protocol, and reloads its certificate`() async throws {
        let suite = "ECDHE-ECDSA-AES256-GCM-SHA384"
        let site = try await Self.site("\(Site.people)\nsecurity: { network: { tls: { cipher_suites: [\(suite)] } } }")
        let daemon = try await site.serve()
        defer { daemon.signal(SIGKILL) }
        let login = try await site.curl("/login").output.lowercased()
        #expect(login.contains("; secure") && login.contains("strict-transport-security: max-age="), "\(login)")
        #expect(try await site.loginLink(for: "lin").hasPrefix(site.secureAddress))
        #expect(try await Self.handshake(site, "-tls1_2").output.contains("Cipher is \(suite)"))
        #expect(try await Self.handshake(site, "-tls1_2", "-cipher", "ECDHE-ECDSA-AES128-GCM-SHA256").status != 0)
        #expect(
            try await !RawClient.exchange(port: site.port, "GET /health HTTP/1.1\r\nHost: a\r\n\r\n").contains("HTTP")
        )

        let large = site.file("large.json")
        try Data(count: 2 << 20).write(to: URL(filePath: large))
        #expect(
            try await site.curl("/api/v1/freeze", "-H", "Expect:", "--data-binary", "@\(large)").output.hasPrefix(
                "HTTP/1.1 413"
            )
        )

        let token = ["SELFHEAL_TOKEN": try await site.token(for: "lin")]
        let runs = ["runs", "--server", site.secureAddress]
        #expect(try await Selfheal.run(runs + ["--ca-file", site.file("ca.pem")], environment: token).status == 0)
        #expect(try await Selfheal.run(runs, environment: token).complaint.contains("certificate verification"))

        // A renewal that has replaced only the certificate is refused, and the old pair stays in use.
        try await site.certify("renewed", by: "ca")
        #expect(rename(site.file("renewed.pem"), site.file("server.pem")) == 0)
        try await daemon.writes("does not match")
        #expect(try await Self.handshake(site).output.contains(/subject=CN ?= ?server/))
        #expect(rename(site.file("renewed.key"), site.file("server.key")) == 0)
        try await daemon.writes("reloaded")
        #expect(try await Self.handshake(site).output.contains(/subject=CN ?= ?renewed/))

        try site.configure("security: { network: { tls: { min_version: '1.3', hsts: false } } }", http: Self.tls)
        try await daemon.writes("reloaded", times: 2)
        #expect(try await Self.handshake(site, "-tls1_2").status != 0)
        let health = try await site.curl("/health").output.lowercased()
        #expect(health.hasPrefix("http/1.1 200") && !health.contains("strict-transport-security"))
    }

    @Test func `a client certificate identifies one person, who still has one vote`() async throws {
        let people = Site.people.replacing("name: lin,", with: "name: lin, certificate: lin@example.com,")
            .replacing("name: oli,", with: "name: oli, certificate: 'spiffe://example.com/oli',")
        let tls = "tls: { certificate: server.pem, key: server.key, client_ca_file: ca.pem"
        let site = try await Self.site("\(people)\n\(Site.permissions)", http: tls + " }")
        try await site.certify("lin", by: "ca", names: "email:lin@example.com")
        try await site.certify("oli", by: "ca", names: "URI:spiffe://example.com/oli")
        try await site.certify("both", by: "ca", names: "email:lin@example.com,URI:spiffe://example.com/oli")
        try await site.certify("other-ca")
        try await site.certify("foreign", by: "other-ca", names: "email:lin@example.com")
        let daemon = try await site.serve()
        defer { daemon.signal(SIGKILL) }
        for holder in [nil, "both", "server"] {
            #expect(try await site.curl("/api/v1/me", as: holder).output.hasPrefix("HTTP/1.1 401"))
        }
        #expect(try await site.curl("/api/v1/me", as: "foreign").status != 0)
        // The second connection resumes the TLS session of the first.
        let twice = try await site.curl(
            "/api/v1/me",
            as: "lin",
            "-H",
            "Connection: close",
            site.secureAddress + "/api/v1/me"
        )
        #expect(twice.output.ranges(of: "\"name\":\"lin\"").count == 2, "\(twice)")

        let start = "/api/v1/runbooks/clean/start"
        let crossSite = try await site.curl(start, as: "oli", "-d", "{}", "-H", "Origin: https://other.example.com")
        #expect(crossSite.output.hasPrefix("HTTP/1.1 401"))
        let started = try await site.curl(start, as: "oli", "-d", "{}").output
        let run = String(try #require(started.firstMatch(of: /"run":"([^"]+)"/)).1)
        try await daemon.writes("Clean the cache?")
        let approve = ["approve", run, "--server", site.secureAddress, "--ca-file", site.file("ca.pem")]
        let first = try await Selfheal.run(
            approve + ["--cert-file", site.file("lin.pem"), "--key-file", site.file("lin.key")]
        )
        #expect(first.status == 0, "\(first)")
        #expect(try await Selfheal.run(approve, environment: ["SELFHEAL_TOKEN": site.token(for: "lin")]).status == 1)

        let jar = site.file("cookies")
        let page = try await site.curl("/login", as: "lin", "-c", jar).output
        let form = "certificate=yes&token=\(Site.Page(status: 200, html: page, headers: []).field("token"))"
        #expect(try await site.curl("/login", "-b", jar, "-d", form).output.hasPrefix("HTTP/1.1 401"))
        #expect(
            try await site.curl("/login", as: "lin", "-b", jar, "-c", jar, "-d", form).output.hasPrefix("HTTP/1.1 303")
        )
        #expect(try await site.curl("/", "-b", jar).output.contains("<span id=\"user\">lin<"))

        // Without lin's entry, neither the certificate nor its session works.
        try site.configure(Site.people, http: tls + ", require_client_certificate: true }")
        try await daemon.writes("reloaded")
        #expect(try await site.curl("/api/v1/me", as: "lin", "-b", jar).output.hasPrefix("HTTP/1.1 401"))
        #expect(try await site.curl("/health").status != 0)
        let accesses = try await site.auditRecords(after: daemon).map { $0["details"]?["via"] }
        #expect(accesses.contains("certificate lin@example.com"))
    }

    @Test func `doctor reports an expiring certificate, and the listener stays closed until its key is back`()
        async throws
    {
        let site = try await Self.site(Site.people)
        try await site.certify("server", by: "ca", days: 3)
        // In the second of its issue, the certificate still has three whole days.
        let issued = Int(Date.now.timeIntervalSince1970)
        try await waitUntil("the next second") { Int(Date.now.timeIntervalSince1970) > issued }
        let report = try await site.project.run("doctor", "--timeout", "1s", "--format", "json")
        #expect(report.status == 1 && report.output.contains("server.pem' expires in 2 days"), "\(report)")
        try FileManager.default.moveItem(atPath: site.file("server.key"), toPath: site.file("moved.key"))
        let daemon = try Running(site.project.arguments(["serve"]))
        defer { daemon.signal(SIGKILL) }
        try await daemon.writes("server.key")
        try FileManager.default.moveItem(atPath: site.file("moved.key"), toPath: site.file("server.key"))
        try await daemon.writes("with TLS")
    }
}
