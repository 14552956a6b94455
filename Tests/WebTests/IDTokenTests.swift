// Selfheal
// SPDX-License-Identifier: Apache-2.0

import JWTKit
import OIDCClient
import RunVocabulary
import Testing

/// Checks the tokens that a correct provider never sends.
@Suite struct IDTokenTests {
    private struct Claims: JWTPayload {
        let json: JSON

        init(_ changes: JSON) {
            let usual: JSON = [
                "iss": "https://id", "aud": "us", "sub": "1001", "nonce": "n", "iat": 1_000, "exp": 1_300,
            ]
            let kept = (usual.members ?? []).filter { changes[$0.name] == nil }
            self.json = .object(kept + (changes.members ?? []).filter { !$0.value.isNull })
        }

        init(from decoder: any Decoder) throws { self.json = try JSON(from: decoder) }
        func encode(to encoder: any Encoder) throws { try self.json.encode(to: encoder) }
        func verify(using algorithm: some JWTAlgorithm) {}
    }

    private let key = ES256PrivateKey()

    private func signed(_ changes: JSON = [:], by key: ES256PrivateKey? = nil) async throws -> String {
        try await JWTKeyCollection().add(ecdsa: key ?? self.key, kid: "new").sign(Claims(changes), kid: "new")
    }

    /// Returns the token's subject, or the reason for its refusal.
    private func verdict(
        _ token: String,
        algorithms: [String] = ["ES256"],
        issuer: String = "https://id"
    ) async throws -> String {
        let point = try #require(self.key.parameters)
        let keys: JSON = [
            "keys": [
                ["kty": "unknown", "kid": "new"],
                ["kty": "EC", "crv": "P-256", "kid": "new", "x": .string(point.x), "y": .string(point.y)],
            ]
        ]
        let registration = OIDCRegistration(
            issuer: issuer,
            clientID: "us",
            redirectURL: "",
            algorithms: algorithms
        )
        do throws(OIDCFailure) {
            return try await IDToken(
                verifying: token,
                keys: keys,
                registration,
                nonce: "n",
                at: Instant(milliseconds: 1_000_000)
            ).subject
        } catch {
            return error.message
        }
    }

    @Test(
        arguments: [
            ("1001", [:]), ("1001", ["aud": ["us", "them"], "azp": "us"]), ("1001", ["exp": 950, "iat": 1_050]),
            ("'iss'", ["iss": "https://id/"]), ("'aud'", ["aud": "them"]), ("'azp'", ["aud": ["us", "them"]]),
            ("'azp'", ["azp": "them"]), ("'nonce'", ["nonce": nil]), ("'sub'", ["sub": ""]), ("'exp'", ["exp": 900]),
            ("'exp'", ["exp": nil]), ("'iat'", ["iat": 1_100]), ("'nbf'", ["nbf": 1_100]),
        ] as [(String, JSON)]
    )
    func `each claim is checked`(expected: String, changes: JSON) async throws {
        #expect(try await self.verdict(self.signed(changes)).contains(expected))
    }

    @Test func `only Google may leave the scheme out of its issuer`() async throws {
        let token = try await self.signed(["iss": "accounts.google.com"])
        #expect(try await self.verdict(token, issuer: "https://accounts.google.com") == "1001")
        #expect(try await self.verdict(token).contains("'iss'"))
        #expect(try await self.verdict(self.signed(["iss": "id"])).contains("'iss'"))
    }

    @Test func `only the provider's key and an allowed algorithm are accepted`() async throws {
        #expect(try await self.verdict(self.signed(by: ES256PrivateKey())).contains("signature"))
        #expect(try await self.verdict(self.signed(), algorithms: ["RS256"]).contains("'ES256'"))
        let shared = try await JWTKeyCollection().add(
            hmac: "the client secret, which is long",
            digestAlgorithm: .sha256
        ).sign(Claims([:]))
        #expect(try await self.verdict(shared).contains("'HS256'"))
        let (own, other) = (
            try await self.signed().split(separator: "."), try await self.signed(["sub": "1"]).split(separator: ".")
        )
        #expect(try await self.verdict("\(own[0]).\(other[1]).\(own[2])").contains("signature"))
        #expect(try await self.verdict("\(Base64.text(Array(#"{"alg":"none"}"#.utf8))).\(own[1]).").contains("'none'"))
        #expect(try await self.verdict("").contains("no signed"))
    }
}
