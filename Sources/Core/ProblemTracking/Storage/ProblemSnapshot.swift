// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunVocabulary

/// The stored problems of one monitor.
package struct ProblemSnapshot: Hashable, Sendable, Codable {
    /// The longest time between the creation of a run and the monitor's hearing of it.
    static let margin = Milliseconds.seconds(30)

    /// The most important ones come first.
    package private(set) var problems: [Problem]
    let at: Instant
    /// The runs that it accounts for, among those that began within the margin before it.
    let recentRuns: [RunID]

    /// Whether a run began too late for this snapshot, under a daemon that was last seen at `watchedUntil`.
    ///
    /// Such a run may have paged and ended before its problem was stored.
    package func lacks(_ run: RunID, begunAt start: Instant, watchedUntil: Instant?) -> Bool {
        self.at < start + Self.margin && start <= max(self.at, watchedUntil ?? self.at) + Self.margin * 2
            && !self.recentRuns.contains(run)
    }

    /// Drops the less important half of the problems.
    package mutating func halve() {
        self.problems.removeLast((self.problems.count + 1) / 2)
    }

    /// The incidents of the daemon and of unfinished runs, which the default cluster's monitor tracks, and the others.
    package var parts: (ofDaemon: Self, ofCluster: Self) {
        let incidents = Set(self.problems.filter { !$0.work.runs.isEmpty || $0.kind == .daemon }.map(\.incident))
        var parts = (ofDaemon: self, ofCluster: self)
        parts.ofDaemon.problems.removeAll { !incidents.contains($0.incident) }
        parts.ofCluster.problems.removeAll { incidents.contains($0.incident) }
        return parts
    }

    /// Returns the snapshot of another monitor that takes over these problems.
    package func added(to other: Self?) -> Self {
        guard var other else {
            return self
        }
        other.problems += self.problems
        return other
    }

    private enum CodingKeys: String, CodingKey {
        case problems = "problems"
        case at = "at"
        case recentRuns = "recent_runs"
    }
}
