// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CurlTransfer
import RunPlan
import RunVocabulary
import SelfhealConfiguration
import Synchronization

/// Logs in to Vault, keeps the token valid, and sends requests with it.
final class VaultSession: Sendable {
    struct Reply {
        let status: Int
        let json: JSON
        /// The secrets that the request held.
        let secrets: [Secret<String>]

        /// Vault has no code for this, and its own client also reads the text.
        var isSealed: Bool {
            self.status == 503 && self.json["errors"]?[0]?.stringValue?.hasPrefix("Vault is sealed") == true
        }

        /// Whether the same request may succeed in a moment, as when a standby has not caught up (412).
        var isTemporary: Bool {
            [412, 429, 500, 502, 503, 504].contains(self.status) && !self.isSealed
        }

        /// Returns the body of a successful reply.
        func body(_ purpose: String) throws(SourceFailure) -> JSON {
            guard !self.isSealed else {
                throw SourceFailure(.outage, "Vault is sealed (status 503); unseal it with 'vault operator unseal'")
            }
            guard self.status == 200 else {
                let errors = (self.json["errors"]?.arrayValue ?? []).compactMap(\.stringValue).joined(separator: ", ")
                throw SourceFailure(
                    "Vault refused \(purpose)",
                    status: self.status,
                    detail: errors,
                    hiding: self.secrets
                )
            }
            return self.json
        }
    }

    private static let lookUp = "auth/token/lookup-self"
    /// The pauses before the repetitions of a request.
    private static let retryPauses: [Duration] = [.milliseconds(250), .seconds(1)]

    private let settings: VaultSettings
    private let transfer: CurlTransfer
    /// The token of the last login.
    private let issued = Mutex<Secret<String>?>(nil)

    init(_ settings: VaultSettings, over transfer: CurlTransfer) {
        self.settings = settings
        self.transfer = transfer
    }

    private var canLogIn: Bool {
        if case .token = self.settings.login { false } else { true }
    }

    /// Sends a request, which is a POST if it has a body, and repeats it after a new login if the token has ended.
    func call(_ path: String, _ body: JSON? = nil) async throws(SourceFailure) -> Reply {
        let isNew = self.issued.withLock { $0 == nil }
        let token = try await self.token()
        let reply = try await self.send(path, body, token: token)
        // An ended token and a forbidden path have the same status, and only the first is worth another login.
        guard reply.status == 403, !isNew, try await self.send(Self.lookUp, nil, token: token).status == 403 else {
            return reply
        }
        return try await self.send(path, body, token: try await self.logIn())
    }

    /// Renews or replaces the token once half of its lifetime has passed, and returns the time until the next check.
    func renew() async throws(SourceFailure) -> Milliseconds? {
        let token = try await self.call(Self.lookUp).body("the token")["data"]
        guard let lifetime = token?["creation_ttl"]?.intValue, (1...Int64(Int32.max)).contains(lifetime),
            var left = token?["ttl"]?.intValue
        else {
            return nil
        }
        if left <= lifetime / 2, token?["renewable"]?.boolValue == true {
            // Vault reports success even if the token's maximum lifetime cuts the renewal short.
            let reply = try await self.call("auth/token/renew-self", [:])
            left = reply.json["auth"]?["lease_duration"]?.intValue ?? left
        }
        if left <= lifetime / 2, self.canLogIn {
            _ = try await self.logIn()
        }
        return Milliseconds(lifetime * 1_000 / 6)
    }

    private func token() async throws(SourceFailure) -> Secret<String> {
        if let token = self.issued.withLock({ $0 }) {
            return token
        }
        return try await self.logIn()
    }

    private func logIn() async throws(SourceFailure) -> Secret<String> {
        let (mount, secret, body): (String, Secret<String>, JSON)
        switch self.settings.login {
        case .token(let source): return try source.credential("the token for Vault")
        case .appRole(let path, let role, let source):
            mount = path
            secret = try source.credential("the secret id for Vault")
            body = ["role_id": .string(role), "secret_id": .string(secret.reveal())]
        case .kubernetes(let path, let role, let file):
            mount = path
            secret = try SecretSource.file(file).credential("the service account's token")
            body = ["role": .string(role), "jwt": .string(secret.reveal())]
        }
        let reply = try await self.send("auth/\(mount)/login", body, token: nil, holding: [secret])
        let answer: JSON
        do {
            answer = try reply.body("the login at 'auth/\(mount)'")
        } catch {
            throw SourceFailure(.outage, error.message)
        }
        guard let token = answer["auth"]?["client_token"]?.stringValue.map({ Secret($0) }) else {
            throw SourceFailure(.outage, "the reply to the login at 'auth/\(mount)' has no token; check 'vault.url'")
        }
        self.issued.withLock { $0 = token }
        return token
    }

    private func send(
        _ path: String,
        _ body: JSON?,
        token: Secret<String>?,
        holding secrets: [Secret<String>] = []
    ) async throws(SourceFailure) -> Reply {
        let headers = [
            HTTPHeader("X-Vault-Request", "true"), token.map { HTTPHeader("X-Vault-Token", $0.reveal()) },
            self.settings.namespace.map { HTTPHeader("X-Vault-Namespace", $0) },
            body.map { _ in HTTPHeader("Content-Type", "application/json") },
        ]
        let request = HTTPRequest(
            method: body.map { _ in "POST" } ?? "GET",
            url: "\(self.settings.url)/v1/\(path)",
            headers: headers.compactMap { $0 },
            body: body?.bytes,
            timeout: self.settings.caching.timeout.duration,
            tls: self.settings.tls
        )
        var pauses = Self.retryPauses[...]
        while true {
            let response = try await self.transfer.ask("Vault", request)
            let reply = Reply(
                status: response.status,
                json: (try? JSON(parsing: response.body)) ?? .null,
                secrets: secrets + (token.map { [$0] } ?? [])
            )
            guard reply.isTemporary, let pause = pauses.popFirst(), (try? await Task.sleep(for: pause)) != nil else {
                return reply
            }
        }
    }
}
