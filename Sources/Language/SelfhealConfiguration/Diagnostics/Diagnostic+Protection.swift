// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunbookSource

/// Diagnostics about credentials and data that would cross the network without protection.
extension Diagnostic {
    /// `section` is the text that begins the fix if the configuration has no section `http`.
    static func plainListener(_ address: String, adding section: String, at span: SourceSpan) -> Self {
        self.error(
            548,
            "the listener on \(address) has no TLS, so tokens and cookies would cross the network unencrypted",
            at: span,
            help: "\(section)add 'tls: { certificate: FILE, key: FILE }' under 'http' and restart the daemon, "
                + "or accept the risk with 'allow_plain_http: true'"
        )
    }

    static func plainURLOfTLSListener(at span: SourceSpan) -> Self {
        self.error(
            554,
            "sign-in and approval links would use 'http://', but the listener serves only HTTPS",
            at: span,
            help: "begin 'http.url' with https://, or accept the risk with 'allow_plain_http: true' under 'http'"
        )
    }

    static func anonymousAlerts(through place: String, at span: SourceSpan) -> Self {
        self.error(
            542,
            "anyone who can reach \(place) could start runbooks by sending an alert",
            at: span,
            help: "replace 'open: true' with 'token: \"${NAME}\"', "
                + "or accept the risk with 'allow_anonymous: [alerts]' under 'http'"
        )
    }

    static func anonymousMetrics(through place: String, adding section: String, at span: SourceSpan) -> Self {
        self.error(
            542,
            "anyone who can reach \(place) could read the names of nodes and runbooks from /metrics",
            at: span,
            help:
                "\(section)add 'metrics: { token: \"${METRICS_TOKEN}\" }' or 'metrics: { enabled: false }' under 'http', "
                + "or accept the risk with 'allow_anonymous: [metrics]'"
        )
    }

    static func plainKafkaLogin(_ mechanism: KafkaAccess.Login.Mechanism, at span: SourceSpan) -> Self {
        let (secret, other) = mechanism == .plain ? ("password", ", use SCRAM-SHA-512") : ("token", "")
        return self.error(
            581,
            "the \(secret) would be sent to the brokers unencrypted",
            at: span,
            help:
                "add 'tls: true' beside 'sasl'\(other), or accept the risk with 'allow_unencrypted: true' under 'sasl'"
        )
    }

    static func plainRedisLogin(at span: SourceSpan) -> Self {
        self.error(581, "the password would be sent to Redis unencrypted", at: span, help: ProbeDescriptor.redisTLSHelp)
    }

    static func backupWithoutKey(at span: SourceSpan) -> Self {
        self.error(
            584,
            "scheduled backups are encrypted, so their storage needs a 'key_file'",
            at: span,
            help: "add 'key_file: PATH' with the output of 'openssl rand -hex 32', or 'encryption: false'"
        )
    }

    static func storeWithoutAuthority(at span: SourceSpan) -> Self {
        Self(
            code: Code(549),
            severity: .warning,
            message: "the store's password is sent only to a verified server, and the URL names no authority to trust",
            span: span,
            help: "add 'sslrootcert=FILE' to the URL's query, or accept the risk with 'sslmode=prefer'"
        )
    }
}
