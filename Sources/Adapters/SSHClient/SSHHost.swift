// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// A host with everything that is needed to reach it.
///
/// No other source is used: no `~/.ssh/config`, no other known-hosts file, no proxy command, and no agent unless
/// requested. Hosts that differ in any field never share a connection.
package struct SSHHost: Hashable, Sendable {
    /// The display name, used only in messages.
    package var name: String
    /// An IP address, or a name; see ``SSHClient/locate(_:forChange:)``.
    package var address: String
    package var port: UInt16
    package var user: String
    /// The pinned host keys.
    ///
    /// At least one is required here or in ``knownHosts``, because trust on first use is not supported.
    package var hostKeys: [SSHPublicKey]
    /// A known-hosts file with further keys.
    ///
    /// It is reloaded when it changes and is never written.
    package var knownHosts: String?
    /// Whether a host certificate without principals is refused, as OpenSSH does from 10.3 on.
    package var requiresPrincipals = false
    /// The jump hosts, starting with the one that is reached directly.
    package var jumps: [SSHHost]
    package var identity: SSHIdentity
    /// The source of a certificate for the key file, in place of `PATH-cert.pub`.
    package var issuer: SSHCertificateIssuer?
    /// The timeout for name resolution, and separately for connecting and authenticating.
    package var connectTimeout: Duration
    /// Whether connections end once the host has presented its key, so that none needs to be pinned.
    var isKeyScan = false
    /// The addresses that its name had, if it is reached directly.
    var resolved: [String]?
    /// Separates newer connections from older ones, if a jump host resolves its name.
    var generation: UInt64?

    package init(
        name: String,
        address: String,
        port: UInt16 = 22,
        user: String,
        hostKeys: [SSHPublicKey],
        knownHosts: String? = nil,
        jumps: [SSHHost] = [],
        identity: SSHIdentity,
        connectTimeout: Duration = .seconds(10)
    ) {
        self.name = name
        self.address = address
        self.port = port
        self.user = user
        self.hostKeys = hostKeys
        self.knownHosts = knownHosts
        self.jumps = jumps
        self.identity = identity
        self.connectTimeout = connectTimeout
    }

    /// The host as messages name it: `zk1 (10.0.4.7:22)`.
    package var label: String {
        let place = self.address.contains(":") ? "[\(self.address)]:\(self.port)" : "\(self.address):\(self.port)"
        return "\(Self.printable(self.name)) (\(place))"
    }
}

/// The identity to authenticate with.
package enum SSHIdentity: Hashable, Sendable {
    /// A private key in OpenSSH or PEM format.
    ///
    /// A certificate beside it, `PATH-cert.pub`, is offered first. Both are read again when they have changed, so a rotated key needs no restart.
    case keyFile(path: String, passphrase: SSHPassphrase? = nil)
    /// The one named key of the ssh-agent that listens at `socket`.
    case agent(socket: String, publicKey: SSHPublicKey)
}

/// The passphrase of a key file, which no message, log or dump shows.
package struct SSHPassphrase: Hashable, Sendable, CustomStringConvertible, CustomReflectable {
    let text: String

    package init(_ text: String) {
        self.text = text
    }

    package var description: String { "<secret>" }

    package var customMirror: Mirror { Mirror(self, children: []) }
}

extension SSHHost {
    /// The maximum length of a host or user name, which is also the DNS limit.
    static let nameLimit = 253
    /// The maximum number of jump hosts.
    package static let jumpLimit = 3

    /// The last jump host, with the jump hosts before it.
    var outer: SSHHost? {
        guard var last = self.jumps.last else { return nil }
        last.jumps = Array(self.jumps.dropLast())
        return last
    }

    /// Rejects names that libssh, a resolver or a remote shell might interpret.
    ///
    /// libssh has had command injections through host and user names, so both are validated first.
    func validate() throws(SSHError) {
        guard Self.isPlainName(self.address) || Self.isIPv6Shaped(self.address) else {
            throw SSHError(
                .invalidHost,
                """
                the address of host '\(Self.printable(self.name))' is not an IP address or a plain host name: \
                '\(Self.printable(self.address))'; use letters, digits, '.', '-' and '_'
                """
            )
        }
        guard self.port != 0 else {
            throw SSHError(.invalidHost, "host '\(Self.printable(self.name))' has port 0; SSH usually listens on 22")
        }
        guard Self.isPlainName(self.user, alsoAllowing: "@\\") else {
            throw SSHError(
                .invalidHost,
                """
                the user for \(self.label) is not a plain name: '\(Self.printable(self.user))'; \
                use letters, digits, '.', '-', '_', '@' and '\\', and do not begin with '-'
                """
            )
        }
        try self.validateJumps()
        guard !self.hostKeys.isEmpty || self.knownHosts != nil || self.isKeyScan else {
            throw SSHError(
                .unknownHostKey,
                """
                no host key is pinned for \(self.label); add the line that \
                'cat /etc/ssh/ssh_host_ed25519_key.pub' prints on that host
                """
            )
        }
    }

    private func validateJumps() throws(SSHError) {
        guard self.jumps.count <= Self.jumpLimit else {
            throw SSHError(
                .invalidHost,
                "\(self.label) has \(self.jumps.count) jump hosts; the limit is \(Self.jumpLimit)"
            )
        }
        for jump in self.jumps {
            guard jump.jumps.isEmpty else {
                throw SSHError(
                    .invalidHost,
                    "the jump host \(jump.label) has jump hosts of its own; list them in order"
                )
            }
            try jump.validate()
        }
    }

    private static func isPlainName(_ text: String, alsoAllowing others: String = "") -> Bool {
        let bytes = text.utf8
        guard let first = bytes.first, first != UInt8(ascii: "-"), bytes.count <= self.nameLimit else { return false }
        return bytes.allSatisfy { byte in
            switch byte {
            case UInt8(ascii: "a")...UInt8(ascii: "z"), UInt8(ascii: "A")...UInt8(ascii: "Z"),
                UInt8(ascii: "0")...UInt8(ascii: "9"), UInt8(ascii: "."), UInt8(ascii: "_"), UInt8(ascii: "-"):
                true
            default: others.utf8.contains(byte)
            }
        }
    }

    /// Whether the text can only be an IPv6 address, optionally with a zone.
    ///
    /// The resolver validates it.
    private static func isIPv6Shaped(_ text: String) -> Bool {
        let parts = text.split(separator: "%", maxSplits: 1, omittingEmptySubsequences: false)
        guard let digits = parts.first, digits.contains(":"), text.utf8.count <= Self.nameLimit else { return false }
        let isAddress = digits.utf8.allSatisfy { byte in
            switch byte {
            case UInt8(ascii: "0")...UInt8(ascii: "9"), UInt8(ascii: "a")...UInt8(ascii: "f"),
                UInt8(ascii: "A")...UInt8(ascii: "F"), UInt8(ascii: ":"), UInt8(ascii: "."):
                true
            default: false
            }
        }
        return isAddress && (parts.count == 1 || Self.isPlainName(String(parts[1])))
    }

    /// Truncates a rejected name and removes control characters, for messages.
    static func printable(_ text: String, limit: Int = 64) -> String {
        String(
            text.unicodeScalars.prefix(limit).map { scalar in
                scalar.value < 0x20 || (0x7F...0x9F).contains(scalar.value) ? "?" : Character(scalar)
            }
        )
    }
}
