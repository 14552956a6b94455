// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunbookSource

/// Diagnostics for the names under `watch.autonomy`.
extension Diagnostic {
    static func autonomyInUnknownCluster(_ name: Spanned<String>, known: [String]) -> Self {
        Self(
            code: Code(104),
            severity: .error,
            message: "'watch.autonomy' names '\(name.value)', which is not a cluster with nodes",
            span: name.span,
            help: "available clusters: \(known.joined(separator: ", "))",
            typo: DidYouMean.typo(for: name.value, among: known)
        )
    }

    package static func autonomyOfUnwatchedRunbook(_ name: Spanned<String>, known: [String]) -> Self {
        Self(
            code: Code(104),
            severity: .error,
            message: "'watch.autonomy' names '\(name.value)', which is not a watched runbook",
            span: name.span,
            help: "runbooks in 'watch.runbooks': \(known.isEmpty ? "none" : known.joined(separator: ", "))",
            typo: DidYouMean.typo(for: name.value, among: known)
        )
    }

    package static func autonomyOfSiteWideRunbook(_ runbook: String, in cluster: Spanned<String>) -> Self {
        self.error(
            104,
            "'\(runbook)' is watched once for all clusters, so it has no autonomy of its own in '\(cluster.value)'",
            at: cluster.span,
            help: "give it one value, as in '\(runbook): approve'"
        )
    }
}
