// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import Probes
package import RunVocabulary

/// The encryption and authentication that a listener requires.
package struct KafkaAccess: Sendable {
    /// Opens an encrypted connection.
    package typealias Dial = @Sendable (KafkaEndpoint, Duration) async throws(KafkaProblem) -> any ByteStream

    /// `nil` for listeners without TLS.
    package var dial: Dial?
    /// `nil` for listeners without SASL.
    package var login: KafkaLogin?

    package init(dial: Dial? = nil, login: KafkaLogin? = nil) {
        self.dial = dial
        self.login = login
    }
}

/// A SASL mechanism and its credentials.
package struct KafkaLogin: Sendable {
    package enum Mechanism: String, CaseIterable, Hashable, Sendable {
        case plain = "PLAIN"
        case scramSHA256 = "SCRAM-SHA-256"
        case scramSHA512 = "SCRAM-SHA-512"
        case oauthBearer = "OAUTHBEARER"
    }

    package var mechanism: Mechanism
    package var user: String
    package var password: Secret<String>
    /// The source of the token, which takes the place of user and password in OAUTHBEARER.
    var tokens: (any KafkaTokenSource)?
    /// The keys derived for earlier connections.
    let keys: KafkaKeys

    package init(_ mechanism: Mechanism, user: String, password: Secret<String>, keys: KafkaKeys = KafkaKeys()) {
        self.mechanism = mechanism
        self.user = user
        self.password = password
        self.keys = keys
    }

    package init(tokens: any KafkaTokenSource) {
        self.init(.oauthBearer, user: "", password: Secret(""))
        self.tokens = tokens
    }
}
