// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CurlTransfer
import Foundation
import RunVocabulary
import ServerFixtures
import TestSupport
import Testing

/// A real Vault in development mode on loopback, with the policy of the documentation.
final class VaultServer {
    /// The program, from the `PATH` or from where `scripts/packages test` installs it.
    static let program: String? = {
        let path = (ProcessInfo.processInfo.environment["PATH"] ?? "").split(separator: ":").map(String.init)
        return (path + ["\(Selfheal.repository)/.build/vault/bin"]).map { "\($0)/vault" }
            .first(where: FileManager.default.isExecutableFile)
    }()

    let url: String
    /// The file of the server's certificate authority, if it uses TLS.
    let authorities: String?
    private let files: Project
    private let listener: ClosedPort
    private let process: Running
    private let transfer = CurlTransfer()

    init(isEncrypted: Bool = false) async throws {
        self.files = try Project(["vault.hcl": "disable_mlock = true\nreporting { license { enabled = false } }"])
        self.listener = try ClosedPort()
        self.url = "http\(isEncrypted ? "s" : "")://127.0.0.1:\(self.listener.port)"
        self.authorities = isEncrypted ? "\(self.files.directory)/vault-ca.pem" : nil
        let options = [
            "server", "-dev-no-store-token", "-dev-root-token-id=root", "-config=\(self.files.directory)/vault.hcl",
            "-dev-listen-address=127.0.0.1:\(self.listener.port)",
        ]
        let mode = isEncrypted ? ["-dev-tls", "-dev-tls-cert-dir=\(self.files.directory)"] : ["-dev"]
        self.process = try Running(options + mode, program: try #require(Self.program))
        try await self.process.writes("Development mode should NOT")
        try await self.call("sys/policies/acl/selfheal", ["policy": .string(try Manual.blocks("hcl")[0])])
    }

    deinit {
        self.process.signal(SIGKILL)
    }

    /// Calls the API as root; a request with a body is a POST.
    @discardableResult
    func call(_ path: String, _ body: JSON? = nil, method: String? = nil) async throws -> JSON {
        let request = HTTPRequest(
            method: method ?? body.map { _ in "POST" } ?? "GET",
            url: "\(self.url)/v1/\(path)",
            headers: [HTTPHeader("X-Vault-Token", "root")],
            body: body?.bytes,
            timeout: .seconds(120),
            tls: TLSOptions(authorities: self.authorities)
        )
        let response = try await self.transfer.perform(request)
        guard response.status < 300 else {
            throw Failure(description: "\(path): \(String(decoding: response.body, as: UTF8.self))")
        }
        return (try? JSON(parsing: response.body)) ?? .null
    }

    struct Failure: Error, CustomStringConvertible {
        let description: String
    }

    /// Writes `secret/selfheal/NAME`; the engine refuses requests for a moment after its start.
    func put(_ name: String, _ fields: JSON) async throws {
        try await waitUntil("Vault to store a secret") {
            (try? await self.call("secret/data/selfheal/\(name)", ["data": fields])) != nil
        }
    }

    func seal() async throws {
        try await self.call("sys/seal", [:])
    }

    func unseal() async throws {
        let key = try #require(self.process.output.firstMatch(of: /Unseal Key: (\S+)/)).1
        try await self.call("sys/unseal", ["key": .string(String(key))])
    }

    /// Lets connections succeed without an answer.
    func suspend() {
        self.process.signal(SIGSTOP)
    }

    func token(ttl: String = "1h") async throws -> String {
        let answer = try await self.call("auth/token/create", ["policies": ["selfheal"], "ttl": .string(ttl)])
        return try #require(answer["auth"]?["client_token"]?.stringValue)
    }

    /// Returns the section `vault` with a new token, which it writes to the project's file `token`.
    func section(for project: Project, _ more: String = "") async throws -> String {
        try project.write("token", try await self.token())
        return "vault: { url: '\(self.url)', token: '${file:token}', \(more) }"
    }

    /// Returns the section `vault` for a new AppRole, whose secret id it writes to the project's file `secret-id`.
    func appRole(for project: Project, ttl: String = "1h", maxTTL: String = "1h", _ more: String) async throws -> String
    {
        let role = "auth/approle/role/selfheal"
        try await self.call("sys/auth/approle", ["type": "approle"])
        try await self.call(
            role,
            ["token_policies": ["selfheal"], "token_ttl": .string(ttl), "token_max_ttl": .string(maxTTL)]
        )
        let id = try #require(try await self.call("\(role)/role-id")["data"]?["role_id"]?.stringValue)
        let secret = try await self.call("\(role)/secret-id", [:])["data"]?["secret_id"]?.stringValue
        try project.write("secret-id", try #require(secret))
        return "vault: { url: '\(self.url)', approle: { role_id: \(id), secret_id: '${file:secret-id}' }, \(more) }"
    }

    /// Starts an sshd that admits only certificates of the role `ssh/sign/selfheal`.
    func sshServer() async throws -> TestServer {
        try await self.call("sys/mounts/ssh", ["type": "ssh"])
        let authority = try await self.call("ssh/config/ca", ["key_type": "ssh-ed25519"])["data"]?["public_key"]
        try self.files.write("ca.pub", try #require(authority?.stringValue))
        try await self.call(
            "ssh/roles/selfheal",
            ["key_type": "ca", "allow_user_certificates": true, "allowed_users": .string(NSUserName()), "ttl": "30m"]
        )
        let directory = self.files.directory
        let server = try await TestServer(options: ["TrustedUserCAKeys \(directory)/ca.pub"], home: directory)
        try FileManager.default.removeItem(at: server.file("authorized_keys"))
        return server
    }
}

/// The code blocks of `docs/integrations/secrets.md`.
enum Manual {
    static func blocks(_ language: String) throws -> [String] {
        try String(contentsOfFile: "\(Selfheal.repository)/docs/integrations/secrets.md", encoding: .utf8)
            .components(separatedBy: "```\(language)\n").dropFirst().map { $0.components(separatedBy: "```")[0] }
    }
}

extension Project {
    func write(_ name: String, _ text: String) throws {
        _ = try Selfheal.write(text + "\n", name, in: self.directory)
    }

    func text(of name: String) -> String {
        (try? String(contentsOfFile: "\(self.directory)/\(name)", encoding: .utf8)) ?? ""
    }

    /// Starts the daemon, which the caller must stop.
    func serve() async throws -> Running {
        let daemon = try Running(self.arguments(["serve", "--format", "json"]))
        try await daemon.says("watched runbooks")
        return daemon
    }
}
