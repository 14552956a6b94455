// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// The address and credentials of the Kubernetes API.
package struct KubernetesAccess: Hashable, Sendable, Codable {
    /// The base URL without a path, such as `https://10.96.0.1:443`.
    package var url: String
    /// The token, which is read again for each request because service account tokens rotate hourly.
    package var token: SecretSource?
    /// A PEM file of certificate authorities to trust instead of the system's.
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
