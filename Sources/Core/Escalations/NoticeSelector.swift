// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunPlan
package import RunVocabulary

/// What a notification is about.
package enum NoticeSource: String, Hashable, Sendable, CaseIterable {
    /// A node, a symptom, a trigger or an alert, and the runs that they start.
    case outage
    /// A schedule and its runs.
    case job
    /// A run that an operator started.
    case manual
    case daemon

    package init(of binding: RunBinding) {
        self = binding.isJob == true ? .job : binding.incident == nil ? .manual : .outage
    }
}

/// Chooses the notifications that a policy or a channel takes.
package struct NoticeSelector: Hashable, Sendable {
    /// The names of the clusters, or `nil` for all.
    package var clusters: [String]?
    package var minSeverity: Severity?
    /// The sources, or `nil` for all.
    package var sources: [NoticeSource]?

    package init() {}

    /// Whether it takes a notification; one that belongs to no single cluster, or has no known source, fits any.
    package func selects(_ severity: Severity, from source: NoticeSource?, in cluster: String?) -> Bool {
        severity.rank <= (self.minSeverity ?? .info).rank
            && source.flatMap { self.sources?.contains($0) } ?? true
            && cluster.flatMap { self.clusters?.contains($0) } ?? true
    }
}

extension Severity {
    /// The place in a list that begins with the most severe.
    package var rank: Int {
        switch self {
        case .critical: 0
        case .warning: 1
        case .info: 2
        }
    }
}
