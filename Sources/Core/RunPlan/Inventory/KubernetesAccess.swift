// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// The API of Kubernetes, and who asks it.
package struct KubernetesAccess: Hashable, Sendable, Codable {
    /// `https://10.96.0.1:443`, without a path behind it.
    package var url: String
    /// Read for each question: a service account gets another one every hour.
    package var token: SecretSource?
    /// A PEM file of the authorities to trust, in place of the system's.
    package var authorities: String?

    package init(url: String, token: SecretSource? = nil, authorities: String? = nil) {
        self.url = url
        self.token = token
        self.authorities = authorities
    }

    private enum CodingKeys: String, CodingKey {
        case url = "url"
        case token = "token"
        case authorities = "authorities"
    }
}
