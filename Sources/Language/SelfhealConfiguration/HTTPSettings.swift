// Selfheal
// SPDX-License-Identifier: Apache-2.0

import KeyTables
import RunPlan
package import RunVocabulary

/// The HTTP settings of `selfheal serve`.
package struct HTTPSettings: Hashable, Settings {
    /// The way in which a sender is authenticated.
    package enum Key: Hashable, Sendable {
        /// A bearer token, or the password of Basic authentication.
        case token(Secret<String>)
        /// An HMAC-SHA256 of the timestamp and the body, as in our outgoing webhooks.
        case signature(Secret<String>)
        /// The signature or the token of a Git server, in that server's own header.
        case forge(Forge, Secret<String>)
        /// No authentication.
        ///
        /// It must be requested explicitly, and needs `allow_anonymous` if other machines can reach the listener.
        case open
        /// No sender is admitted, because ``open`` was refused.
        case refused
    }

    /// The access to `/metrics`.
    package enum Metrics: Hashable, Sendable {
        case open
        case token(Secret<String>)
        case off
    }

    /// A word of `allow_anonymous`.
    enum AnonymousRoute: String, CaseIterable {
        case metrics
        case alerts
    }

    package enum Forge: String, Hashable, Sendable, CaseIterable {
        case github
        case gitea
        case gitlab

        /// The key of the configuration that has its secret.
        var secretKey: String { self == .gitlab ? "token" : "signing_key" }
    }

    package struct Webhook: Hashable, Sendable {
        package var name: String
        package var key: Key

        package init(name: String, key: Key) {
            self.name = name
            self.key = key
        }
    }

    /// The files with which the listener serves HTTPS.
    package struct TLS: Hashable, Sendable {
        package var certificate: String
        package var key: String
        package var clientAuthorities: String?
        package var requiresClientCertificate: Bool

        package var files: [String] { [self.certificate, self.key, self.clientAuthorities].compactMap { $0 } }
    }

    /// A numeric address, such as `127.0.0.1` or `::1`.
    package var address: String
    package var port: Int
    /// The key for Alertmanager, or `nil` to accept no alerts.
    package var alertmanager: Key?
    package var webhooks: [Webhook]
    /// The address at which users reach the server, without a final slash.
    package var publicURL: String?
    package var tls: TLS?
    package var metrics = Metrics.open
    /// Whether only `/health` and `/ready` are served, because plain HTTP was refused.
    package var servesOnlyHealth = false
    var allowsPlainHTTP = false
    var anonymousRoutes: Set<AnonymousRoute> = []

    /// The public address, or else one for this machine.
    package var baseURL: String {
        let host = ["0.0.0.0": "127.0.0.1", "::": "::1"][self.address] ?? self.address
        return self.publicURL ?? "\(self.tls == nil ? "http" : "https")://\(WebURL.bracketed(host)):\(self.port)"
    }

    package init() {
        self.init(address: "", port: 0)
    }

    package init(address: String, port: Int, alertmanager: Key? = nil, webhooks: [Webhook] = []) {
        self.address = address
        self.port = port
        self.alertmanager = alertmanager
        self.webhooks = webhooks
    }
}

extension KeyTable {
    static let http = KeyTable(
        "http",
        [
            Key("listen", .text, required: true, "A numeric address and a port, such as 127.0.0.1:9480."),
            Key(
                "url",
                .text,
                "The address at which users reach the daemon, such as https://selfheal.example.com. Links use it. It may have a path, which a proxy must remove."
            ),
            Key("tls", .table(.listenerTLS), "The certificate for HTTPS, which an address other than loopback needs."),
            Key(
                "allow_plain_http",
                .bool,
                default: false,
                "Accepts that tokens and cookies cross the network unencrypted, without 'tls' or with an http:// 'url'."
            ),
            Key(
                "metrics",
                .table(.httpMetrics),
                "The authentication for /metrics. It is required unless both 'listen' and 'url' are on loopback."
            ),
            Key(
                "allow_anonymous",
                .oneOrMore(.word(HTTPSettings.AnonymousRoute.allCases.map(\.rawValue))),
                "Accepts that other machines read the metrics without a token, or send alerts and webhooks that have 'open: true'."
            ),
            Key(
                "alertmanager",
                .table(.httpKey),
                "The authentication for /alertmanager. Without it, no alerts are accepted."
            ),
            Key("webhooks", .map(.table(.httpKey)), "The authentication for each /webhooks/NAME."),
        ]
    )

    private static let httpMetrics = KeyTable(
        "http_metrics",
        [
            Key("enabled", .bool, default: true, "Whether /metrics is served."),
            Key("token", .text, "The scraper's bearer token, or its password for Basic authentication."),
        ]
    )

    static let httpKey = KeyTable(
        "http_authentication",
        [
            Key(
                "token",
                .text,
                "A token that the sender gives as 'Authorization: Bearer TOKEN', or as the password of Basic authentication."
            ),
            Key(
                "signing_key",
                .text,
                "A key for signed requests. X-Selfheal-Signature must be 'v1=' and the hexadecimal HMAC-SHA256 of 'TIMESTAMP.BODY'."
            ),
            Key(
                "sender",
                .word(of: HTTPSettings.Forge.self),
                "The Git server whose own header is checked instead: the signature of 'github' or 'gitea' with 'signing_key', or the token of 'gitlab' with 'token'."
            ),
            Key(
                "open",
                .bool,
                default: false,
                "Accepts requests without authentication. Beyond loopback or behind a proxy, it needs 'allow_anonymous'."
            ),
        ],
        rules: [.exactlyOne(of: ["token", "signing_key", "open"])]
    )
}
