// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import Escalations
package import RunVocabulary
package import RunbookSource

extension Diagnostic {
    static func badEscalation(_ message: String, at span: SourceSpan, help: String) -> Self {
        self.error(593, message, at: span, help: help)
    }

    static func unselectedOutages(of cluster: String, at span: SourceSpan) -> Self {
        Self(
            code: Code(594),
            severity: .warning,
            message: "no channel and no escalation policy selects the outages of cluster '\(cluster)'",
            span: span,
            help: "list a channel whose 'clusters' and 'sources' include them"
        )
    }

    static func unreachableRecipient(_ name: String, at span: SourceSpan, help: String) -> Self {
        Self(code: Code(594), severity: .warning, message: "this level cannot reach \(name)", span: span, help: help)
    }

    package static func unknownEscalatedRunbook(_ name: Spanned<String>, known: [String]) -> Self {
        let suggestion = DidYouMean.suggestion(for: name.value, among: known).map { "did you mean '\($0)'? " } ?? ""
        return Self(
            code: Code(594),
            severity: .warning,
            message: "the policy covers '\(name.value)', which is neither built in nor listed under 'watch:'",
            span: name.span,
            help: "\(suggestion)write the name that follows 'runbook:' in the file, and list the file in 'watch.manual'"
        )
    }

    package static func lateEscalation(
        _ policy: EscalationPolicy,
        after: Milliseconds,
        step: String,
        timeout: Milliseconds,
        at span: SourceSpan
    ) -> Self {
        Self(
            code: .lateEscalation,
            severity: .warning,
            message: "the last level of the escalation policy '\(policy.name)' is paged after \(after), "
                + "but the gate '\(step)' times out after \(timeout)",
            span: span,
            help: "raise the gate's timeout, or page the level earlier"
        )
    }
}

extension Diagnostic.Code {
    package static let lateEscalation = Diagnostic.Code(595)
}
