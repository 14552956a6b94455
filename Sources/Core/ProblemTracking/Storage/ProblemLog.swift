// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunVocabulary

/// The record of a problem for the history and for reports.
package struct ClosedProblem: Hashable, Sendable, Codable {
    /// The sources that are recorded; the others are no failures of the cluster.
    package static let sources: [Problem.Source] = [.node, .symptom, .trigger, .alert, .webhook]
    static let nodeLimit = 50
    private static let summaryLimit = 200

    package var incident: String
    package var source: Problem.Source
    package var runbook: String?
    package var summary: String
    package var nodes: [NodeName]
    package var since: Instant
    /// The time at which the recovery was observed, or `nil` if it was closed for another reason.
    package var recoveredAt: Instant?
    package var run: RunID?
    // Released versions recorded none of the following.
    package var wasPaged: Bool?
    /// Whether a planned hold excused it all along.
    package var wasPlanned: Bool?
    /// Whether its last run changed something and did its job.
    package var wasRepaired: Bool?
    /// Whether one of its runs asked a person.
    package var wasAsked: Bool?
    /// The dropped times of a job, for which its problem is recorded too.
    package var drops: Work.Drops?

    package init(_ problem: Problem) {
        self.wasPaged = problem.pages.wasCritical
        self.wasPlanned = problem.outage.map { !$0.isUnplanned }
        self.wasRepaired = problem.endedRuns.last.map { $0.hasActed && $0.outcome == .succeeded }
        self.wasAsked = problem.endedRuns.contains { $0.hasAsked == true }
        self.drops = problem.work.drops
        self.incident = problem.incident
        self.source = problem.key.source
        self.runbook = problem.key.runbook
        self.summary = String(decoding: problem.summary.utf8.prefix(Self.summaryLimit), as: UTF8.self)
        self.nodes = Array(problem.nodes.prefix(Self.nodeLimit))
        self.since = problem.since
        self.recoveredAt = problem.work.recoveredAt
        self.run = problem.endedRuns.last?.run
    }

    private enum CodingKeys: String, CodingKey {
        case incident = "incident"
        case source = "source"
        case runbook = "runbook"
        case summary = "summary"
        case nodes = "nodes"
        case since = "since"
        case recoveredAt = "recovered_at"
        case run = "run"
        case wasPaged = "was_paged"
        case wasPlanned = "was_planned"
        case wasRepaired = "was_repaired"
        case wasAsked = "was_asked"
        case drops = "drops"
    }
}

/// The latest closed problems of one monitor.
package struct ProblemLog: Hashable, Sendable, Codable {
    package static let limit = 1_000

    /// The time before which problems were not recorded, or have been dropped.
    package private(set) var completeSince: Instant
    /// The one that closed first comes first.
    package private(set) var problems: [ClosedProblem] = []

    package init(since: Instant) {
        self.completeSince = since
    }

    /// Adds a problem; those of one incident, source and runbook share an entry, so a mass failure displaces little.
    package mutating func add(_ problem: ClosedProblem) {
        var problem = problem
        let place = self.problems.lastIndex {
            $0.incident == problem.incident && $0.source == problem.source && $0.runbook == problem.runbook
        }
        if let place {
            let known = self.problems.remove(at: place)
            let nodes = known.nodes + problem.nodes.filter { !known.nodes.contains($0) }
            problem.nodes = Array(nodes.prefix(ClosedProblem.nodeLimit))
            problem.summary = known.since <= problem.since ? known.summary : problem.summary
            problem.since = min(known.since, problem.since)
            problem.recoveredAt = known.recoveredAt.flatMap { first in problem.recoveredAt.map { max(first, $0) } }
            problem.run = problem.run ?? known.run
            problem.wasPaged = known.wasPaged == true ? true : problem.wasPaged
            problem.wasAsked = known.wasAsked == true ? true : problem.wasAsked
            problem.wasPlanned = known.wasPlanned == false ? false : problem.wasPlanned
            problem.wasRepaired = problem.wasRepaired ?? known.wasRepaired
        }
        self.problems.append(problem)
        self.keep(Self.limit)
    }

    /// Drops the oldest problems beyond a number.
    package mutating func keep(_ count: Int) {
        for dropped in self.problems.dropLast(count) {
            self.completeSince = max(self.completeSince, dropped.since + Milliseconds(1))
        }
        self.problems.removeFirst(max(0, self.problems.count - count))
    }

    private enum CodingKeys: String, CodingKey {
        case completeSince = "complete_since"
        case problems = "problems"
    }
}
