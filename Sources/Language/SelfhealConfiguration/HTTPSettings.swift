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
        /// It must be requested explicitly, and is allowed only on loopback.
        case open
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
            Key("tls", .table(.listenerTLS), "The certificate for HTTPS. Without it, the listener serves plain HTTP."),
            Key(
                "alertmanager",
                .table(.httpKey),
                "The authentication for /alertmanager. Without it, no alerts are accepted."
            ),
            Key("webhooks", .map(.table(.httpKey)), "The authentication for each /webhooks/NAME."),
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
                "Accepts requests without authentication. Use it only with a loopback address."
            ),
        ],
        rules: [.exactlyOne(of: ["token", "signing_key", "open"])]
    )
}
