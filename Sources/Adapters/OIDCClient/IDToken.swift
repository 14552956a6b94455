// Selfheal
// SPDX-License-Identifier: Apache-2.0

import JWTKit
package import RunVocabulary

/// An ID token whose signature and claims have been checked.
package struct IDToken: Sendable {
    /// The payload for the library, which checks only the signature.
    private struct Signed: JWTPayload {
        func verify(using algorithm: some JWTAlgorithm) {}
    }

    /// The allowed difference between the provider's clock and ours, in seconds.
    private static let clockSkew = 60.0
    /// The limit of OpenID Connect Core, section 2.
    private static let subjectLimit = 255

    package let subject: String
    let claims: JSON

    /// Verifies a token against a JSON Web Key Set.
    package init(
        verifying text: String,
        keys: JSON,
        _ registration: OIDCRegistration,
        nonce: String,
        at now: Instant
    ) async throws(OIDCFailure) {
        let parts = text.split(separator: ".", omittingEmptySubsequences: false)
        guard parts.count == 3, let header = Self.decoded(parts[0]), let claims = Self.decoded(parts[1]) else {
            throw OIDCFailure("the provider sent no signed ID token")
        }
        let algorithm = header["alg"]?.stringValue ?? ""
        guard registration.algorithms.contains(algorithm) else {
            throw OIDCFailure(
                "the ID token's algorithm '\(OIDCClient.quoted(algorithm))' is not in 'security.oidc.algorithms'"
            )
        }
        guard header["crit"] == nil, await Self.isSigned(text, with: algorithm, keyID: header["kid"], by: keys) else {
            throw OIDCFailure("the ID token's signature matches none of the provider's keys")
        }
        let seconds = Double(now.milliseconds) / 1_000
        let (earliest, latest) = (seconds - Self.clockSkew, seconds + Self.clockSkew)
        let (audience, client) = (claims["aud"]?.texts ?? [], registration.clientID)
        let subject = claims["sub"]?.stringValue ?? ""
        let checks: [(claim: String, isValid: Bool)] = [
            ("iss", Self.isIssuer(claims["iss"], of: registration)),
            ("aud", audience.contains(client)),
            ("azp", claims["azp"].map { $0.stringValue == client } ?? (audience.count == 1)),
            ("nonce", claims["nonce"]?.stringValue == nonce),
            ("sub", (1...Self.subjectLimit).contains(subject.utf8.count) && subject.allSatisfy(\.isASCII)),
            ("exp", claims["exp"]?.doubleValue.map { $0 > earliest } ?? false),
            ("iat", claims["iat"]?.doubleValue.map { $0 <= latest } ?? false),
            ("nbf", claims["nbf"]?.doubleValue.map { $0 <= latest } ?? true),
        ]
        if let claim = checks.first(where: { !$0.isValid })?.claim {
            let subject =
                ["exp", "iat", "nbf"].contains(claim) ? "both clocks" : "the client's settings at the provider"
            throw OIDCFailure("the ID token's claim '\(claim)' is invalid; check \(subject)")
        }
        (self.subject, self.claims) = (subject, claims)
    }

    /// Returns the claims of an access token, if the provider has signed it for the same user and client.
    ///
    /// Keycloak puts roles only there, unless its mappers are changed.
    func accessClaims(in text: String, keys: JSON, _ registration: OIDCRegistration) async -> JSON? {
        let parts = text.split(separator: ".", omittingEmptySubsequences: false)
        guard parts.count == 3, let header = Self.decoded(parts[0]), let claims = Self.decoded(parts[1]),
            let algorithm = header["alg"]?.stringValue, registration.algorithms.contains(algorithm),
            header["crit"] == nil, Self.isIssuer(claims["iss"], of: registration),
            claims["sub"]?.stringValue == self.subject, claims["azp"]?.stringValue == registration.clientID,
            await Self.isSigned(text, with: algorithm, keyID: header["kid"], by: keys)
        else {
            return nil
        }
        return claims
    }

    /// Google documents both spellings of its issuer.
    private static func isIssuer(_ claim: JSON?, of registration: OIDCRegistration) -> Bool {
        let (issuer, google) = (claim?.stringValue, "accounts.google.com")
        return issuer == registration.issuer || issuer == google && registration.issuer == "https://\(google)"
    }

    private static func decoded(_ part: Substring) -> JSON? {
        Base64.bytes(part.replacing("-", with: "+").replacing("_", with: "/")).flatMap { try? JSON(parsing: $0) }
    }

    /// Tries each key that may have signed the token.
    ///
    /// The library gets one key at a time with a fixed algorithm, because it rejects a whole set for one key of an unknown kind.
    private static func isSigned(_ text: String, with algorithm: String, keyID: JSON?, by keys: JSON) async -> Bool {
        for key in keys["keys"]?.arrayValue ?? [] {
            guard keyID == nil || key["kid"] == keyID, key["use"]?.stringValue ?? "sig" == "sig",
                key["alg"]?.stringValue ?? algorithm == algorithm
            else {
                continue
            }
            let material = (key.members ?? []).filter { ["kty", "n", "e", "crv", "x", "y"].contains($0.name) }
            let only = JSON.object(material + [JSONMember("alg", .string(algorithm)), JSONMember("kid", "only")])
            let set = JSON.object([JSONMember("keys", .array([only]))])
            if (try? await JWTKeyCollection().add(jwksJSON: set.text).verify(text, as: Signed.self)) != nil {
                return true
            }
        }
        return false
    }
}
