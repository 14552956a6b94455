// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// The settings with which a client verifies a server and identifies itself.
package struct TLSOptions: Hashable, Sendable, Codable {
    /// A PEM file of certificate authorities to trust instead of the system's.
    package var authorities: String?
    /// A PEM file with the client certificate.
    package var certificate: String?
    /// A PEM file with the certificate's private key, or `nil` if that is in the certificate's file.
    package var key: String?
    /// The name for SNI and for verifying the server's certificate, or `nil` for the host that is contacted.
    package var serverName: String?

    package init(authorities: String? = nil, certificate: String? = nil, key: String? = nil, serverName: String? = nil)
    {
        self.authorities = authorities
        self.certificate = certificate
        self.key = key
        self.serverName = serverName
    }

    package var files: [String] { [self.authorities, self.certificate, self.key].compactMap { $0 } }

    private enum CodingKeys: String, CodingKey {
        case authorities = "authorities"
        case certificate = "certificate"
        case key = "key"
        case serverName = "serverName"
    }
}
