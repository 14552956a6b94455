// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// The settings under `security.network`, which apply to the daemon's HTTP listener.
package struct NetworkSettings: Hashable, Sendable {
    package enum TLSVersion: String, Hashable, Sendable, CaseIterable {
        case v12 = "1.2"
        case v13 = "1.3"
    }

    package struct RateLimit: Hashable, Sendable {
        package var requestsPerMinute: Int
        package var burst: Int
    }

    /// The supported cipher suites of TLS 1.2, which all have forward secrecy and authenticated encryption.
    static let knownCipherSuites = [
        "ECDHE-ECDSA-AES128-GCM-SHA256", "ECDHE-RSA-AES128-GCM-SHA256", "ECDHE-ECDSA-AES256-GCM-SHA384",
        "ECDHE-RSA-AES256-GCM-SHA384", "ECDHE-ECDSA-CHACHA20-POLY1305", "ECDHE-RSA-CHACHA20-POLY1305",
    ]

    package var minTLSVersion = TLSVersion.v12
    package var cipherSuites = Self.knownCipherSuites
    package var sendsHSTS = true
    package var trustedProxies: [IPNetwork] = []
    package var allowed: [IPNetwork] = []
    package var denied: [IPNetwork] = []
    package var rateLimit: RateLimit?
    /// The errors of the unprotected routes and logins that the daemon has turned off, by their consequence.
    package var refusals: [String: [String]] = [:]

    package init() {}

    /// Whether a client may send requests.
    ///
    /// The most specific network decides, and a denial wins a tie. An address in no network is admitted only without an allow list.
    package func admits(_ address: IPAddress) -> Bool {
        let allowance = self.allowed.filter { $0.contains(address) }.map(\.length).max()
        guard let denial = self.denied.filter({ $0.contains(address) }).map(\.length).max() else {
            return allowance != nil || self.allowed.isEmpty
        }
        return allowance.map { $0 > denial } ?? false
    }

    package func isTrustedProxy(_ address: IPAddress) -> Bool {
        self.trustedProxies.contains { $0.contains(address) }
    }

    /// Returns the client behind any trusted proxies, or `nil` if one of them reported an invalid address.
    ///
    /// `forwardedFor` holds the entries of `X-Forwarded-For`. They are read from the right, because the client controls those on the left.
    package func client(from peer: IPAddress, forwardedFor: [Substring]) -> IPAddress? {
        var (client, hops) = (peer, forwardedFor)
        while self.isTrustedProxy(client), let hop = hops.popLast() {
            // Some proxies add the port.
            let host = hop.hasPrefix("[") ? hop.dropFirst().prefix { $0 != "]" } : hop.prefix { $0 != ":" }
            guard let address = IPAddress(hop) ?? IPAddress(host) else {
                return nil
            }
            client = address
        }
        return client
    }
}
