// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CurlTransfer
import Foundation
import RunVocabulary
import ServerFixtures
import TestSupport
import Testing

/// A real Vault in development mode on loopback, as an OpenID Connect provider that enforces PKCE and the redirect address.
final class Vault {
    /// The program, from the `PATH` or from where `scripts/packages test` installs it.
    static let program: String? = {
        let path = (ProcessInfo.processInfo.environment["PATH"] ?? "").split(separator: ":").map(String.init)
        return (path + ["\(Selfheal.repository)/.build/vault/bin"]).map { "\($0)/vault" }
            .first(where: FileManager.default.isExecutableFile)
    }()

    struct User {
        let subject: String
        let token: String
    }

    private let listener: ClosedPort
    private let process: Running
    private let transfer = CurlTransfer()

    private var address: String { "http://127.0.0.1:\(self.listener.port)" }
    var issuer: String { "\(self.address)/v1/identity/oidc/provider/default" }

    init() async throws {
        self.listener = try ClosedPort()
        let options = [
            "-dev", "-dev-no-store-token", "-dev-root-token-id=root",
            "-dev-listen-address=127.0.0.1:\(self.listener.port)",
        ]
        self.process = try Running(["server"] + options, program: try #require(Self.program))
        try await self.process.writes("Development mode should NOT")
        try await self.call("sys/auth/userpass", ["type": "userpass"])
        try await self.call("identity/oidc/scope/groups", ["template": #"{"groups":{{identity.entity.groups.names}}}"#])
        try await self.call(
            "identity/oidc/provider/default",
            ["scopes_supported": ["groups"], "allowed_client_ids": ["*"]]
        )
    }

    deinit {
        self.process.signal(SIGKILL)
    }

    /// Calls Vault's API; a request with a body is a POST.
    @discardableResult
    func call(_ path: String, _ body: JSON? = nil, as token: String = "root") async throws -> JSON {
        let request = HTTPRequest(
            method: body == nil ? "GET" : "POST",
            url: "\(self.address)/v1/\(path)",
            headers: [HTTPHeader("X-Vault-Token", token)],
            body: body?.bytes,
            timeout: .seconds(120)
        )
        let response = try await self.transfer.perform(request)
        try #require(response.status < 300, "\(path): \(String(decoding: response.body, as: UTF8.self))")
        return (try? JSON(parsing: response.body)) ?? .null
    }

    /// Registers a client, and returns its keys for `security.oidc`.
    func register(_ site: Site, type: String) async throws -> String {
        let redirect = JSON.string("\(site.address)/login/oidc/callback")
        let path = "identity/oidc/client/\(type)"
        try await self.call(
            path,
            ["redirect_uris": [redirect], "assignments": ["allow_all"], "client_type": .string(type)]
        )
        let client = try #require(try await self.call(path)["data"])
        let keys = ["client_id", "client_secret"].compactMap { key in client[key].map { "\(key): \($0.text)" } }
        return (keys + ["issuer: '\(self.issuer)'", "scopes: [groups]"]).joined(separator: ", ")
    }

    func user(_ name: String) async throws -> User {
        try await self.call("auth/userpass/users/\(name)", ["password": "not a secret"])
        let login = try await self.call("auth/userpass/login/\(name)", ["password": "not a secret"])["auth"]
        return User(
            subject: try #require(login?["entity_id"]?.stringValue),
            token: try #require(login?["client_token"]?.stringValue)
        )
    }

    func setMembers(of group: String, to users: [User]) async throws {
        try await self.call(
            "identity/group/name/\(group)",
            ["member_entity_ids": .array(users.map { .string($0.subject) })]
        )
    }

    /// Does what Vault's sign-in page does with an authorization URL, and returns the path to which it sends the browser.
    func authorize(_ url: String, as user: User) async throws -> String {
        let answer = try await self.call(
            "identity/oidc/provider/default/authorize\(url.drop { $0 != "?" })",
            as: user.token
        )
        return
            "/login/oidc/callback?code=\(answer["code"]?.stringValue ?? "")&state=\(answer["state"]?.stringValue ?? "")"
    }
}
