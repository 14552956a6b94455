// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunbookSource

/// Distinguishes the errors that an `allow` comment can waive from the others.
extension Diagnostic {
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
