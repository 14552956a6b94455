// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import JWTKit
import RunVocabulary
import ServerFixtures
import Synchronization
import TestSupport
import Testing

/// Signs in with the examples of docs/production/security.md, through a mock that sends each provider's claims.
@Suite struct IdentityProviderTests {
    private struct Claims: JWTPayload {
        let json: JSON

        init(_ json: JSON) { self.json = json }
        init(from decoder: any Decoder) throws { self.json = try JSON(from: decoder) }
        func encode(to encoder: any Encoder) throws { try self.json.encode(to: encoder) }
        func verify(using algorithm: some JWTAlgorithm) {}
    }

    private final class Documents: Sendable {
        let byPath = Mutex<[String: JSON]>([:])
        let exchange = Mutex("")
    }

    /// A daemon with one example's settings, and its provider.
    private struct Setup {
        let site: Site
        let daemon: Running
        let server: ScriptedServer
        let documents = Documents()
        let key = ES256PrivateKey()

        var issuer: String { "http://127.0.0.1:\(self.server.port)" }

        init(_ heading: String) async throws {
            let page = try String(contentsOfFile: "\(Selfheal.repository)/docs/production/security.md", encoding: .utf8)
            let section = try #require(page.components(separatedBy: "### Using \(heading)\n").dropFirst().first)
            let example = section.components(separatedBy: "```")[1].dropFirst("yaml\n".count)
            let documents = self.documents
            let server = try ScriptedServer { connection, _ in
                while let request = connection.request() {
                    let path = String(request.head[0].split(separator: " ")[1])
                    if path == "/token" {
                        documents.exchange.withLock { $0 = request.text }
                    }
                    connection.answer("200 OK", body: documents.byPath.withLock { $0[path]?.text } ?? "")
                }
            }
            let settings = String(example).replacing(/issuer: \S+/, with: "issuer: http://127.0.0.1:\(server.port)")
            let site = try Site(settings, files: ["oidc-secret": "a-secret-of-the-client"])
            self.server = server
            self.site = site
            self.daemon = try await site.serve()
        }

        func stop() {
            self.daemon.signal(SIGKILL)
            self.server.stop()
        }

        /// Signs in; the claims replace the usual ones, and without `access` the access token is opaque.
        func signIn(
            id: JSON = [:],
            info: JSON = [:],
            access: JSON? = nil,
            accessKey: ES256PrivateKey? = nil,
            code: String = "c",
            scope: String? = nil
        ) async throws -> Site.Page {
            let (point, issuer) = (try #require(self.key.parameters), self.issuer)
            let discovery: JSON = [
                "issuer": .string(issuer), "authorization_endpoint": "\(issuer)/authorize",
                "token_endpoint": "\(issuer)/token", "jwks_uri": "\(issuer)/keys",
                "userinfo_endpoint": "\(issuer)/info",
            ]
            let key: JSON = ["kty": "EC", "crv": "P-256", "kid": "k", "x": .string(point.x), "y": .string(point.y)]
            self.documents.byPath.withLock {
                $0 = ["/.well-known/openid-configuration": discovery, "/keys": ["keys": [key]]]
            }
            let start = try await self.site.page("/login/oidc", as: Site.Visitor())
            let items = try #require(URLComponents(string: start.header("location"))?.queryItems, "\(start.html)")
            let asked = { (name: String) in items.first { $0.name == name }?.value ?? "" }
            #expect(scope == nil || asked("scope") == scope)
            let (now, client) = (Int64(Date().timeIntervalSince1970), JSON.string(asked("client_id")))
            let usual: JSON = [
                "iss": .string(issuer), "sub": "u1", "aud": client, "azp": client, "nonce": .string(asked("nonce")),
                "iat": .int(now), "exp": .int(now + 300),
            ]
            func merged(_ own: JSON) -> JSON {
                .object((usual.members ?? []).filter { own[$0.name] == nil } + (own.members ?? []))
            }
            func signed(_ own: JSON, by key: ES256PrivateKey) async throws -> JSON {
                .string(try await JWTKeyCollection().add(ecdsa: key, kid: "k").sign(Claims(merged(own)), kid: "k"))
            }
            var accessToken = JSON.string("opaque")
            if let access {
                accessToken = try await signed(access, by: accessKey ?? self.key)
            }
            let tokens: JSON = ["id_token": try await signed(id, by: self.key), "access_token": accessToken]
            let userInfo = merged(info)
            self.documents.byPath.withLock { $0.merge(["/token": tokens, "/info": userInfo]) { $1 } }
            let callback = "/login/oidc/callback?code=\(code)&state=\(asked("state"))"
            return try await self.site.page(callback, as: Site.Visitor(cookie: start.cookie))
        }

        func expectSession(_ page: Site.Page) async throws {
            try #require(page.status == 303, "\(page.html)")
            #expect(try await self.site.page("/runs", as: Site.Visitor(cookie: page.cookie)).status == 200)
        }

        func expectRefusal(_ page: Site.Page, _ reason: String) {
            #expect(page.status == 403 && page.html.contains(reason), "\(page.html)")
        }
    }

    @Test func `the realm roles of Keycloak are read from the ID token or a signed access token`() async throws {
        let setup = try await Setup("Keycloak")
        defer { setup.stop() }
        let roles: JSON = ["roles": ["offline_access", "oncall"]]
        try await setup.expectSession(setup.signIn(id: ["realm_access": roles], scope: "openid"))
        try await setup.expectSession(setup.signIn(access: ["realm_access": roles, "aud": "account"]))
        for claim in ["sub", "azp", "iss"] {
            let access = JSON.object([JSONMember("realm_access", roles), JSONMember(claim, "another")])
            setup.expectRefusal(try await setup.signIn(access: access), "did not send")
        }
        let forged = try await setup.signIn(access: ["realm_access": roles], accessKey: ES256PrivateKey())
        setup.expectRefusal(forged, "realm_access.roles")
        setup.expectRefusal(try await setup.signIn(id: ["realm_access": ["roles": roles]]), "is an object")
        try await setup.daemon.writes("the claim 'realm_access.roles' is an object")
    }

    @Test func `a long code of Entra ID is exchanged, and its group overage is named`() async throws {
        let setup = try await Setup("Entra ID")
        defer { setup.stop() }
        let code = "1.AXoA" + String(repeating: "c", count: 7_000)
        let groups: JSON = ["groups": ["0760b6cf-170e-4a14-91b3-4b78e0739963"]]
        try await setup.expectSession(setup.signIn(id: groups, code: code, scope: "openid profile"))
        #expect(setup.documents.exchange.withLock { $0 }.contains("code=\(code)&"))
        let overage: JSON = [
            "_claim_names": ["groups": "src1"], "_claim_sources": ["src1": ["endpoint": "https://graph.invalid/"]],
        ]
        setup.expectRefusal(try await setup.signIn(id: overage), "group overage")
        try await setup.daemon.writes("group overage")
    }

    @Test func `the Workspace domain of Google serves as a group`() async throws {
        let setup = try await Setup("Google")
        defer { setup.stop() }
        try await setup.expectSession(setup.signIn(id: ["hd": "example.com"], code: "4%2F0AX", scope: "openid email"))
        #expect(setup.documents.exchange.withLock { $0 }.contains("code=4%2F0AX&"))
        setup.expectRefusal(try await setup.signIn(id: ["hd": "example.org"]), "example.org")
        setup.expectRefusal(try await setup.signIn(id: ["email": "ada@example.com"]), "did not send")
    }

    @Test func `the groups of Okta are read from the user info`() async throws {
        let setup = try await Setup("Okta")
        defer { setup.stop() }
        try await setup.expectSession(setup.signIn(info: ["groups": ["Everyone", "On-call"]], scope: "openid groups"))
        setup.expectRefusal(try await setup.signIn(info: ["groups": ["Everyone"]]), "Everyone")
        setup.expectRefusal(try await setup.signIn(info: ["groups": ["On-call"], "sub": "u2"]), "another user")
    }
}
