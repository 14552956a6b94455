// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CurlTransfer
import Foundation
import RunVocabulary
import ServerFixtures
import TestSupport
import Testing

@Suite struct NetworkTests {
    private static func via(_ addresses: String) -> [HTTPHeader] {
        [HTTPHeader("X-Forwarded-For", addresses), HTTPHeader("X-Forwarded-Proto", "https")]
    }

    @Test func `forwarding headers count only from a trusted proxy, and the audit log has the address`() async throws {
        let rules =
            "access_control: { allowed_networks: [10.0.0.0/8, 127.0.0.1], denied_networks: [0.0.0.0/0, 10.6.0.0/16] }"
        let site = try Site("\(Site.people)\nsecurity: { network: { \(rules) } }")
        let token = try await site.token(for: "lin")
        let daemon = try await site.serve()
        defer { daemon.signal(SIGKILL) }
        #expect(try await site.call("/me", as: token, headers: Self.via("192.0.2.1")).status == 200)
        let direct = try await site.page("/login", as: Site.Visitor(), headers: Self.via("10.0.0.1"))
        #expect(!direct.header("set-cookie").contains("Secure") && direct.header("strict-transport-security").isEmpty)

        try site.configure("\(Site.people)\nsecurity: { network: { trusted_proxies: [127.0.0.1], \(rules) } }")
        try await daemon.writes("reloaded")
        for (hops, status) in [
            ("192.0.2.1, 10.0.0.7", 200), ("10.0.0.7, 192.0.2.1", 403), ("10.6.0.1", 403), ("x", 400),
        ] {
            let answer = try await site.call("/me", as: token, headers: Self.via(hops))
            #expect(answer.status == status && (status == 200 || answer.type == "application/problem+json"), "\(hops)")
        }
        #expect(try await site.page("/metrics", as: Site.Visitor(), headers: Self.via("192.0.2.1")).status == 403)
        let proxied = try await site.page("/login", as: Site.Visitor(), headers: Self.via("10.0.0.1"))
        #expect(proxied.header("set-cookie").contains("Secure") && !proxied.header("strict-transport-security").isEmpty)

        let records = try await site.auditRecords(after: daemon)
        #expect(records.compactMap { $0["details"]?["address"] } == ["127.0.0.1", "10.0.0.7"])
        #expect(records.compactMap { $0["details"]?["addresses"] } == ["10.6.0.1: 1; 127.0.0.1: 1; 192.0.2.1: 2"])
    }

    @Test func `a client over its rate gets status 429, and others and health checks do not`() async throws {
        let limit = "rate_limiting: { requests_per_minute: 1, burst_size: 3 }"
        let site = try Site("\(Site.people)\nsecurity: { network: { trusted_proxies: [127.0.0.1], \(limit) } }")
        let daemon = try await site.serve()
        defer { daemon.signal(SIGKILL) }
        var pages: [Site.Page] = []
        // The addresses of one /64 are one client.
        for number in 1...4 {
            pages.append(try await site.page("/login", as: Site.Visitor(), headers: Self.via("2001:db8::\(number)")))
        }
        #expect(pages.map(\.status) == [200, 200, 200, 429])
        #expect((1...60).contains(Int(pages[3].header("retry-after")) ?? 0))
        #expect(try await site.call("/me", as: nil, headers: Self.via("2001:db8::1")).json["status"] == 429)
        #expect(try await site.page("/health", as: Site.Visitor(), headers: Self.via("2001:db8::1")).status == 200)
        #expect(try await site.page("/login", as: Site.Visitor(), headers: Self.via("2001:db8:1::1")).status == 200)
    }

    @Test func `the refusals of a signed-in caller cannot flood the audit log`() async throws {
        let site = try Site()
        let token = try await site.token(for: "vic")
        let daemon = try await site.serve()
        defer { daemon.signal(SIGKILL) }
        for _ in 0..<100 {
            #expect(try await site.call("/nodes", as: token).status == 403)
        }
        let refusals = try await site.auditRecords(after: daemon).filter { $0["kind"] == "access.refused" }
        // The summary of each minute starts the count again.
        #expect(refusals.count <= 62 && refusals.allSatisfy { $0["actor"] == "vic" })
        let counts: [String] = refusals.map { $0["details"]?["count"]?.stringValue ?? "1" }
        let total: Int = counts.compactMap { Int($0) }.reduce(0, +)
        #expect(total == 100)

        let command =
            ["-c", "exec \"$0\" \"$@\" >/dev/full", Selfheal.path] + site.project.arguments(["audit", "export"])
        let full = try await Running(command, program: "/bin/sh").end()
        #expect(
            full.status == 3 && full.complaint.hasPrefix("cannot write to standard output: No space left"),
            "\(full)"
        )
    }
}
