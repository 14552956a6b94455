// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// An error or warning for the author of a runbook.
///
/// Checks collect diagnostics and continue instead of throwing. A runbook with three mistakes gets three diagnostics,
/// in source order.
package struct Diagnostic: Hashable, Sendable {
    package enum Severity: String, Hashable, Sendable, Codable {
        case error
        case warning
    }

    /// A stable number, shown as `RB0207` and explained in `docs/diagnostics/RB0207.md`.
    ///
    /// A number is never reused, not even after its check is gone.
    package struct Code: Hashable, Sendable, CustomStringConvertible {
        package let number: UInt16

        package init(_ number: UInt16) {
            self.number = number
        }

        /// Reads `RB0207` or `rb0207`; anything else is nil.
        package init?(_ text: String) {
            guard text.utf8.count == 6, text.lowercased().hasPrefix("rb") else { return nil }
            let digits = text.dropFirst(2)
            guard digits.utf8.allSatisfy({ (0x30...0x39).contains($0) }), let number = UInt16(digits) else {
                return nil
            }
            self.number = number
        }

        package var description: String {
            (self.number < 10 ? "RB000" : self.number < 100 ? "RB00" : self.number < 1_000 ? "RB0" : "RB")
                + String(self.number)
        }
    }

    /// Additional information, optionally about another position.
    package struct Note: Hashable, Sendable {
        package var message: String
        package var span: SourceSpan?

        package init(message: String, span: SourceSpan? = nil) {
            self.message = message
            self.span = span
        }
    }

    /// A misspelled word and its correction.
    ///
    /// It is set only if the text at ``Diagnostic/span`` is exactly the misspelled word, so that it can be replaced.
    package struct Typo: Hashable, Sendable {
        package let written: String
        package let meant: String

        package init(written: String, meant: String) {
            self.written = written
            self.meant = meant
        }

        /// The help text that suggests the correction.
        package var help: String { "did you mean '\(self.meant)'?" }
    }

    package var code: Code
    package var severity: Severity
    package var message: String
    /// The position, or ``SourceSpan/wholeFile(_:)`` if no single line is at fault.
    package var span: SourceSpan
    package var notes: [Note]
    /// A suggested fix.
    package var help: String?
    package var typo: Typo?
    package var cause: Cause?

    /// Creates a diagnostic.
    ///
    /// If `slip` is given, the help suggests the correct word.
    package init(
        code: Code,
        severity: Severity,
        message: String,
        span: SourceSpan,
        notes: [Note] = [],
        help: String? = nil,
        typo: Typo? = nil,
        cause: Cause? = nil
    ) {
        self.code = code
        self.severity = severity
        self.message = message
        self.span = span
        self.notes = notes
        self.help = typo?.help ?? help
        self.typo = typo
        self.cause = cause
    }
}

extension [Diagnostic] {
    /// A specialization of the `Sequence` version, which is slow when called from other modules.
    package var hasErrors: Bool {
        self.indices.contains { self[$0].severity == .error }
    }
}

extension Sequence<Diagnostic> {
    package var hasErrors: Bool { self.contains { $0.severity == .error } }

    /// Sorts by file, then by position, then by code.
    package func inSourceOrder() -> [Diagnostic] {
        let all = Array(self)
        // Sort the indices, because diagnostics are large.
        let order = all.indices.sorted { left, right in
            let (a, b) = (all[left].span, all[right].span)
            if !a.isInFile(of: b) { return a.path < b.path }
            if a.start.offset != b.start.offset { return a.start < b.start }
            let (first, second) = (all[left].code.number, all[right].code.number)
            return first != second ? first < second : left < right
        }
        return order.map { all[$0] }
    }
}
