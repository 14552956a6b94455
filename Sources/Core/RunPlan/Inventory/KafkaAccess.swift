// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// The encryption and authentication that the brokers' listeners require.
package struct KafkaAccess: Hashable, Sendable, Codable {
    package struct Encryption: Hashable, Sendable, Codable {
        /// A PEM file of certificate authorities to trust instead of the system's.
        package var authorities: String?
        /// The client certificate for mutual TLS.
        ///
        /// Set both it and `key`, or neither.
        package var certificate: String?
        package var key: String?

        package init(authorities: String? = nil, certificate: String? = nil, key: String? = nil) {
            self.authorities = authorities
            self.certificate = certificate
            self.key = key
        }

        private enum CodingKeys: String, CodingKey {
            case authorities = "authorities"
            case certificate = "certificate"
            case key = "key"
        }
    }

    package struct Login: Hashable, Sendable, Codable {
        package enum Mechanism: String, Hashable, Sendable, Codable, CaseIterable {
            case plain = "PLAIN"
            case scramSHA256 = "SCRAM-SHA-256"
            case scramSHA512 = "SCRAM-SHA-512"
        }

        package var mechanism: Mechanism
        package var user: String
        /// The password, which is read again for each probe.
        package var password: SecretSource

        package init(_ mechanism: Mechanism, user: String, password: SecretSource) {
            self.mechanism = mechanism
            self.user = user
            self.password = password
        }

        private enum CodingKeys: String, CodingKey {
            case mechanism = "mechanism"
            case user = "user"
            case password = "password"
        }
    }

    /// The security settings of the controllers' listeners.
    package struct Controllers: Hashable, Sendable, Codable {
        private enum CodingKeys: String, CodingKey {
            case encryption = "encryption"
            case login = "login"
        }

        package var encryption: Encryption?
        package var login: Login?

        package init(encryption: Encryption? = nil, login: Login? = nil) {
            self.encryption = encryption
            self.login = login
        }
    }

    package var encryption: Encryption?
    package var login: Login?
    /// `nil` if controllers have the same settings as brokers.
    package var controllers: Controllers?

    /// The settings with which controllers are asked.
    package var forControllers: KafkaAccess {
        self.controllers.map { KafkaAccess(encryption: $0.encryption, login: $0.login) } ?? self
    }

    package init(encryption: Encryption? = nil, login: Login? = nil) {
        self.encryption = encryption
        self.login = login
    }

    private enum CodingKeys: String, CodingKey {
        case encryption = "encryption"
        case login = "login"
        case controllers = "controllers"
    }
}
