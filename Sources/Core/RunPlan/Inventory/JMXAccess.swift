// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunVocabulary

/// The login and TLS settings of the JVMs' own JMX agents.
package struct JMXAccess: Hashable, Sendable, Codable {
    package var user: String?
    /// The password, which is read again for each probe.
    package var password: SecretSource?
    /// `nil` if TLS is used only where a JVM asks for it.
    package var encryption: TLSOptions?

    package init(user: String? = nil, password: SecretSource? = nil, encryption: TLSOptions? = nil) {
        self.user = user
        self.password = password
        self.encryption = encryption
    }

    private enum CodingKeys: String, CodingKey {
        case user = "user"
        case password = "password"
        case encryption = "encryption"
    }
}
