// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunbookSource

/// The errors in phone numbers, Slack users and the settings of vendors' channels.
extension Diagnostic {
    package static func badPhoneNumber(_ text: String, at span: SourceSpan) -> Self {
        self.error(
            551,
            "'\(text)' is not an international phone number",
            at: span,
            help: "write '+', the country code and digits only, such as \"+1 202 555 0143\""
        )
    }

    package static func badSlackUser(_ text: String, at span: SourceSpan) -> Self {
        self.error(
            552,
            "'\(text)' is not a Slack user id",
            at: span,
            help: "use 'Copy member ID' in the person's Slack profile; an id looks like U024BE7LH"
        )
    }

    package static func sharedSlackUser(_ user: String, at span: SourceSpan, first: SourceSpan) -> Self {
        self.error(
            552,
            "two people have the Slack user '\(user)'",
            at: span,
            notes: [Note(message: "the first is here", span: first)],
            help: "give each person their own Slack user, so that one user cannot approve twice"
        )
    }

    /// Reports a channel's setting without quoting it, because it may be a secret.
    package static func badChannelSetting(_ key: String, _ problem: String, at span: SourceSpan, help: String) -> Self {
        self.error(553, "'\(key)' \(problem)", at: span, help: help)
    }
}
