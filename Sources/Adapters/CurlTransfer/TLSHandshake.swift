// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// A TLS handshake with a server, after which the connection is closed without sending any data.
package struct TLSHandshake: Hashable, Sendable {
    /// The server's certificate.
    ///
    /// The texts come from the server, with control characters removed and their length limited. Absent fields are
    /// `nil`.
    package struct Peer: Hashable, Sendable {
        package var subject: String?
        package var issuer: String?
        /// The validity period of the leaf certificate, in Unix time.
        package var notBefore: Int64?
        package var notAfter: Int64?
        /// The host names and addresses that the certificate is for, at most ``TLSHandshake/nameLimit``.
        package var names: [String] = []
        /// The protocol version, such as `TLSv1.3`.
        package var version: String?

        package init() {}
    }

    package enum Outcome: Hashable, Sendable {
        /// The handshake completed.
        ///
        /// `distrust` gives the reason if the certificate is untrusted or is for another name.
        case met(Peer, distrust: String?)
        /// A server that speaks TLS ended the handshake with an alert.
        case alerted(String)
        /// The server responded, but not with TLS.
        case noTLS(String)
    }

    /// How one of the two handshakes ended.
    enum End: Sendable {
        case met(Peer)
        case distrusted(String)
        case alerted(String)
        case noTLS(String)

        func outcome(distrust: String?) -> Outcome {
            switch self {
            case .met(let peer): .met(peer, distrust: distrust)
            // This case does not occur when verification is off.
            case .distrusted(let reason): .met(Peer(), distrust: reason)
            case .alerted(let text): .alerted(text)
            case .noTLS(let text): .noTLS(text)
            }
        }
    }

    /// The maximum number of names reported for one certificate.
    package static let nameLimit = 100

    /// A name or a numeric address, without brackets.
    package var address: String
    package var port: UInt16
    /// The name for SNI and certificate verification.
    ///
    /// It defaults to the address.
    package var name: String?
    /// The total timeout for both handshakes.
    package var timeout: Duration
    /// A PEM file of certificate authorities to trust instead of the system's.
    package var trustedAuthorities: String?

    package init(
        address: String,
        port: UInt16,
        name: String? = nil,
        timeout: Duration,
        trustedAuthorities: String? = nil
    ) {
        self.address = address
        self.port = port
        self.name = name
        self.timeout = timeout
        self.trustedAuthorities = trustedAuthorities
    }

    func target() throws(TransferError) -> TransferTarget {
        // These values go into a URL and a `CONNECT_TO` list, so they must not contain delimiters.
        let isPlain = [self.address, self.name ?? ""].allSatisfy { text in
            text.utf8.allSatisfy { $0 > 0x20 && $0 < 0x7F && !#"/?#@[]\,"#.utf8.contains($0) }
        }
        guard isPlain else {
            throw TransferError(.badURL, "the TLS host name contains an invalid character")
        }
        return try TransferTarget(self.url, schemes: ["https"])
    }

    var url: String { "https://\(Self.bracketed(self.name ?? self.address)):\(self.port)/" }

    /// The `CONNECT_TO` entry that redirects the connection when the URL names another host.
    var connectTo: String? { self.name.map { _ in "::\(Self.bracketed(self.address)):\(self.port)" } }

    private static func bracketed(_ host: String) -> String { host.contains(":") ? "[\(host)]" : host }
}
