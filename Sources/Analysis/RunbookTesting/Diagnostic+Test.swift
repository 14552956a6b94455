// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVocabulary
package import RunbookSource

/// Diagnostics for test files.
///
/// Scenario errors use the scenario's diagnostics.
extension Diagnostic {
    package static func untestableRunbook(_ path: String, _ reason: String, at span: SourceSpan) -> Self {
        Self(
            code: Code(640),
            severity: .error,
            message: "'\(path)' cannot be tested: \(reason)",
            span: span,
            help: "'tests' is the path of the runbook, relative to this file"
        )
    }

    static func testUnknownName(
        _ what: String,
        _ name: String,
        _ runbook: String,
        at span: SourceSpan,
        known: [String]
    ) -> Self {
        Self(
            code: Code(641),
            severity: .error,
            message: "runbook '\(runbook)' has no \(what) '\(name)'",
            span: span,
            help: DidYouMean.help(for: name, among: known)
                ?? (known.isEmpty ? "it has none" : "available: \(known.joined(separator: ", "))")
        )
    }

    static func testDuplicateCase(_ name: String, at span: SourceSpan, first: SourceSpan) -> Self {
        Self(
            code: Code(642),
            severity: .error,
            message: "case '\(name)' is defined twice",
            span: span,
            notes: [Note(message: "first defined here", span: first)],
            help: "rename one of them; reports identify cases by name"
        )
    }

    static func testExpectsNothing(_ name: String, at span: SourceSpan) -> Self {
        Self(
            code: Code(643),
            severity: .error,
            message: "case '\(name)' has no expectations, so it can never fail",
            span: span,
            help: "add at least expect: { outcome: succeeded }"
        )
    }

    static func testUnknownExit(_ exit: String, of step: String, at span: SourceSpan, known: [String]) -> Self {
        Self(
            code: Code(644),
            severity: .error,
            message: "step '\(step)' has no transition '\(exit)'",
            span: span,
            help: DidYouMean.help(for: exit, among: known) ?? "its transitions are \(known.joined(separator: ", "))"
        )
    }

    static func testExcuseOfWalked(_ exit: String, of step: String, by name: String, at span: SourceSpan) -> Self {
        Self(
            code: Code(645),
            severity: .warning,
            message: "the transition '\(exit)' of '\(step)' is excluded, but case '\(name)' covers it",
            span: span,
            help: "remove it from 'cannot_be_walked'"
        )
    }

    static func testImpossibleTime(_ after: Milliseconds, _ within: Milliseconds, at span: SourceSpan) -> Self {
        Self(
            code: Code(646),
            severity: .error,
            message: "a run cannot end both after \(after) and within \(within)",
            span: span,
            help: "exchange 'ends_after' and 'ends_within'"
        )
    }

    static func testTooMany(_ what: String, limit: Int, at span: SourceSpan) -> Self {
        Self(
            code: Code(647),
            severity: .error,
            message: "there are more than \(limit) \(what)",
            span: span,
            help: "split them into several files"
        )
    }
}
