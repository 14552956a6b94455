// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunVocabulary

/// A mail as SMTP carries it: the server, the recipients and the message bytes.
///
/// The envelope determines delivery. The message's own `To:` header is only for display.
package struct MailEnvelope: Sendable {
    /// The maximum number of recipients.
    ///
    /// A longer list should be an alias on the mail server.
    package static let recipientLimit = 100
    /// The maximum message size.
    package static let messageLimit = 1 << 20

    /// Whether the conversation with the server has to be encrypted.
    package enum TLSRequirement: String, Hashable, Sendable {
        /// Plain text, even if the server offers TLS.
        ///
        /// Intended for a relay on the same machine.
        case never
        /// Encrypted if the server offers it.
        ///
        /// An attacker on the network can prevent this.
        case opportunistic
        /// Encrypted with a verified certificate, or not at all.
        case required
    }

    /// The credentials for SMTP authentication.
    package struct Credentials: Sendable {
        package var user: String
        package var password: Secret<String>
        /// Whether `password` is an OAuth access token.
        package var isToken = false

        package init(user: String, password: Secret<String>) {
            self.user = user
            self.password = password
        }
    }

    /// `smtp://host:port`, or `smtps://host:port` for encryption from the first byte.
    package var server: String
    package var requireTLS: TLSRequirement
    /// The credentials.
    ///
    /// They are refused if the connection may be unencrypted, unless the server is on this machine.
    package var credentials: Credentials?
    package var from: String
    package var recipients: [String]
    /// A complete RFC 5322 message with CRLF line ends; a lone CR or LF is refused, since servers disagree on its meaning.
    package var message: [UInt8]
    package var timeout: Duration
    package var connectTimeout: Duration
    /// A PEM file of certificate authorities to trust instead of the system's.
    package var trustedAuthorities: String?
    /// The URL of a proxy to tunnel through; the environment is not consulted.
    package var proxy: Secret<String>?
    /// Ends the session after the login, without a mail.
    var isLoginOnly = false
    /// Whether libcurl chooses how the password is sent, because the server offers neither PLAIN nor LOGIN.
    var allowsAnyMechanism = false

    package init(
        server: String,
        requireTLS: TLSRequirement,
        credentials: Credentials? = nil,
        from: String,
        recipients: [String],
        message: [UInt8],
        timeout: Duration = .seconds(30),
        connectTimeout: Duration = .seconds(10),
        trustedAuthorities: String? = nil,
        proxy: Secret<String>? = nil
    ) {
        self.proxy = proxy
        self.server = server
        self.requireTLS = requireTLS
        self.credentials = credentials
        self.from = from
        self.recipients = recipients
        self.message = message
        self.timeout = timeout
        self.connectTimeout = connectTimeout
        self.trustedAuthorities = trustedAuthorities
    }
}

/// A mail server's acceptance of a message.
package struct MailReceipt: Hashable, Sendable {
    /// A reply of an SMTP server, its lines joined.
    package struct Reply: Hashable, Sendable {
        package var code: Int
        package var text: String

        package init(code: Int, text: String) {
            self.code = code
            self.text = text
        }
    }

    /// A recipient that the server refused while it accepted others.
    package struct RefusedRecipient: Hashable, Sendable {
        package var address: String
        package var reply: Reply

        package init(address: String, reply: Reply) {
            self.address = address
            self.reply = reply
        }
    }

    package var reply: Reply
    /// The refused recipients, in envelope order.
    ///
    /// One bad address must not block a page to the others.
    package var refusedRecipients: [RefusedRecipient]
    package var duration: Duration

    package init(reply: Reply, refusedRecipients: [RefusedRecipient] = [], duration: Duration = .zero) {
        self.reply = reply
        self.refusedRecipients = refusedRecipients
        self.duration = duration
    }
}
