// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunVocabulary

/// The configuration of one notification channel.
package enum ChannelConfiguration: Hashable, Sendable {
    case smtp(SMTP)
    case webhook(Webhook)
    /// A Slack or Slack-compatible incoming webhook.
    ///
    /// It has no signing key.
    case slack(Webhook)
    case slackApp(SlackApp)
    case pagerDuty(PagerDuty)
    case sms(SMS)
    /// A workflow of Microsoft Teams, which takes Adaptive Cards.
    case teams(Webhook)
    /// Gives each notice, as JSON, to a program.
    case plugin(command: [String])
    /// Appends one JSON line per notice to a file.
    case file(path: String)
    /// Prints the same lines to the engine's standard error.
    case console

    /// The value of `kind` in the configuration.
    package var kindName: String {
        switch self {
        case .smtp: "smtp"
        case .webhook: "webhook"
        case .slack, .slackApp: "slack"
        case .pagerDuty: "pagerduty"
        case .sms: "sms"
        case .teams: "teams"
        case .plugin: "plugin"
        case .file: "file"
        case .console: "console"
        }
    }

    /// The channel's own recipients, or `nil` if it cannot send to chosen recipients.
    package var recipients: [String]? {
        switch self {
        case .smtp(let mail): mail.to
        case .sms(let sms): sms.to
        case .slackApp(let app): app.channel.map { [$0] } ?? []
        case .webhook, .slack, .pagerDuty, .teams, .plugin, .file, .console: nil
        }
    }

    /// The use of STARTTLS.
    package enum Encryption: String, Hashable, Sendable, CaseIterable {
        case required
        /// Used if the server offers it, which an attacker on the network can prevent.
        case opportunistic
        case never
    }

    package struct Credentials: Hashable, Sendable {
        package var user: String
        package var password: Secret<String>

        package init(user: String, password: Secret<String>) {
            self.user = user
            self.password = password
        }
    }

    package struct Header: Hashable, Sendable {
        package var name: String
        package var value: Secret<String>

        package init(_ name: String, _ value: Secret<String>) {
            self.name = name
            self.value = value
        }
    }

    /// Mail through one SMTP server.
    package struct SMTP: Hashable, Sendable {
        /// A login with a token from OAuth's grant of client credentials.
        package struct OAuth: Hashable, Sendable {
            package let user: String
            package let tokenURL: Secret<String>
            package let clientID: String
            package let clientSecret: Secret<String>
            package let scope: String

            package init(
                user: String,
                tokenURL: Secret<String>,
                clientID: String,
                clientSecret: Secret<String>,
                scope: String
            ) {
                (self.user, self.tokenURL, self.scope) = (user, tokenURL, scope)
                (self.clientID, self.clientSecret) = (clientID, clientSecret)
            }
        }

        /// `smtp://host:port` or `smtps://host:port`.
        package var server: String
        package var requireTLS: Encryption
        package var credentials: Credentials?
        package var oauth: OAuth?
        /// An address, or `Name <address>`.
        ///
        /// Recipients have the same form.
        package var from: String
        package var to: [String]
        /// A PEM file of certificate authorities to trust instead of the system's.
        package var trustedAuthorities: String?
        /// The name sent with EHLO; by default this machine's host name.
        package var hello: String?
        /// The URL of a proxy to tunnel through.
        package var proxy: Secret<String>?

        package init(
            server: String,
            requireTLS: Encryption = .required,
            credentials: Credentials? = nil,
            from: String,
            to: [String],
            trustedAuthorities: String? = nil,
            hello: String? = nil,
            proxy: Secret<String>? = nil
        ) {
            self.hello = hello
            self.proxy = proxy
            self.server = server
            self.requireTLS = requireTLS
            self.credentials = credentials
            self.from = from
            self.to = to
            self.trustedAuthorities = trustedAuthorities
        }
    }

    /// A POST of JSON to any receiver, with the notice's id as `Idempotency-Key`.
    package struct Webhook: Hashable, Sendable {
        /// A value of a notification that `{NAME}` inserts into the texts of a body.
        package enum Placeholder: String, CaseIterable, Sendable {
            case title, text, severity, cluster, source, link, id, incident, run, runbook, at
        }

        /// The JSON to send in place of the standard one.
        package var body: Secret<JSON>?
        /// The URL, which is a secret because many receivers have no other authentication.
        package var url: Secret<String>
        /// Additional headers, such as a token.
        package var headers: [Header]
        /// Signs each message; see ``MessageSignature``.
        package var signingKey: Secret<String>?
        package var tls: TLSOptions
        /// Sent as basic authentication.
        package var credentials: Credentials?
        /// The URL of the proxy, or an empty text for none; by default the environment decides.
        package var proxy: Secret<String>?

        package init(
            url: Secret<String>,
            headers: [Header] = [],
            signingKey: Secret<String>? = nil,
            tls: TLSOptions = TLSOptions(),
            credentials: Credentials? = nil,
            proxy: Secret<String>? = nil
        ) {
            self.credentials = credentials
            self.proxy = proxy
            self.url = url
            self.headers = headers
            self.signingKey = signingKey
            self.tls = tls
        }
    }
}
