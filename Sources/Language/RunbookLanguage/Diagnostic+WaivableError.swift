// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunbookSource

/// The errors that an `allow` comment can waive: certain mistakes that an author could still mean.
///
/// The page of such a code has the line `*Severity: error, unless a comment allows it*`.
extension Diagnostic {
    package static func waivableError(
        _ code: Code,
        _ message: String,
        at span: SourceSpan,
        notes: [Note] = [],
        help: String
    ) -> Self {
        let note = Note(message: "if this is meant, write '# selfheal: allow \(code) because …' above it")
        return Self(code: code, severity: .error, message: message, span: span, notes: notes + [note], help: help)
    }
}
