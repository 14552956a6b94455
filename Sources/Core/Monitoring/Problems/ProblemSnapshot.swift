// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunVocabulary

/// The stored problems of one monitor.
package struct ProblemSnapshot: Hashable, Sendable, Codable {
    /// The longest time between the creation of a run and the monitor's hearing of it.
    static let margin = Milliseconds.seconds(30)

    /// The most important ones come first.
    package var problems: [Problem]
    let at: Instant
    /// The runs that it accounts for, among those that began within the margin before it.
    let recentRuns: [RunID]

    /// Whether a run began too late for this snapshot, under a daemon that was last seen at `watchedUntil`.
    ///
    /// Such a run may have paged and ended before its problem was stored.
    package func lacks(_ run: KnownRun, watchedUntil: Instant?) -> Bool {
        self.at < run.began + Self.margin && run.began <= max(self.at, watchedUntil ?? self.at) + Self.margin * 2
            && !self.recentRuns.contains(run.run)
    }

    private enum CodingKeys: String, CodingKey {
        case problems = "problems"
        case at = "at"
        case recentRuns = "recent_runs"
    }
}
