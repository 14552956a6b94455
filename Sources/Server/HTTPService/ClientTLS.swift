// Selfheal
// SPDX-License-Identifier: Apache-2.0

import NIOSSL

/// The settings with which an ``HTTPCall`` verifies a server's certificate and name.
package struct ClientTLS: Sendable {
    let context: NIOSSLContext

    /// Trusts the system's authorities and those in the PEM files `authorities`.
    package init(
        authorities: [String],
        identity: (certificate: String, key: String)?,
        requiresTLS13: Bool,
        cipherSuites: [String]
    ) throws(HTTPServerError) {
        do {
            var configuration = TLSConfiguration.makeClientConfiguration()
            configuration.certificateVerification = .fullVerification
            configuration.minimumTLSVersion = requiresTLS13 ? .tlsv13 : .tlsv12
            configuration.cipherSuites = cipherSuites.joined(separator: ":")
            configuration.additionalTrustRoots = [.certificates(try authorities.flatMap(NIOSSLCertificate.fromPEMFile))]
            if let identity {
                configuration.certificateChain = try NIOSSLCertificate.fromPEMFile(identity.certificate).map {
                    .certificate($0)
                }
                configuration.privateKey = .privateKey(try NIOSSLPrivateKey(file: identity.key, format: .pem))
            }
            self.context = try NIOSSLContext(configuration: configuration)
        } catch {
            throw HTTPServerError(description: "cannot load \(authorities.joined(separator: ", ")): \(error)")
        }
    }
}
