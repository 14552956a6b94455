// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// A hold on nodes, or the silence of a runbook; times are Unix milliseconds.
package struct HoldEntry: Hashable, Sendable, Codable {
    package var nodes: [String]
    /// The silenced runbook.
    package var runbook: String?
    /// The only cluster in which the runbook is silenced.
    package var cluster: String?
    /// `active`; `lapsed` if it has expired or its run has ended, and the nodes were not seen up since; or `drained` if
    /// its run has ended without returning them.
    package var state: String
    package var by: String
    /// The run that has taken the nodes down.
    package var run: String?
    package var since: Int64
    /// `nil` while its run is unfinished.
    package var until: Int64?
    /// A sentence with the subject, the holder and the reason.
    package var summary: String
    /// Whether the caller can end it.
    package var isEndable: Bool

    package init(
        nodes: [String],
        runbook: String?,
        cluster: String?,
        state: String,
        by: String,
        run: String?,
        since: Int64,
        until: Int64?,
        summary: String,
        isEndable: Bool
    ) {
        self.nodes = nodes
        self.runbook = runbook
        self.cluster = cluster
        self.state = state
        self.by = by
        self.run = run
        self.since = since
        self.until = until
        self.summary = summary
        self.isEndable = isEndable
    }

    /// The summary, with the effect of a lapsed hold or a drain.
    package var text: String {
        let end = "'selfheal maintenance end \(self.nodes.joined(separator: " "))'"
        switch self.state {
        case "lapsed": return "\(self.summary); an automatic start needs approval until \(end)"
        case "drained": return "\(self.summary); that lasts until a step with 'returns', or \(end)"
        default: return self.summary
        }
    }

    private enum CodingKeys: String, CodingKey {
        case nodes = "nodes"
        case runbook = "runbook"
        case cluster = "cluster"
        case state = "state"
        case by = "by"
        case run = "run"
        case since = "since"
        case until = "until"
        case summary = "summary"
        case isEndable = "is_endable"
    }
}
