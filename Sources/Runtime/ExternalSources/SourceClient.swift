// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CurlTransfer
import RunPlan
import RunVocabulary
import SecretSources

/// The unit that is read from a server and cached.
enum Resource: Hashable, Sendable {
    /// The login; reading it checks the server and renews the token.
    case session
    /// A secret of Vault with all its keys, so that a user and a password change together, or a key of Consul.
    case path(String)
    case certificate(CertificateRequest)
}

/// One value of a resource.
struct Item: Hashable, Sendable {
    let resource: Resource
    /// The key in a secret of Vault; other resources have one value, with an empty name.
    var field = ""

    static let session = Item(resource: .session)
}

extension ExternalKey {
    var item: Item {
        switch self {
        case .vault(let path, let key): Item(resource: .path(path), field: key)
        case .consul(let key): Item(resource: .path(key))
        }
    }
}

/// A server's answer.
struct Reading: Sendable {
    var fields: [String: Secret<String>] = ["": Secret("")]
    /// The time for which it is valid, if that is not the lifetime of the cache.
    var lifetime: Milliseconds?
    /// The latest time at which it must be read again.
    var refresh: Milliseconds?
}

struct SourceFailure: Error, Sendable {
    enum Kind {
        /// The server or the login fails, so other requests would fail too.
        case outage
        /// Only this request fails.
        case refused
        /// The value does not exist, so a cached one must not be used.
        case missing
    }

    let kind: Kind
    /// A text without secrets.
    let message: String

    init(_ kind: Kind, _ message: String) {
        self.kind = kind
        self.message = message
    }
}

/// The protocol of Vault or Consul; a cache makes one call at a time.
protocol SourceClient: Sendable {
    func read(_ resource: Resource) async throws(SourceFailure) -> Reading
}

extension CurlTransfer {
    func ask(_ server: String, _ request: HTTPRequest) async throws(SourceFailure) -> HTTPResponse {
        do {
            return try await self.perform(request)
        } catch {
            let kind: SourceFailure.Kind = error.code == .tooLarge ? .refused : .outage
            throw SourceFailure(kind, "the request to \(server) failed: \(error.message)")
        }
    }
}

extension SourceFailure {
    private static let detailLimit = 200

    /// Describes an unexpected status; `detail` is the server's own text, which may quote the secrets that were sent.
    init(_ what: String, status: Int, detail: String, hiding secrets: [Secret<String>]) {
        var detail = detail
        for secret in secrets where !secret.reveal().isEmpty {
            detail.replace(secret.reveal(), with: "\(secret)")
        }
        let words = detail.plainLine.prefix(Self.detailLimit)
        let isOutage = (300..<400).contains(status) || [412, 429, 502, 503, 504].contains(status)
        self.init(
            isOutage ? .outage : .refused,
            "\(what) (status \(status)\(words.isEmpty ? "" : ": ")\(words))"
        )
    }
}

extension SecretSource {
    /// Reads a credential for a server; container platforms mount such files readable for all users.
    func credential(_ what: String) throws(SourceFailure) -> Secret<String> {
        do {
            return try SecretReading.read(self, evenIfExposed: true)
        } catch {
            throw SourceFailure(.outage, "\(what) is unavailable: \(error.message)")
        }
    }
}
