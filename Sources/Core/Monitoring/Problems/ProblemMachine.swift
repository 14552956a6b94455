// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary

/// Tracks the problems of one cluster, and decides when operators are notified and when their pages are resolved.
///
/// ```
///     observed ──▶ open ──▶ a run, or a notification of the obstacle ──▶ observed to be over ──▶ closed
/// ```
///
/// A problem whose end cannot be observed stays open until a run succeeds or an operator closes it. An incident is
/// resolved when the last of its problems closes.
struct ProblemMachine: Hashable, Sendable {
    /// Problems of one kind that begin within this time share an incident.
    static let groupingWindow = Milliseconds.minutes(1)

    /// The name that makes ids and incidents differ between clusters.
    var cluster = ""
    /// How long a problem may last before it needs a run or a notification.
    var delay = Milliseconds.zero
    /// How long the probes need to show the effect of a run.
    var settleTime = Milliseconds.zero
    var now = Instant(milliseconds: 0)

    var open: [Problem.Key: Problem] = [:]
    /// The keys of `open` by source, so that an event does not search all problems.
    private(set) var keys: [Problem.Source: Set<Problem.Key>] = [:]
    /// The problems of each unfinished run.
    var owners: [RunID: [Problem.Key]] = [:]
    /// The runs that have begun recently, oldest first.
    var recentRuns: [RecentRun] = []
    /// The problems for which a run was requested but has not begun; they stay open for it.
    var starting: Set<Problem.Key> = []
    private var incidentSizes: [String: Int] = [:]
    /// The open incidents under which a notification may have been sent, and which must therefore be resolved.
    var usedIncidents: Set<String> = []
    /// The latest incident of each source and runbook.
    private var latest: [Problem.Key: Incident] = [:]
    /// No problem needs a check before this time.
    var wakeAt: Instant?

    var limiter = NotificationRateLimiter()
    /// The problems with an unsent notice.
    var unsent: Set<Problem.Key> = []
    /// The earliest time at which the rate limit is asked again.
    var retryAt: Instant?
    /// The nodes that the latest notice of each kind of wait has named, by incident.
    var named: [String: [Problem.Obstacle.Kind: Set<NodeName>]] = [:]
    var update = ProblemUpdate()
    /// The problems that have closed since the last update; they wait for the next tick.
    var closed: [ClosedProblem] = []
    var storing = Urgency.none
    /// The runs whose problems are all over, with the observation; the monitor takes them.
    var resolvedRuns: [RunID: String] = [:]

    /// How soon the problems must be stored.
    enum Urgency: Comparable, Hashable, Sendable {
        case none
        case nextTick
        case now
    }

    struct RecentRun: Hashable, Sendable {
        let run: RunID
        let began: Instant
    }

    private struct Incident: Hashable, Sendable {
        let key: String
        let since: Instant
    }

    /// Continues with the problems that a previous daemon stored.
    mutating func restore(_ problems: [Problem]) {
        for var problem in problems {
            // Repeats are not stored, and none could arrive while no daemon was running.
            problem.signal?.lastSeen = self.now
            problem.checkAt = problem.checkAt.map { max($0, self.now + self.settleTime) }
            self.insert(problem)
            self.usedIncidents.insert(problem.incident)
        }
        self.wakeAt = problems.isEmpty ? nil : self.now
    }

    /// The open problems of a source, in a fixed order.
    func keys(of source: Problem.Source) -> [Problem.Key] {
        self.keys[source]?.sorted { $0.text < $1.text } ?? []
    }

    func isOpen(incident: String) -> Bool {
        self.incidentSizes[incident] != nil
    }

    /// The short name with which operators refer to a problem.
    func id(of key: Problem.Key) -> String {
        String(ContentDigest(of: Array("\(self.cluster) \(key.text)".utf8)).short.prefix(8))
    }

    // MARK: Opening

    /// Records that a problem exists; a new one gets `incident`, or shares that of others that began with it.
    mutating func observe(
        _ key: Problem.Key,
        _ severity: Severity,
        _ summary: String,
        since: Instant? = nil,
        incident: String? = nil
    ) {
        guard self.open[key] == nil else {
            self.open[key]?.resolution = nil
            self.open[key]?.summary = summary
            self.open[key]?.severity = severity
            return
        }
        let incident = incident ?? self.incident(for: key)
        self.insert(
            Problem(key: key, incident: incident, since: since ?? self.now, severity: severity, summary: summary)
        )
    }

    private mutating func incident(for key: Problem.Key) -> String {
        let kind = Problem.Key(key.source, runbook: key.runbook, "")
        if let known = self.latest[kind], self.incidentSizes[known.key] != nil,
            self.now.elapsed(since: known.since) <= Self.groupingWindow
        {
            return known.key
        }
        let incident = Incident(key: "problem-\(self.id(of: key))-\(self.now.milliseconds)", since: self.now)
        self.latest[kind] = incident
        return incident.key
    }

    private mutating func insert(_ problem: Problem) {
        self.open[problem.key] = problem
        self.keys[problem.key.source, default: []].insert(problem.key)
        self.incidentSizes[problem.incident, default: 0] += 1
        for run in problem.runs {
            self.owners[run, default: []].append(problem.key)
        }
        if problem.unsent != nil {
            self.unsent.insert(problem.key)
        }
    }

    mutating func check(_ key: Problem.Key, at moment: Instant) {
        self.open[key]?.checkAt = moment
        self.wake(at: moment)
    }

    mutating func wake(at moment: Instant) {
        self.wakeAt = min(self.wakeAt ?? moment, moment)
    }

    // MARK: Closing

    /// Records that the cause of a problem was observed to be over, or without `isRecovery` that it no longer counts.
    mutating func resolve(_ key: Problem.Key, _ observation: String, isRecovery: Bool = true) {
        guard let problem = self.open[key], problem.resolution == nil else {
            return
        }
        self.open[key]?.resolution = observation
        self.open[key]?.recoveredAt = isRecovery ? self.now : nil
        guard !problem.runs.isEmpty || self.starting.contains(key) else {
            return self.closeResolved(key)
        }
        self.clearObstacle(of: key)
        self.storing = .now
        for run in problem.runs where self.owners[run, default: []].allSatisfy({ self.open[$0]?.resolution != nil }) {
            self.resolvedRuns[run] = observation
        }
    }

    /// Closes a problem whose cause is over and whose runs have ended.
    mutating func closeResolved(_ key: Problem.Key) {
        guard let problem = self.open[key], let observation = problem.resolution, problem.runs.isEmpty,
            !self.starting.contains(key)
        else {
            return
        }
        // The run got as far as fixing the cause, so the observation says nothing about the step that failed.
        if let last = problem.endedRuns.last, last.hasFailedHalfway, problem.checkAt != nil {
            let text = "it ended as \(last.outcome.rawValue) after changing something; check what it left undone"
            self.leave(.unfixed, text, after: last.run, of: problem)
        }
        self.close(key, "Resolved: \(observation).")
    }

    mutating func close(_ key: Problem.Key, _ text: String) {
        guard let problem = self.open.removeValue(forKey: key) else {
            return
        }
        self.keys[key.source]?.remove(key)
        if ClosedProblem.sources.contains(key.source) {
            self.closed.append(ClosedProblem(problem))
        }
        if self.unsent.remove(key) != nil, problem.unsent?.wasSuppressed == true {
            self.limiter.countDropped()
        }
        // A run that has left a problem of its own keeps its escalation.
        self.update.endedEscalations += problem.endedRuns.filter { ended in
            (ended.outcome == .failed || ended.outcome == .escalated)
                && self.open[Self.key(ofRun: ended.run, of: key.runbook)] == nil
        }.map(\.run)
        // The next daemon probes the nodes again, but no sender repeats a recovery.
        let urgency: Urgency = key.source == .node || key.source == .trigger ? .nextTick : .now
        self.storing = max(self.storing, self.usedIncidents.contains(problem.incident) ? urgency : .none)
        let size = self.incidentSizes[problem.incident, default: 1] - 1
        self.incidentSizes[problem.incident] = size == 0 ? nil : size
        if size == 0 {
            self.named[problem.incident] = nil
        }
        if size == 0, self.usedIncidents.remove(problem.incident) != nil {
            self.update.resolutions.append(ProblemUpdate.Resolution(incident: problem.incident, text: text))
        }
    }

    /// Closes a problem for an operator, and returns the reason if it cannot be closed.
    mutating func close(_ key: Problem.Key, by person: PersonName, because reason: String) -> String? {
        if let run = self.open[key]?.runs.first {
            return "run \(run) is working on it; wait for its end, or cancel it with 'selfheal cancel \(run)'"
        }
        guard !self.starting.contains(key) else {
            return "a run is starting for it"
        }
        guard key.source != .node, key.source != .trigger else {
            return "the daemon still observes it, and closes it when it is over"
        }
        self.close(key, "Closed by \(person)\(reason.isEmpty ? "" : ": \(reason)")")
        return nil
    }
}
