// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import ProbeKafka
import RunPlan
import RunVocabulary
import TestSupport
import Testing

@testable import LiveProbes

@Suite(.timeLimit(.minutes(10))) struct BearerTokenTests {
    private static let now: Int64 = 1_000_000

    private static func jwt(expiring seconds: Int64) -> String {
        "e30.\(Data(#"{"sub":"a?>~","exp":\#(Self.now + seconds)}"#.utf8).base64EncodedString())."
            .replacing("=", with: "").replacing("+", with: "-").replacing("/", with: "_")
    }

    private static func tokens(_ source: RunPlan.KafkaAccess.TokenSource) -> BearerTokens {
        BearerTokens(TokenRequest(source: source, client: "selfheal", secret: Secret("hunter2")))
    }

    private static func failure(of tokens: BearerTokens, within limit: Duration = .seconds(120)) async -> String? {
        await #expect(throws: KafkaTokenFailure.self) { try await tokens.token(by: .now + limit) }?.message
    }

    @Test(arguments: [
        ("opaque\n", 240), (#"{"access_token":"a","expires_in":600}"#, 540),
        (#"{"access_token":"a","expires_in":"10"}"#, 8),
        (#"{"access_token":"a","expires_in":86400}"#, 3_600), (#"{"access_token":"a","expires_in":1e300}"#, 240),
        (Self.jwt(expiring: 100), 80), (Self.jwt(expiring: -5), 0),
        (#"{"access_token":"\#(Self.jwt(expiring: 100))","expires_in":600}"#, 80),
    ])
    func `a token is used until shortly before it expires`(text: String, seconds: Int) throws {
        #expect(try IssuedToken(text, from: "it", now: Self.now).usableFor == .seconds(seconds))
    }

    @Test(arguments: ["", "two words", "a\u{1}b=c", #"{"access_token":7}"#, #"{"access_token":"a b"}"#, "{broken"])
    func `output that is no token is refused`(text: String) {
        #expect(throws: KafkaTokenFailure.self) { try IssuedToken(text, from: "it", now: Self.now) }
    }

    @Test func `an expired token is replaced`() async throws {
        let endpoint = try TokenEndpoint {
            ("200 OK", #"{"access_token":"t\#($0)","expires_in":\#($0 == 0 ? 1 : 3_600)}"#)
        }
        defer { endpoint.stop() }
        let tokens = Self.tokens(.endpoint(url: endpoint.url, scope: nil, authorities: nil))
        #expect(try await tokens.token(by: .now + .seconds(120)).reveal() == "t0")
        try await waitUntil("a new token") { try await tokens.token(by: .now + .seconds(120)).reveal() == "t1" }
        #expect(endpoint.requests.count == 2)
    }

    @Test func `an endpoint's refusal is quoted without the secret`() async throws {
        let endpoint = try TokenEndpoint { _ in
            ("401 Unauthorized", #"{"error":"invalid_client","error_description":"hunter2 is wrong"}"#)
        }
        defer { endpoint.stop() }
        let message = await Self.failure(of: Self.tokens(.endpoint(url: endpoint.url, scope: nil, authorities: nil)))
        #expect(
            message?.hasSuffix("answered with status 401: invalid_client: <secret> is wrong") == true,
            "\(message ?? "")"
        )
    }

    @Test func `a program's failure is reported without its output`() async {
        let tokens = Self.tokens(.program(words: ["sh", "-c", "echo a.token; echo not signed in >&2; exit 3"]))
        #expect(await Self.failure(of: tokens) == "the program 'sh' exited with status 3: not signed in")
    }

    @Test func `a slow source does not hold a probe beyond its timeout, and serves the next one`() async throws {
        let gate = DispatchSemaphore(value: 0)
        let endpoint = try TokenEndpoint { _ in
            gate.wait()
            return ("200 OK", #"{"access_token":"late"}"#)
        }
        defer { endpoint.stop() }
        let tokens = Self.tokens(.endpoint(url: endpoint.url, scope: nil, authorities: nil))
        #expect(await Self.failure(of: tokens, within: .milliseconds(20))?.contains("timeout") == true)
        gate.signal()
        #expect(try await tokens.token(by: .now + .seconds(120)).reveal() == "late")
        #expect(endpoint.requests.count == 1)
    }
}
