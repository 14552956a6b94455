// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import Probes
package import RunVocabulary

/// Bytes to and from a broker, where a bare socket would not do.
package protocol KafkaStream: Sendable {
    /// Sends a request and reads exactly so many bytes of its answer; one at a time.
    func exchange(
        _ bytes: [UInt8],
        receiving count: Int,
        timeout: Duration
    ) async throws(SocketFailure) -> [UInt8]
}

/// What brokers want of who asks them.
package struct KafkaAccess: Sendable {
    /// Opens an encrypted connection.
    package typealias Dial = @Sendable (KafkaEndpoint, Duration) async throws(KafkaProblem) -> any KafkaStream

    /// Nothing for listeners without TLS.
    package var dial: Dial?
    /// Nothing for listeners without SASL.
    package var login: KafkaLogin?

    package init(dial: Dial? = nil, login: KafkaLogin? = nil) {
        self.dial = dial
        self.login = login
    }
}

/// Who asks, and how that is proved.
package struct KafkaLogin: Sendable {
    package enum Mechanism: String, CaseIterable, Hashable, Sendable {
        case plain = "PLAIN"
        case scramSHA256 = "SCRAM-SHA-256"
        case scramSHA512 = "SCRAM-SHA-512"
    }

    package var mechanism: Mechanism
    package var user: String
    package var password: Secret<String>
    /// What was worked out for earlier connections.
    let keys: KafkaKeys

    package init(_ mechanism: Mechanism, user: String, password: Secret<String>, keys: KafkaKeys = KafkaKeys()) {
        self.mechanism = mechanism
        self.user = user
        self.password = password
        self.keys = keys
    }
}
