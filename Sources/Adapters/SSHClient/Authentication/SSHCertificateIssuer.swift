// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// A source of short-lived user certificates, which is asked when a connection is prepared.
///
/// Issuers are equal if their identifiers are, so a renewed certificate does not replace open connections.
package struct SSHCertificateIssuer: Hashable, Sendable {
    package enum Answer: Sendable {
        /// The line of a `-cert.pub` file.
        case issued(String)
        case unavailable(reason: String)
    }

    /// The name in messages.
    let name: String
    private let identifier: String
    /// Runs on a thread of its own, and may block.
    let issue: @Sendable () -> Answer

    package init(name: String, identifier: String, issue: @escaping @Sendable () -> Answer) {
        self.name = name
        self.identifier = identifier
        self.issue = issue
    }

    package static func == (left: Self, right: Self) -> Bool {
        left.identifier == right.identifier
    }

    package func hash(into hasher: inout Hasher) {
        hasher.combine(self.identifier)
    }

    /// Returns the Unix time at which a certificate expires, or `nil` if the line is not a certificate.
    package static func expiry(of line: String) -> UInt64? {
        SSHCertificate(line: line)?.validBefore
    }
}
