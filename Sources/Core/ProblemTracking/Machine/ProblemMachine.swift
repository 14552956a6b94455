// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
package import RunVocabulary

/// Tracks the problems of one cluster, and decides when operators are notified and when their pages are resolved.
///
/// ```
///     observed ──▶ open ──▶ a run, or a notification of the obstacle ──▶ observed to be over ──▶ closed
/// ```
///
/// A problem whose end cannot be observed stays open until a run succeeds or an operator closes it. An incident is
/// resolved when the last of its problems closes.
///
/// Other modules give it observations, and read its problems. They cannot change one.
package struct ProblemMachine: Hashable, Sendable {
    package struct Settings: Hashable, Sendable {
        /// The name that makes ids and incidents differ between clusters.
        package var cluster = ""
        /// How long a problem may last before it needs a run or a notification.
        package var delay = Milliseconds.zero
        /// How long an outage may last before it pages in any case.
        package var deadline = Milliseconds.zero
        /// Whether its problems span clusters.
        package var isSpanning = false
        /// How long the probes need to show the effect of a run.
        package var settleTime = Milliseconds.zero
        /// The interval of the monitors.
        package var interval = Milliseconds.zero
    }

    /// Problems of one kind that begin within this time share an incident.
    static let groupingWindow = Milliseconds.minutes(1)
    /// The minimum time between two searches for due problems.
    package static let checkPause = Milliseconds.seconds(1)

    package var settings = Settings()
    package var now = Instant(milliseconds: 0)
    /// The time until which the probes of a new daemon have not shown what is being attempted.
    var startupEnd = Instant(milliseconds: 0)

    package internal(set) var open: [Problem.Key: Problem] = [:]
    /// The attempts whose parameters name each node.
    private(set) var attemptsByTarget: [NodeName: Set<Problem.Key>] = [:]
    /// The keys of `open` by source, so that an event does not search all problems.
    private(set) var keys: [Problem.Source: Set<Problem.Key>] = [:]
    /// The problems of each unfinished run.
    package internal(set) var owners: [RunID: [Problem.Key]] = [:]
    /// The runs that have begun recently, oldest first.
    var recentRuns: [RecentRun] = []
    /// The problems for which a run was requested but has not begun; they stay open for it.
    package internal(set) var starting: Set<Problem.Key> = []
    private(set) var incidentSizes: [String: Int] = [:]
    /// The open incidents under which a notification may have been sent, and which must therefore be resolved.
    var usedIncidents: Set<String> = []
    /// The latest incident of each source and runbook.
    private var latest: [Problem.Key: Incident] = [:]
    /// The node that has failed last without an excuse.
    var latestFailure: Problem.Key?
    /// The nodes whose outages have closed, for each reported incident that is still open.
    var recoveredNodes: [String: Set<NodeName>] = [:]
    /// No problem needs a check before this time.
    var wakeAt: Instant?

    var limiter = NotificationRateLimiter()
    /// The problems of the symptoms that any node may report.
    package internal(set) var sharedSymptoms: Set<Problem.Key> = []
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
    package internal(set) var resolvedRuns: [RunID: String] = [:]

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

    package init() {}

    /// Continues with the problems that a previous daemon stored.
    package mutating func restore(_ problems: [Problem]) {
        var duplicates: [Problem] = []
        for var problem in problems {
            // Repeats are not stored, and none could arrive while no daemon was running.
            problem.attempt?.signal?.lastSeen = self.now
            problem.outage?.finding?.isStale = true
            problem.work.checkAt = problem.work.checkAt.map { max($0, self.now + self.settings.settleTime) }
            self.usedIncidents.insert(problem.incident)
            if self.open[problem.key] == nil {
                self.insert(problem)
            } else {
                duplicates.append(problem)
            }
        }
        // A removed cluster may have left a problem that this one has too.
        for problem in duplicates where !self.isOpen(incident: problem.incident) {
            self.update.calmedIncidents.append(problem.incident)
            self.endPages(of: problem, "Problem \(self.id(of: problem.key)) replaces it.")
        }
        self.latestFailure =
            self.problems(of: .node).filter { $0.outage?.isExcused == false }
            .max { ($0.since, $0.key.subject) < ($1.since, $1.key.subject) }?.key
        self.startupEnd = problems.isEmpty ? self.now : self.now + self.settings.settleTime
        self.wakeAt = problems.isEmpty ? nil : self.now
        // A first snapshot tells the next daemon from when on it must look for runs.
        self.storing = .now
    }

    package func count(of source: Problem.Source) -> Int {
        self.keys[source, default: []].count
    }

    /// The open problems of a source, in any order.
    package func problems(of source: Problem.Source) -> [Problem] {
        self.keys[source, default: []].compactMap { self.open[$0] }
    }

    /// Whether a review is due; a notice about an attempt needs one, because it names outages by their present harm.
    package var needsReview: Bool {
        self.wakeAt.map { $0 <= self.now } == true || self.hasNewNotices
    }

    /// The time of the next review, or of the next attempt to send a notice.
    package var nextWake: Instant? {
        var soonest = Soonest()
        soonest.add(self.wakeAt)
        soonest.add(self.unsent.isEmpty ? nil : self.retryAt)
        return soonest.moment
    }

    /// The open problems of a source, in a fixed order.
    package func keys(of source: Problem.Source) -> [Problem.Key] {
        self.keys[source, default: []].map { (key: $0, text: $0.text) }.sorted { $0.text < $1.text }.map(\.key)
    }

    func isOpen(incident: String) -> Bool {
        self.incidentSizes[incident] != nil
    }

    /// The short name with which operators refer to a problem.
    package func id(of key: Problem.Key) -> String {
        String(ContentDigest(of: Array("\(self.settings.cluster) \(key.text)".utf8)).short.prefix(8))
    }

    // MARK: Opening

    /// Records that a problem exists; a new one gets `incident`, or shares that of others that began with it.
    mutating func observe(
        _ key: Problem.Key,
        as kind: Problem.Kind,
        _ severity: Severity,
        _ summary: String,
        since: Instant,
        incident: String?
    ) {
        guard var problem = self.open[key] else {
            let incident = incident ?? self.incident(for: key)
            return self.insert(
                Problem(key: key, incident: incident, since: since, severity: severity, summary: summary, kind: kind)
            )
        }
        (problem.summary, problem.severity) = (summary, severity)
        problem.work.resolution = nil
        problem.work.recoveredAt = nil
        if case .attempt(let attempt, _) = kind {
            self.remove(problem)
            problem.attempt = attempt
            self.index(problem)
        } else {
            self.open[key] = problem
        }
    }

    private mutating func incident(for key: Problem.Key) -> String {
        guard key.source != .schedule else {
            return self.newIncident(for: key)
        }
        // A symptom that begins with the failure of a node is most likely a part of it.
        let kind = Problem.Key(key.source == .symptom ? .node : key.source, runbook: key.runbook, "")
        return self.currentIncident(of: kind, orElse: self.newIncident(for: key))
    }

    /// Returns the incident that new problems of a kind join, which from now on is `new` if there was none.
    @discardableResult
    mutating func currentIncident(of kind: Problem.Key, orElse new: String) -> String {
        if let known = self.latest[kind], self.incidentSizes[known.key] != nil,
            self.now.elapsed(since: known.since) <= Self.groupingWindow
        {
            return known.key
        }
        self.latest[kind] = Incident(key: new, since: self.now)
        return new
    }

    private func newIncident(for key: Problem.Key) -> String {
        "problem-\(self.id(of: key))-\(self.now.milliseconds)"
    }

    /// Moves an outage that no notification has named to another incident.
    ///
    /// While it is excused it has its own, so that it keeps no other's page open. Afterwards it joins the new outages.
    mutating func regroup(_ key: Problem.Key, isExcused: Bool) {
        guard var problem = self.open[key], !problem.pages.wasCritical, !problem.isReported,
            isExcused
                ? self.incidentSizes[problem.incident, default: 0] > 1 : !self.usedIncidents.contains(problem.incident)
        else {
            return
        }
        self.remove(problem)
        problem.incident = isExcused ? self.newIncident(for: key) : self.incident(for: key)
        self.insert(problem)
    }

    /// Moves an outage that no notification has named to the incident of the run that has left its node down.
    mutating func move(_ key: Problem.Key, to incident: String) {
        guard var problem = self.open[key], problem.incident != incident, !self.usedIncidents.contains(problem.incident)
        else {
            return
        }
        self.remove(problem)
        problem.incident = incident
        self.insert(problem)
        self.storing = .now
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

    mutating func remove(_ problem: Problem) {
        self.open[problem.key] = nil
        self.keys[problem.key.source]?.remove(problem.key)
        self.unsent.remove(problem.key)
        for node in problem.attempt?.targets ?? [] {
            self.attemptsByTarget[node]?.remove(problem.key)
            if self.attemptsByTarget[node] == [] {
                self.attemptsByTarget[node] = nil
            }
        }
        self.sharedSymptoms.remove(problem.key)
        self.escalating[problem.incident]?.remove(problem.key)
        let size = self.incidentSizes[problem.incident, default: 1] - 1
        self.incidentSizes[problem.incident] = size == 0 ? nil : size
    }

    mutating func insert(_ problem: Problem) {
        self.index(problem)
        for run in problem.work.runs {
            self.owners[run, default: []].append(problem.key)
        }
    }

    private mutating func index(_ problem: Problem) {
        if problem.outage?.finding?.isShared == true {
            self.sharedSymptoms.insert(problem.key)
        }
        if problem.pages.escalation != nil {
            self.escalating[problem.incident, default: []].insert(problem.key)
        }
        self.open[problem.key] = problem
        self.keys[problem.key.source, default: []].insert(problem.key)
        self.incidentSizes[problem.incident, default: 0] += 1
        for node in problem.attempt?.targets ?? [] {
            self.attemptsByTarget[node, default: []].insert(problem.key)
        }
        if problem.pages.unsent != nil {
            self.unsent.insert(problem.key)
        }
    }

    /// Plans the check of whether a run has fixed a problem.
    package mutating func check(_ key: Problem.Key, at moment: Instant) {
        self.open[key]?.work.checkAt = moment
        self.wake(at: moment)
    }

    package mutating func wake(at moment: Instant) {
        self.wakeAt = min(self.wakeAt ?? moment, moment)
    }
}
