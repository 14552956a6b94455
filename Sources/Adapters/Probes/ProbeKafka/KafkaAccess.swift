// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import Probes
package import RunVocabulary

/// A byte stream to a broker, for connections that need more than a plain socket.
package protocol KafkaStream: Sendable {
    /// Sends a request and reads an exact number of response bytes.
    ///
    /// Calls must not overlap.
    func exchange(
        _ bytes: [UInt8],
        receiving count: Int,
        timeout: Duration
    ) async throws(SocketFailure) -> [UInt8]
}

/// The encryption and authentication that a listener requires.
package struct KafkaAccess: Sendable {
    /// Opens an encrypted connection.
    package typealias Dial = @Sendable (KafkaEndpoint, Duration) async throws(KafkaProblem) -> any KafkaStream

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
    }

    package var mechanism: Mechanism
    package var user: String
    package var password: Secret<String>
    /// The keys derived for earlier connections.
    let keys: KafkaKeys

    package init(_ mechanism: Mechanism, user: String, password: Secret<String>, keys: KafkaKeys = KafkaKeys()) {
        self.mechanism = mechanism
        self.user = user
        self.password = password
        self.keys = keys
    }
}
