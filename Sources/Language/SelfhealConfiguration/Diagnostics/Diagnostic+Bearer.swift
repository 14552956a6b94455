// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunbookSource

extension Diagnostic {
    static func badTokenURL(at span: SourceSpan) -> Self {
        self.error(
            680,
            "'token_url' must be an https:// URL without a user or password",
            at: span,
            help: "the client's secret is sent there, so http:// is accepted only for this machine"
        )
    }

    static func secondTokenSource(_ key: String, at span: SourceSpan) -> Self {
        self.error(
            680,
            "'\(key)' cannot be used with 'token_command'",
            at: span,
            help: "take the token either from 'token_url' or from 'token_command'"
        )
    }
}
