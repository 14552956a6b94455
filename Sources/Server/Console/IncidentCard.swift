// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ControlAPI

/// One incident as the console shows it: its problems, its unfinished runs, and the holds that it has left.
struct IncidentCard {
    /// The milliseconds by which a run can fail on a dead node before its monitor does.
    private static let detectionTime: Int64 = 30_000

    /// The most harmful first.
    private(set) var problems: [ProblemEntry] = []
    private(set) var runs: [RunEntry] = []
    private(set) var holds: [HoldEntry] = []
    /// The nodes that have an outage, or that its runs have left out of service.
    private(set) var nodes: Set<String> = []

    /// The reason that each of its paused runs waits.
    var pauses: [String: String] = [:]

    var isOutage: Bool { self.problems.contains { $0.harm != nil } }

    var waitingRuns: [RunEntry] { self.runs.filter { Console.urgentStates.contains($0.state) } }

    var needsOperator: Bool {
        !self.waitingRuns.isEmpty || self.problems.contains { $0.state == "needs_operator" }
    }

    /// Outages come first and waiting runs next; a problem that maintenance delays is expected, so it comes last.
    private var rank: Int {
        self.isOutage ? 0 : !self.waitingRuns.isEmpty ? 1 : self.problems.allSatisfy { $0.state == "delayed" } ? 3 : 2
    }

    /// Returns the cards in their order, and the holds that belong to none.
    ///
    /// Problems share a card if they share an incident, a run, or a node that is out of service. A run that has
    /// failed only on nodes whose outage had begun joins their card. Each of the `waiting` runs that has no problem gets a card of its own.
    static func all(in status: StatusReport, waiting: [RunEntry]) -> (cards: [IncidentCard], holds: [HoldEntry]) {
        var cards: [IncidentCard] = []
        var places: [Subject: Int] = [:]
        var outages: [String: (place: Int, since: Int64)] = [:]
        // The outages come first in the report.
        for problem in status.problems {
            let nodes =
                (problem.harm == nil ? [] : problem.nodes) + (problem.leftDown ?? []) + (problem.leftDrained ?? [])
            let subjects =
                [Subject.incident(problem.incident ?? problem.id)] + (problem.run.map { [.run($0)] } ?? [])
                + nodes.map(Subject.node)
            let end = (problem.ending?.at ?? 0) + Self.detectionTime
            let causes = (problem.harm == nil ? problem.ending?.failedNodes ?? [] : []).map { node in
                outages[node].flatMap { $0.since <= end ? $0.place : nil }
            }
            let cause = causes.contains(nil) ? nil : causes.compactMap { $0 }.min()
            let place = subjects.compactMap { places[$0] }.first ?? cause ?? cards.count
            outages.merge(problem.harm == nil ? [] : problem.nodes.map { ($0, (place, problem.since)) }) { first, _ in
                first
            }
            cards += place == cards.count ? [IncidentCard()] : []
            cards[place].problems.append(problem)
            cards[place].nodes.formUnion(nodes)
            places.merge(subjects.map { ($0, place) }) { first, _ in first }
        }
        let waitingIDs = Set(waiting.map(\.run))
        for run in waiting + status.runs.filter({ !waitingIDs.contains($0.run) }) {
            if let place = places[.run(run.run)] {
                cards[place].runs.append(run)
            } else if waitingIDs.contains(run.run) {
                cards.append(IncidentCard(runs: [run]))
            }
        }
        var others: [HoldEntry] = []
        for hold in status.holds {
            let owners = Set(hold.nodes.map { places[.node($0)] })
            let isPlanned = hold.state == "active" && hold.run.flatMap { places[.run($0)] } == nil
            if !isPlanned, owners.count == 1, case let place?? = owners.first {
                cards[place].holds.append(hold)
            } else {
                others.append(hold)
            }
        }
        let ranks = cards.map(\.rank)
        return (cards.indices.sorted { (ranks[$0], $0) < (ranks[$1], $1) }.map { cards[$0] }, others)
    }

    private enum Subject: Hashable {
        case incident(String)
        case run(String)
        case node(String)
    }
}
