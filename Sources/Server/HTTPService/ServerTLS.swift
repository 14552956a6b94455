// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Glibc
import NIOCore
import NIOSSL

/// A server's certificate and protocol settings, loaded from files.
package struct ServerTLS: Sendable {
    /// The time that a closing connection waits for the client's confirmation.
    private static let shutdownTime = TimeAmount.seconds(1)

    let context: NIOSSLContext
    let asksForCertificates: Bool
    /// The time, in Unix seconds, at which the first certificate of the chain expires.
    package let expiry: Int

    /// Loads PEM files.
    ///
    /// `cipherSuites` must contain OpenSSL's name of at least one suite of TLS 1.2, because the library aborts otherwise.
    package init(
        certificate: String,
        key: String,
        clientAuthorities: String? = nil,
        requiresClientCertificate: Bool = false,
        requiresTLS13: Bool = false,
        cipherSuites: [String]
    ) throws(HTTPServerError) {
        let chain = try Self.load(certificate, as: "certificate") { try NIOSSLCertificate.fromPEMFile($0) }
        let privateKey = try Self.load(key, as: "private key without a passphrase") {
            try NIOSSLPrivateKey(file: $0, format: .pem)
        }
        var configuration = TLSConfiguration.makeServerConfiguration(
            certificateChain: chain.map { .certificate($0) },
            privateKey: .privateKey(privateKey)
        )
        configuration.minimumTLSVersion = requiresTLS13 ? .tlsv13 : .tlsv12
        configuration.cipherSuites = cipherSuites.joined(separator: ":")
        configuration.shutdownTimeout = Self.shutdownTime
        if let clientAuthorities {
            let roots = try Self.load(clientAuthorities, as: "certificate") { try NIOSSLCertificate.fromPEMFile($0) }
            configuration.trustRoots = .certificates(roots)
            configuration.certificateVerification =
                requiresClientCertificate ? .noHostnameVerification : .optionalVerification
            // Browsers then offer only the certificates of these authorities.
            configuration.sendCANameList = true
        }
        guard let context = try? NIOSSLContext(configuration: configuration) else {
            throw HTTPServerError(
                description:
                    "the key '\(key)' does not match the first certificate in '\(certificate)'; use a matching pair"
            )
        }
        self.context = context
        self.asksForCertificates = clientAuthorities != nil
        self.expiry = chain.map(\.notValidAfter).min() ?? 0
    }

    private static func load<Value>(
        _ path: String,
        as kind: String,
        _ read: (String) throws -> Value
    ) throws(HTTPServerError) -> Value {
        guard access(path, R_OK) == 0 else {
            let reason = String(cString: strerror(errno))
            throw HTTPServerError(description: "cannot read '\(path)': \(reason); correct the path or its permissions")
        }
        guard let value = try? read(path) else {
            throw HTTPServerError(description: "'\(path)' is invalid; it must contain a \(kind) in PEM format")
        }
        return value
    }
}

extension Channel {
    /// Returns the email addresses, DNS names and URIs among the subject alternative names of the peer's verified certificate.
    func certificateNames() async -> [String] {
        guard let certificate = try? await self.nioSSL_peerCertificate().get() else {
            return []
        }
        return certificate._subjectAlternativeNames().filter { [.email, .dnsName, .uri].contains($0.nameType) }
            .map { String(decoding: $0.contents, as: UTF8.self) }
    }
}
