// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunbookSource

/// The errors that an `allow` comment can waive: certain mistakes that an author could still mean.
///
/// The page of such a code has the line `*Severity: error, unless a comment allows it*`.
extension Diagnostic {
    static func waivableError(
        _ code: Code,
        _ message: String,
        at span: SourceSpan,
        notes: [Note] = [],
        help: String
    ) -> Self {
        let note = Note(message: "if this is meant, write '# selfheal: allow \(code) because …' above it")
        return Self(code: code, severity: .error, message: message, span: span, notes: notes + [note], help: help)
    }

    /// Whether it is an error of a lint rule that a comment can waive.
    package var isWaivableError: Bool {
        self.severity == .error && (400..<500).contains(self.code.number)
            && DiagnosticRegistry.severity(of: self.code) != .error
    }

    /// Whether it is an error that leaves the plan incomplete or invalid, whatever the comments say.
    var isFatal: Bool { self.severity == .error && !self.isWaivableError }

    /// The diagnostic for a file in which no comment can waive it.
    var withWaivableAsWarning: Self {
        var diagnostic = self
        if self.isWaivableError {
            (diagnostic.severity, diagnostic.notes) = (.warning, [])
        }
        return diagnostic
    }
}

extension [Diagnostic] {
    var hasFatalErrors: Bool { self.contains(where: \.isFatal) }
}
