// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunbookSource

/// Diagnostics about the listener's network rules and about sign-in.
extension Diagnostic {
    static func badNetwork(_ text: Spanned<String>) -> Self {
        self.error(
            590,
            "'\(text.value)' is not a valid network",
            at: text.span,
            help: "write an address, or the first address of a network with its prefix length: 10.0.0.0/8, \"fd00::/8\""
        )
    }

    static func unusedSecuritySetting(_ key: String, without needed: String, at span: SourceSpan) -> Self {
        Self(
            code: Code(586),
            severity: .warning,
            message: "'\(key)' has no effect without '\(needed)'",
            span: span,
            help: "add '\(needed)', or remove '\(key)'"
        )
    }

    static func sharedIdentity(_ key: String, _ value: Spanned<String>, first: SourceSpan) -> Self {
        self.error(
            587,
            "two people have the \(key) '\(value.value)'",
            at: value.span,
            notes: [Note(message: "the first is here", span: first)],
            help: "give each person their own, so that one user cannot approve twice"
        )
    }

    static func badIssuer(at span: SourceSpan) -> Self {
        self.error(
            588,
            "the issuer must be an https URL without a user, query, fragment or '/.well-known' suffix",
            at: span,
            help:
                "copy 'issuer' from the provider's /.well-known/openid-configuration; http is allowed only on loopback"
        )
    }
}
