// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunVocabulary

/// The reason that there is no token, which never contains a secret.
package struct KafkaTokenFailure: Error, Sendable {
    package let message: String

    package init(_ message: String) {
        self.message = message
    }
}

/// Supplies the tokens of SASL OAUTHBEARER.
package protocol KafkaTokenSource: Sendable {
    func token(by deadline: ContinuousClock.Instant) async throws(KafkaTokenFailure) -> Secret<String>

    /// Reports that a broker refused the token, which should then be replaced before it expires.
    func noteRefusal(of token: Secret<String>)
}

/// The client's side of SASL OAUTHBEARER (RFC 7628).
extension KafkaConnection {
    mutating func presentToken(from tokens: any KafkaTokenSource) async throws(KafkaProblem) {
        let token: Secret<String>
        do throws(KafkaTokenFailure) {
            token = try await tokens.token(by: self.deadline)
        } catch {
            throw self.problem(.login("no token: \(error.message)"), Self.loginAction)
        }
        let message = "n,,\u{1}auth=Bearer \(token.reveal())\u{1}\u{1}"
        let answer = try await self.ask(SaslAuthenticateRequest(bytes: Array(message.utf8)))
        guard answer.error != .none || !answer.bytes.isEmpty else { return }
        tokens.noteRefusal(of: token)
        var reason = "\(answer.error): \(answer.message ?? "")"
        if answer.error == .none {
            // A refusal comes as a challenge with the reason, and the broker ends the login once that is acknowledged.
            reason = String(decoding: answer.bytes, as: UTF8.self)
            _ = try? await self.ask(SaslAuthenticateRequest(bytes: [1]))
        }
        let words = reason.replacing(token.reveal(), with: "<secret>").plainLine.prefix(300)
        throw self.problem(.login("the broker refused the token: \(words)"), Self.loginAction)
    }
}
