// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import CurlTransfer
package import RunVocabulary
import Synchronization

/// The reason that a sign-in with the identity provider failed.
package struct OIDCFailure: Error, Hashable, Sendable {
    package let message: String
    /// Whether the provider could not be used at all, as opposed to refusing this sign-in.
    package let isUnavailable: Bool

    init(_ message: String, isUnavailable: Bool = false) {
        self.message = message
        self.isUnavailable = isUnavailable
    }
}

/// Our registration with an identity provider.
package struct OIDCRegistration: Hashable, Sendable {
    package var issuer: String
    package var clientID: String
    package var redirectURL: String
    package var algorithms: [String]
    package var clientSecret: Secret<String>?
    package var scopes: [String] = []
    /// The claim with the user's groups, or `nil` if they are not needed.
    package var groupsClaim: String?
    package var tls = TLSOptions()

    package init(issuer: String, clientID: String, redirectURL: String, algorithms: [String]) {
        self.issuer = issuer
        self.clientID = clientID
        self.redirectURL = redirectURL
        self.algorithms = algorithms
    }
}

/// A user whom the provider has authenticated.
package struct OIDCUser: Hashable, Sendable {
    package let subject: String
    package var groups: [String] = []
    /// The reason that the claim with the groups could not be read, and the fix.
    package var groupsProblem: String?
}

/// One sign-in.
///
/// Its state, nonce and PKCE verifier are derived from a random secret in the browser's cookie, so an attempt needs no memory on the server.
package struct OIDCAttempt: Sendable {
    let state: String
    let nonce: String
    let verifier: String

    package init(_ secret: Secret<String>) {
        func derived(_ purpose: String) -> String {
            ContentDigest(of: "OIDC \(purpose) for \(secret.reveal())".utf8).hexadecimal
        }
        (self.state, self.nonce, self.verifier) = (derived("state"), derived("nonce"), derived("verifier"))
    }

    var challenge: String {
        Base64.text(ContentDigest(of: self.verifier.utf8).bytes).replacing("+", with: "-").replacing("/", with: "_")
            .replacing("=", with: "")
    }
}

/// Signs users in with OpenID Connect's authorization code flow and PKCE.
package final class OIDCClient: Sendable {
    private struct Discovery {
        let registration: OIDCRegistration
        let document: JSON
        let expiry: ContinuousClock.Instant
    }

    private static let discoveryLifetime = Duration.seconds(300)
    /// The number of concurrent requests to the provider, which callers who are not signed in can cause.
    private static let requestLimit = 16
    /// The number of characters of the provider's text that a message quotes.
    private static let quoteLimit = 200

    private let transfer: CurlTransfer
    private let discovered = Mutex<Discovery?>(nil)
    private let requests = Atomic(0)

    package init(over transfer: CurlTransfer) {
        self.transfer = transfer
    }

    /// Returns the provider's address to which the browser is sent.
    package func authorizationURL(
        for attempt: OIDCAttempt,
        _ registration: OIDCRegistration
    ) async throws(OIDCFailure) -> String {
        let endpoint = try Self.endpoint("authorization_endpoint", in: await self.discover(registration), registration)
        let query = Self.form([
            ("response_type", "code"), ("client_id", registration.clientID), ("redirect_uri", registration.redirectURL),
            ("scope", (["openid"] + registration.scopes).joined(separator: " ")), ("state", attempt.state),
            ("nonce", attempt.nonce), ("code_challenge", attempt.challenge), ("code_challenge_method", "S256"),
        ])
        return endpoint + (endpoint.contains("?") ? "&" : "?") + query
    }

    /// Exchanges the code in the query with which the browser returned, and returns the verified user.
    package func user(
        returningWith query: [String: String],
        from attempt: OIDCAttempt,
        _ registration: OIDCRegistration,
        at now: Instant
    ) async throws(OIDCFailure) -> OIDCUser {
        // Comparing digests keeps the time independent of the state.
        guard ContentDigest(of: (query["state"] ?? "").utf8) == ContentDigest(of: attempt.state.utf8) else {
            throw OIDCFailure("the provider's answer belongs to another sign-in; start again")
        }
        guard let code = query["code"], query["error"] == nil else {
            throw OIDCFailure(
                "the provider refused the sign-in: \(Self.quoted(query["error"], query["error_description"]))"
            )
        }
        let provider = try await self.discover(registration)
        let tokens = try await self.exchange(code, of: attempt, provider, registration)
        // The keys are fetched for each sign-in, so a new key works at once and a withdrawn one does not.
        let keys = try await self.send(
            HTTPRequest(url: Self.endpoint("jwks_uri", in: provider, registration)),
            registration
        )
        let token = try await IDToken(
            verifying: tokens["id_token"]?.stringValue ?? "",
            keys: keys,
            registration,
            nonce: attempt.nonce,
            at: now
        )
        guard let claim = registration.groupsClaim else {
            return OIDCUser(subject: token.subject)
        }
        var sources = [token.claims]
        var found = GroupsClaim(claim, in: token.claims)
        if found == .missing, let access = tokens["access_token"]?.stringValue {
            if provider["userinfo_endpoint"] != nil {
                sources.append(try await self.userInfo(of: token, with: access, for: claim, provider, registration))
            }
            if let claims = await token.accessClaims(in: access, keys: keys, registration) {
                sources.append(claims)
            }
            found = sources.map { GroupsClaim(claim, in: $0) }.first { $0 != .missing } ?? .missing
        }
        let known = sources.flatMap { ($0.members ?? []).map(\.name) }
        return OIDCUser(
            subject: token.subject,
            groups: found.names,
            groupsProblem: found.problem(of: claim, among: known)
        )
    }

    private func userInfo(
        of token: IDToken,
        with accessToken: String,
        for claim: String,
        _ provider: JSON,
        _ registration: OIDCRegistration
    ) async throws(OIDCFailure) -> JSON {
        let url = try Self.endpoint("userinfo_endpoint", in: provider, registration)
        let request = HTTPRequest(url: url, headers: [HTTPHeader("Authorization", "Bearer \(accessToken)")])
        let info: JSON
        do throws(OIDCFailure) {
            info = try await self.send(request, registration)
        } catch {
            throw OIDCFailure(
                "the ID token has no claim '\(claim)', and the user info cannot be read: \(error.message)",
                isUnavailable: error.isUnavailable
            )
        }
        guard info["sub"]?.stringValue == token.subject else {
            throw OIDCFailure("the provider's user info describes another user than its ID token")
        }
        return info
    }

    private func exchange(
        _ code: String,
        of attempt: OIDCAttempt,
        _ provider: JSON,
        _ registration: OIDCRegistration
    ) async throws(OIDCFailure) -> JSON {
        var fields = [
            ("grant_type", "authorization_code"), ("code", code), ("redirect_uri", registration.redirectURL),
            ("code_verifier", attempt.verifier),
        ]
        var headers = [HTTPHeader("Content-Type", "application/x-www-form-urlencoded")]
        let takesBasic =
            provider["token_endpoint_auth_methods_supported"]?.texts.contains("client_secret_basic") ?? true
        if let secret = registration.clientSecret?.reveal(), takesBasic {
            let login = "\(Self.escaped(registration.clientID)):\(Self.escaped(secret))"
            headers.append(HTTPHeader("Authorization", "Basic \(Base64.text(Array(login.utf8)))"))
        } else {
            fields.append(("client_id", registration.clientID))
            fields += registration.clientSecret.map { [("client_secret", $0.reveal())] } ?? []
        }
        let url = try Self.endpoint("token_endpoint", in: provider, registration)
        let request = HTTPRequest(method: "POST", url: url, headers: headers, body: Array(Self.form(fields).utf8))
        return try await self.send(request, registration)
    }

    private func discover(_ registration: OIDCRegistration) async throws(OIDCFailure) -> JSON {
        if let known = self.discovered.withLock({ $0 }), known.registration == registration, known.expiry > .now {
            return known.document
        }
        let base = registration.issuer.hasSuffix("/") ? registration.issuer : registration.issuer + "/"
        let document = try await self.send(HTTPRequest(url: base + ".well-known/openid-configuration"), registration)
        guard document["issuer"]?.stringValue == registration.issuer else {
            throw OIDCFailure(
                "the provider's issuer is '\(Self.quoted(document["issuer"]?.stringValue))'; 'security.oidc.issuer' must match it exactly",
                isUnavailable: true
            )
        }
        let expiry = ContinuousClock.now + Self.discoveryLifetime
        self.discovered.withLock { $0 = Discovery(registration: registration, document: document, expiry: expiry) }
        return document
    }

    /// Returns an address from the discovery document, which must be encrypted if the issuer's is.
    private static func endpoint(
        _ name: String,
        in document: JSON,
        _ registration: OIDCRegistration
    ) throws(OIDCFailure) -> String {
        let schemes = registration.issuer.hasPrefix("https:") ? ["https://"] : ["https://", "http://"]
        guard let url = document[name]?.stringValue, schemes.contains(where: url.hasPrefix),
            url.utf8.allSatisfy({ $0 > 0x20 && $0 < 0x7F })
        else {
            throw OIDCFailure(
                "the provider's discovery document has no https address in '\(name)'",
                isUnavailable: true
            )
        }
        return url
    }

    private func send(_ request: HTTPRequest, _ registration: OIDCRegistration) async throws(OIDCFailure) -> JSON {
        defer { self.requests.subtract(1, ordering: .relaxed) }
        guard self.requests.add(1, ordering: .relaxed).newValue <= Self.requestLimit else {
            throw OIDCFailure("too many sign-ins are in progress; try again", isUnavailable: true)
        }
        var request = request
        request.headers.append(HTTPHeader("Accept", "application/json"))
        request.tls = registration.tls
        // A provider may serve its keys and tokens from other hosts, which have their own names.
        if request.origin != HTTPRequest(url: registration.issuer).origin { request.tls.serverName = nil }
        // Only a loopback address can be unencrypted, and a proxy cannot reach that.
        request.proxy = request.url.hasPrefix("https:") ? .environment : .direct
        let response: HTTPResponse
        do throws(TransferError) {
            response = try await self.transfer.perform(request)
        } catch {
            throw OIDCFailure("the provider cannot be reached: \(error.message)", isUnavailable: true)
        }
        let json = (try? JSON(parsing: response.body)) ?? .null
        if response.status == 200, json.members != nil {
            return json
        }
        guard let error = json["error"]?.stringValue else {
            throw OIDCFailure(
                "\(request.url) answered with status \(response.status) and no usable JSON; check 'security.oidc.issuer'",
                isUnavailable: true
            )
        }
        throw OIDCFailure(
            "the provider refused the sign-in: \(Self.quoted(error, json["error_description"]?.stringValue))"
        )
    }

    static func quoted(_ texts: String?...) -> String {
        String(texts.compactMap { $0 }.joined(separator: ": ").plainLine.unicodeScalars.prefix(self.quoteLimit))
    }

    private static func form(_ fields: [(String, String)]) -> String {
        fields.map { "\($0)=\(self.escaped($1))" }.joined(separator: "&")
    }

    private static func escaped(_ text: String) -> String {
        text.utf8.map { byte in
            let character = Character(Unicode.Scalar(byte))
            let isPlain = character.isASCII && (character.isLetter || character.isNumber || "-_.~".contains(character))
            return isPlain ? String(character) : (byte < 16 ? "%0" : "%") + String(byte, radix: 16, uppercase: true)
        }.joined()
    }
}

extension JSON {
    /// The texts of a claim that is one text or a list.
    var texts: [String] {
        (self.arrayValue ?? [self]).compactMap(\.stringValue)
    }
}
