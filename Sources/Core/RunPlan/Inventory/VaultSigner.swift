// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// A role of Vault's SSH secrets engine, which signs user certificates.
package struct VaultSigner: Hashable, Sendable, Codable {
    package var mount: String
    package var role: String
    /// The lifetime to ask for, or `nil` for the role's default.
    package var seconds: Int64?

    package init(mount: String, role: String, seconds: Int64?) {
        self.mount = mount
        self.role = role
        self.seconds = seconds
    }

    private enum CodingKeys: String, CodingKey {
        case mount = "mount"
        case role = "role"
        case seconds = "seconds"
    }
}

/// A certificate for one user and one key, which all hosts with that login share.
package struct CertificateRequest: Hashable, Sendable {
    package let signer: VaultSigner
    package let user: String
    package let publicKeyFile: String
}

extension SSHAccess {
    package var certificateRequest: CertificateRequest? {
        self.signer.map { CertificateRequest(signer: $0, user: self.user, publicKeyFile: "\(self.identityFile).pub") }
    }
}
