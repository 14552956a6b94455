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
    /// The minimum time between two searches for due problems.
    static let checkPause = Milliseconds.seconds(1)

    /// The name that makes ids and incidents differ between clusters.
    var cluster = ""
    /// How long a problem may last before it needs a run or a notification.
    var delay = Milliseconds.zero
    /// How long an outage may last before it pages in any case.
    var deadline = Milliseconds.zero

    /// Whether its problems span clusters.
    var isSpanning = false
    /// The time until which the probes of a new daemon have not shown what is being attempted.
    var startupEnd = Instant(milliseconds: 0)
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
    /// The problems of the symptoms that any node may report.
    var sharedSymptoms: Set<Problem.Key> = []
    /// The problems that have an `escalation`, by incident.
    var escalating: [String: Set<Problem.Key>] = [:]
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
            problem.finding?.isStale = true
            problem.checkAt = problem.checkAt.map { max($0, self.now + self.settleTime) }
            // Released versions stored no clock.
            if problem.key.source == .node, problem.outage == nil {
                problem.outage = Outage(since: problem.since, at: problem.since)
                if problem.isReported {
                    problem.outage?.noteReport(problem.severity)
                }
            }
            self.insert(problem)
            self.usedIncidents.insert(problem.incident)
        }
        self.startupEnd = problems.isEmpty ? self.now : self.now + self.settleTime
        self.wakeAt = problems.isEmpty ? nil : self.now
    }

    /// The open problems of a source, in a fixed order.
    func keys(of source: Problem.Source) -> [Problem.Key] {
        self.keys[source, default: []].map { (key: $0, text: $0.text) }.sorted { $0.text < $1.text }.map(\.key)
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
        // A symptom that begins with the failure of a node is most likely a part of it.
        let kind = Problem.Key(key.source == .symptom ? .node : key.source, runbook: key.runbook, "")
        if let known = self.latest[kind], self.incidentSizes[known.key] != nil,
            self.now.elapsed(since: known.since) <= Self.groupingWindow
        {
            return known.key
        }
        let incident = Incident(key: self.newIncident(for: key), since: self.now)
        self.latest[kind] = incident
        return incident.key
    }

    private func newIncident(for key: Problem.Key) -> String {
        "problem-\(self.id(of: key))-\(self.now.milliseconds)"
    }

    /// Moves an outage that no notification has named to another incident.
    ///
    /// While it is excused it has its own, so that it keeps no other's page open. Afterwards it joins the new outages.
    mutating func regroup(_ key: Problem.Key, isExcused: Bool) {
        guard var problem = self.open[key], problem.wasPaged == nil, !problem.isReported,
            isExcused
                ? self.incidentSizes[problem.incident, default: 0] > 1 : !self.usedIncidents.contains(problem.incident)
        else {
            return
        }
        self.remove(problem)
        problem.incident = isExcused ? self.newIncident(for: key) : self.incident(for: key)
        self.insert(problem)
    }

    /// Lets no further outage join an incident, because its page would wake no one for that one.
    mutating func seal(_ incident: String) {
        if self.latest[Problem.Key(.node, "")]?.key == incident {
            self.latest[Problem.Key(.node, "")] = nil
        }
    }

    /// Moves the problem of a node to its new name.
    mutating func rename(_ key: Problem.Key, to node: NodeName) {
        guard var problem = self.open[key] else {
            return
        }
        self.remove(problem)
        (problem.key, problem.nodes) = (Problem.Key(node: node), [node])
        self.insert(problem)
        self.storing = .now
    }

    private mutating func remove(_ problem: Problem) {
        self.open[problem.key] = nil
        self.keys[problem.key.source]?.remove(problem.key)
        self.unsent.remove(problem.key)
        self.sharedSymptoms.remove(problem.key)
        self.escalating[problem.incident]?.remove(problem.key)
        let size = self.incidentSizes[problem.incident, default: 1] - 1
        self.incidentSizes[problem.incident] = size == 0 ? nil : size
    }

    private mutating func insert(_ problem: Problem) {
        if problem.finding?.isShared == true {
            self.sharedSymptoms.insert(problem.key)
        }
        if problem.escalation != nil {
            self.escalating[problem.incident, default: []].insert(problem.key)
        }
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
        self.endEscalation(of: key)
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
        self.endEscalation(of: key)
        guard let problem = self.open[key] else {
            return
        }
        self.remove(problem)
        // A symptom that has passed without a notification or a run is no outage worth recording.
        if ClosedProblem.sources.contains(key.source),
            key.source != .symptom || problem.outage?.reported != nil
                || problem.finding?.clearedAt != nil && self.usedIncidents.contains(problem.incident)
        {
            self.closed.append(ClosedProblem(problem))
        }
        if problem.unsent?.wasSuppressed == true {
            self.limiter.countDropped()
        }
        // A run that has left a problem of its own keeps its escalation.
        let failed = problem.endedRuns.filter { ended in
            (ended.outcome == .failed || ended.outcome == .escalated)
                && self.open[Self.key(ofRun: ended.run, of: key.runbook)] == nil
        }
        // Their pages stand in for those of the outages, and last as long as one of them does.
        if let heir = self.escalating[problem.incident]?.filter({ self.open[$0]?.outage != nil }).min(by: {
            $0.text < $1.text
        }) {
            self.open[heir]?.endedRuns += failed
        } else {
            self.update.endedEscalations += failed.map(\.run)
        }
        // The next daemon probes the nodes again, but no sender repeats a recovery.
        let isStored = self.usedIncidents.contains(problem.incident) || problem.outage != nil
        self.storing = max(self.storing, !isStored ? .none : problem.isProbed ? .nextTick : .now)
        guard !self.isOpen(incident: problem.incident) else {
            return
        }
        self.named[problem.incident] = nil
        if self.usedIncidents.remove(problem.incident) != nil {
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
        guard self.open[key]?.isProbed != true else {
            return "the daemon still observes it, and closes it when it is over"
        }
        self.close(key, "Closed by \(person)\(reason.isEmpty ? "" : ": \(reason)")")
        return nil
    }
}
