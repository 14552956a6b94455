// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// The voters of one quorum, each of which is counted once.
package struct QuorumEntry: Hashable, Sendable {
    package var cluster: String
    package var role: String
    package var needed: Int
    package var up: Int
    package var down: Int
    /// The held voters that are not down.
    package var held: Int
    package var unknown: Int

    package init(cluster: String, role: String, needed: Int, up: Int, down: Int, held: Int, unknown: Int) {
        self.cluster = cluster
        self.role = role
        self.needed = needed
        self.up = up
        self.down = down
        self.held = held
        self.unknown = unknown
    }
}

/// The watched runbooks that a caller may read.
package struct TriggerReport: Hashable, Sendable {
    package var runbooks: [TriggerEntry] = []
    /// Descriptions of the latest alerts and webhooks that matched nothing.
    package var unmatched: [String] = []

    package init() {}
}

/// The triggers of one runbook in one cluster.
package struct TriggerEntry: Hashable, Sendable {
    /// One trigger as a phrase that follows "starts when".
    package struct Cause: Hashable, Sendable {
        package var words: String
        /// The condition, if the words do not describe it.
        package var expression: String?

        package init(words: String, expression: String?) {
            self.words = words
            self.expression = expression
        }
    }

    package var runbook: String
    package var title: String
    /// `nil` if the daemon has one cluster, or if the runbook spans several.
    package var cluster: String?
    package var autonomy: String
    /// Whether it starts without an approval if its evidence is complete, and asks otherwise.
    package var startsOnEvidence = false
    /// The kind of the latest decision that still applies, `silenced`, or `nil` before the first probe results.
    package var state: String?
    package var causes: [Cause] = []
    /// The reason for the state, with the values that decide it.
    package var reason: String?
    /// The time of the decision, if its reason describes that time and not the present.
    package var decidedAt: Int64?
    /// The next time of its schedules.
    package var nextAt: Int64?
    /// The holds, and whatever else affects the next start.
    package var outlook: String?
    /// The unfinished runs.
    package var runs: [String] = []

    package init(runbook: String, title: String, cluster: String?, autonomy: String, state: String?) {
        self.runbook = runbook
        self.title = title
        self.cluster = cluster
        self.autonomy = autonomy
        self.state = state
    }
}
