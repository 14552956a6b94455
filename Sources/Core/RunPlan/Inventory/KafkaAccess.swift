// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunVocabulary

/// The encryption and authentication that the brokers' listeners require.
package struct KafkaAccess: Hashable, Sendable, Codable {
    package struct Login: Hashable, Sendable, Codable {
        package enum Mechanism: String, Hashable, Sendable, Codable, CaseIterable {
            case plain = "PLAIN"
            case scramSHA256 = "SCRAM-SHA-256"
            case scramSHA512 = "SCRAM-SHA-512"
            case oauthBearer = "OAUTHBEARER"

            /// Whether the password or the token itself goes to the broker.
            package var sendsSecret: Bool { self == .plain || self == .oauthBearer }
        }

        package var mechanism: Mechanism
        /// The user, or the OAuth client's id; empty if a program supplies the token.
        package var user: String
        /// The password or the OAuth client's secret, which is read again for each probe.
        ///
        /// `nil` if a program supplies the token.
        package var password: SecretSource?
        /// `nil` unless the mechanism is OAUTHBEARER.
        package var token: TokenSource?
        /// The TLS settings for the token endpoint, or `nil` if it has only the authorities in ``token``.
        package var tokenTLS: TLSOptions?
        /// `true` if the login must not be used, because its secret would cross the network unencrypted.
        package var isRefused: Bool?

        package init(_ mechanism: Mechanism, user: String, password: SecretSource?, token: TokenSource? = nil) {
            self.mechanism = mechanism
            self.user = user
            self.password = password
            self.token = token
        }

        private enum CodingKeys: String, CodingKey {
            case mechanism = "mechanism"
            case user = "user"
            case password = "password"
            case token = "token"
            case tokenTLS = "tokenTLS"
            case isRefused = "isRefused"
        }
    }

    /// The origin of OAUTHBEARER tokens.
    package enum TokenSource: Hashable, Sendable, Codable {
        /// An OAuth token endpoint that accepts client credentials, and the PEM file of the authorities to trust.
        case endpoint(url: String, scope: String?, authorities: String?)
        /// A local program that prints a token.
        case program(words: [String])

        private enum CodingKeys: String, CodingKey {
            case endpoint = "endpoint"
            case program = "program"
        }

        private enum EndpointCodingKeys: String, CodingKey {
            case url = "url"
            case scope = "scope"
            case authorities = "authorities"
        }

        private enum ProgramCodingKeys: String, CodingKey { case words = "words" }
    }

    /// The security settings of the controllers' listeners.
    package struct Controllers: Hashable, Sendable, Codable {
        private enum CodingKeys: String, CodingKey {
            case encryption = "encryption"
            case login = "login"
        }

        package var encryption: TLSOptions?
        package var login: Login?

        package init(encryption: TLSOptions? = nil, login: Login? = nil) {
            self.encryption = encryption
            self.login = login
        }
    }

    package var encryption: TLSOptions?
    package var login: Login?
    /// `nil` if controllers have the same settings as brokers.
    package var controllers: Controllers?

    /// The settings with which controllers are asked.
    package var forControllers: KafkaAccess {
        self.controllers.map { KafkaAccess(encryption: $0.encryption, login: $0.login) } ?? self
    }

    package init(encryption: TLSOptions? = nil, login: Login? = nil) {
        self.encryption = encryption
        self.login = login
    }

    private enum CodingKeys: String, CodingKey {
        case encryption = "encryption"
        case login = "login"
        case controllers = "controllers"
    }
}
