// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CurlTransfer
import Foundation
import RunVocabulary
import ServerFixtures
import TestSupport
import Testing

@Suite struct SingleSignOnTests {
    /// Goes to the provider and back; `change` edits the authorization URL on the way.
    private static func signIn(
        _ user: Vault.User,
        _ vault: Vault,
        _ site: Site,
        change: (String) -> String = { $0 }
    ) async throws -> Site.Page {
        let start = try await site.page("/login/oidc", as: Site.Visitor())
        try #require(start.status == 303, "\(start.html)")
        let callback = try await vault.authorize(change(start.header("location")), as: user)
        return try await site.page(callback, as: Site.Visitor(cookie: start.cookie))
    }

    private static func session(_ user: Vault.User, _ vault: Vault, _ site: Site) async throws -> Site.Visitor {
        let page = try await self.signIn(user, vault, site)
        try #require(page.status == 303, "\(page.html)")
        var visitor = Site.Visitor(cookie: page.cookie)
        visitor.token = try await site.page("/runbooks", as: visitor).field("token")
        return visitor
    }

    @Test(.enabled(if: Vault.program != nil && Site.hasProxy, "needs Vault and nginx; see scripts/packages"))
    func `users of a real provider sign in, get the roles of their groups, and have one vote`() async throws {
        let (vault, site) = (try await Vault(), try Site(hasSubPath: true))
        let proxy = try await site.serveProxy()
        defer { proxy.signal(SIGKILL) }
        let (lin, max, guest) = (
            try await vault.user("lin"), try await vault.user("max"), try await vault.user("guest")
        )
        let client = try await vault.register(site, type: "confidential")
        func configure(_ client: String, without removed: String = "nobody") throws {
            let people = [
                "{ name: oli, roles: [starter] }", "{ name: ada, roles: [sre] }",
                "{ name: lin, roles: [sre], oidc_subject: '\(lin.subject)' }",
                "{ name: max, oidc_subject: '\(max.subject)' }",
            ].filter { !$0.contains("name: \(removed)") }
            try site.configure(
                "people: [\(people.joined(separator: ", "))]\n\(Site.permissions)\n  oidc: { \(client), groups: { oncall: sre } }"
            )
        }
        try configure(client)
        let daemon = try await site.serve()
        defer { daemon.signal(SIGKILL) }
        let (run, digest) = try await site.runAtGate()
        let ada = try await site.token(for: "ada")
        func vote(_ visitor: Site.Visitor) async throws -> Int {
            try await site.page(
                "/runs/\(run)/vote",
                ["step": "ask", "digest": digest, "decision": "granted"],
                as: visitor
            ).status
        }
        func approvers() async throws -> JSON? {
            try await site.call("/runs/\(run)", as: ada).json["gates"]?[0]?["approved_by"]
        }
        #expect(try await site.page("/login", as: Site.Visitor()).html.contains("login/oidc"))

        // The provider refuses another PKCE challenge, and the daemon another nonce or state.
        for (name, reason) in [("code_challenge", "invalid_grant"), ("nonce", "nonce"), ("state", "another sign-in")] {
            let page = try await Self.signIn(lin, vault, site) { $0.replacing("&\(name)=", with: "&\(name)=A") }
            #expect(page.status == 403 && page.html.contains(reason), "\(page.html)")
        }
        let start = try await site.page("/login/oidc", as: Site.Visitor())
        let callback = try await vault.authorize(start.header("location"), as: lin)
        for (cookie, status) in [("", 403), (start.cookie, 303), (start.cookie, 403)] {
            #expect(try await site.page(callback, as: Site.Visitor(cookie: cookie)).status == status)
        }

        // A user who is not listed needs a mapped group, and can only read.
        #expect(try await Self.signIn(guest, vault, site).status == 403)
        try await vault.setMembers(of: "oncall", to: [max, guest])
        let reader = try await Self.session(guest, vault, site)
        #expect(try await site.page("/runs/\(run)", as: reader).status == 200)
        #expect(try await vote(reader) == 403)

        // The vote of max depends on the group, and is void once a sign-in shows that max has left it.
        let member = try await Self.session(max, vault, site)
        #expect(try await vote(member) == 303)
        #expect(try await approvers() == ["max"])
        try await vault.setMembers(of: "oncall", to: [guest])
        try await vault.call("identity/oidc/key/default/rotate", [:])
        #expect(try await Self.signIn(max, vault, site).status == 303)
        #expect(try await approvers() == [])
        #expect(try await vote(member) == 403)

        let listed = try await Self.session(lin, vault, site)
        #expect(try await vote(listed) == 303)
        #expect(try await site.remote("approve", run, as: site.token(for: "lin")).status == 1)
        #expect(try await approvers() == ["lin"])
        try configure(try await vault.register(site, type: "public"), without: "lin")
        try await daemon.writes("reloaded")
        #expect(try await approvers() == [])
        #expect(try await site.page("/", as: listed).header("location").hasSuffix("login"))

        try await vault.setMembers(of: "oncall", to: [max])
        #expect(try await vote(Self.session(max, vault, site)) == 303)
        #expect(try await site.remote("approve", run, as: ada).status == 0)
        try await daemon.writes("ended as succeeded")
    }

    @Test func `while the provider is down, the page says so and sign-in links still work`() async throws {
        let provider = try ClosedPort()
        let site = try Site(
            "\(Site.people)\nsecurity: { oidc: { issuer: 'http://127.0.0.1:\(provider.port)', client_id: a } }"
        )
        let daemon = try await site.serve()
        defer { daemon.signal(SIGKILL) }
        let page = try await site.page("/login/oidc", as: Site.Visitor())
        #expect(page.status == 503 && page.html.contains(":\(provider.port)"), "\(page.html)")
        #expect(try await site.page("/", as: site.signIn("lin")).status == 200)
    }
}
