// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import Escalations
import Outbox
import RunPlan
package import RunVocabulary
import WatchSettings

/// Notifies operators of obstacles, within the rate limit.
extension ProblemMachine {
    static let reminderInterval = Milliseconds.minutes(60)
    private static let retryPause = Milliseconds.seconds(10)
    /// The maximum length of a stored text.
    private static let textLimit = 2_000

    /// Records why no run is working on a problem; a wait is reported again only if it loses its known end.
    package mutating func obstruct(_ key: Problem.Key, _ kind: Problem.Obstacle.Kind, _ text: String) {
        let earlier = self.open[key]?.obstacle.flatMap { $0.kind.isWait && kind.isWait ? $0 : nil }
        let hasWorsened = earlier?.kind == .delayed && kind == .blocked
        self.open[key]?.obstacle = Problem.Obstacle(
            kind: kind,
            text: String(text.prefix(Self.textLimit)),
            since: earlier?.since ?? self.now,
            reportedAt: hasWorsened ? nil : earlier?.reportedAt
        )
    }

    mutating func clearObstacle(of key: Problem.Key) {
        self.open[key]?.obstacle = nil
        self.open[key]?.pages.unsent = nil
        self.unsent.remove(key)
    }

    /// Records that a start waits, and returns whether that needs a notification now.
    ///
    /// A wait for another run is reported only if it outlasts the delay. One without a known end is repeated hourly.
    package mutating func wait(
        _ key: Problem.Key,
        because reason: String,
        isForRun: Bool,
        hasKnownEnd: Bool,
        isPlanned: Bool = false
    ) -> Bool {
        self.obstruct(key, isForRun || hasKnownEnd ? .delayed : .blocked, reason)
        self.open[key]?.obstacle?.isPlanned = isPlanned ? true : nil
        guard let problem = self.open[key], let obstacle = problem.obstacle, problem.pages.unsent == nil else {
            return false
        }
        if let last = obstacle.reportedAt {
            return !hasKnownEnd && last + Self.reminderInterval <= self.now
        }
        if isForRun, self.now < obstacle.since + self.settings.delay {
            self.wake(at: obstacle.since + self.settings.delay)
            return false
        }
        guard !problem.nodes.isEmpty,
            self.named[problem.incident]?[obstacle.kind]?.isSuperset(of: problem.nodes) == true
        else {
            return true
        }
        self.open[key]?.obstacle?.reportedAt = self.now
        return false
    }

    /// Records an event that explains a problem's obstacle; it is announced as soon as the rate limit allows.
    package mutating func record(_ event: IncidentEvent, of key: Problem.Key, avoiding: [String] = []) {
        guard self.open[key] != nil else {
            return
        }
        let notice = IncidentNotice(event)
        self.open[key]?.obstacle?.reportedAt = self.now
        self.open[key]?.pages.unsent = Problem.UnsentNotice(
            severity: notice.severity,
            message: String(notice.message.prefix(Self.textLimit)),
            avoiding: avoiding,
            purpose: notice.purpose
        )
        self.unsent.insert(key)
        self.retryAt = nil
    }

    /// Records a wait; the waits of the other `nodes` that the event names then need no notification.
    package mutating func record(_ event: IncidentEvent, of key: Problem.Key, naming nodes: Set<NodeName>) {
        self.record(event, of: key)
        if let problem = self.open[key], let obstacle = problem.obstacle {
            self.named[problem.incident, default: [:]][obstacle.kind] = nodes
        }
    }

    /// Records one event that explains the obstacles of several problems.
    package mutating func record(_ event: IncidentEvent, ofAll keys: [Problem.Key]) {
        for key in keys {
            self.open[key]?.obstacle?.reportedAt = self.now
        }
        if let first = keys.first {
            self.record(event, of: first)
        }
    }

    /// Records an event of a run, under the incident of its problem.
    package mutating func record(_ event: IncidentEvent, ofRun run: RunID, _ runbook: String, from source: NoticeSource)
    {
        var notice = IncidentNotice(event)
        (notice.incident, notice.run) = (self.incident(of: run) ?? run.text, run)
        (notice.runbook, notice.source) = (runbook, source)
        notice.cluster = self.settings.isSpanning ? nil : self.settings.cluster
        notice.title = "run of \(runbook)\(notice.severity == .info ? "" : " needs an operator")"
        self.notify(notice)
    }

    /// Records an event that changes no problem.
    package mutating func record(_ event: IncidentEvent, in incident: String? = nil, runbook: String? = nil) {
        var notice = IncidentNotice(event)
        (notice.incident, notice.runbook) = (incident, runbook)
        self.notify(notice)
    }

    /// Sends a notice that is lost if it exceeds the rate limit, unless it is critical.
    mutating func notify(_ notice: IncidentNotice) {
        if !self.send(notice, notice.severity == .critical ? .critical : .usual, on: nil) {
            self.update.suppressed.append(notice)
        }
    }

    /// Sends a notice unless it exceeds the rate limit, from which a `nil` weight exempts it.
    private mutating func send(
        _ notice: IncidentNotice,
        _ weight: NotificationRateLimiter.Weight?,
        on topic: String?
    ) -> Bool {
        var notice = notice
        if let weight {
            guard let message = self.limiter.admitNotice(notice.message, weight, on: topic, at: self.now) else {
                return false
            }
            notice.message = message
        }
        self.update.notices.append(notice)
        if let incident = notice.incident, self.isOpen(incident: incident) {
            self.usedIncidents.insert(incident)
            self.storing = .now
        }
        return true
    }

    /// Whether a notice that names the outages of another problem has been added since the last were sent.
    var hasNewNotices: Bool {
        self.retryAt == nil && self.unsent.contains { self.open[$0]?.outageKeys.isEmpty == false }
    }

    /// Sends one notice for each incident with unsent ones, and returns those that the rate limit has newly delayed.
    package mutating func sendUnsentNotices() -> [IncidentNotice] {
        guard !self.unsent.isEmpty, self.retryAt.map({ self.now < $0 }) != true else {
            return []
        }
        let waiting = self.unsent.compactMap { self.open[$0] }.sorted {
            ($0.since, $0.key.text) < ($1.since, $1.key.text)
        }
        var groups = Dictionary(grouping: waiting) { [$0.incident, $0.key.runbook ?? ""] }
        var delayed: [IncidentNotice] = []
        for problem in waiting {
            guard let group = groups.removeValue(forKey: [problem.incident, problem.key.runbook ?? ""]),
                let first = problem.pages.unsent
            else {
                continue
            }
            var notice = self.notice(for: group, beginningWith: first)
            self.describe(&notice, about: group)
            let owner = problem.key.source == .daemon ? problem.key.subject : problem.key.runbook ?? ""
            let origin = problem.obstacle?.kind == .observed ? "" : owner
            let topic = "\(origin) \(problem.obstacle?.kind.rawValue ?? "")"
            let weight: NotificationRateLimiter.Weight =
                switch problem.obstacle?.kind {
                case .delayed, .blocked, .refused, .observed: .decision
                default: notice.severity == .critical ? .critical : .usual
                }
            // The page of an outage has a deadline, and its incident already groups it with others.
            let isDue = problem.outage != nil && notice.severity == .critical
            let isSent = self.send(notice, isDue ? nil : weight, on: topic)
            if isSent {
                self.noteSent(notice, about: group)
            }
            delayed += isSent || first.wasSuppressed ? [] : [notice]
            for member in group {
                self.open[member.key]?.pages.unsent?.wasSuppressed = true
                if isSent {
                    self.open[member.key]?.pages.unsent = nil
                    self.unsent.remove(member.key)
                }
            }
        }
        self.retryAt = self.unsent.isEmpty ? nil : self.now + Self.retryPause
        return delayed
    }

    /// The maximum number of messages that one notice combines.
    private static let messagesListed = 5

    private func notice(for group: [Problem], beginningWith first: Problem.UnsentNotice) -> IncidentNotice {
        var seen: Set<String> = []
        let notices = group.compactMap(\.pages.unsent).filter { seen.insert($0.message).inserted }
        var lines = notices.prefix(Self.messagesListed).map(\.message)
        if notices.count > Self.messagesListed {
            lines.append("For \(notices.count - Self.messagesListed) more problems, see 'selfheal status'.")
        }
        var notice = IncidentNotice(
            severity: notices.map(\.severity).min { $0.rank < $1.rank } ?? first.severity,
            runbook: group.first?.key.runbook,
            message: lines.joined(separator: "\n"),
            incident: group.first?.incident
        )
        notice.avoiding = first.avoiding
        notice.purpose = notices.lazy.compactMap(\.purpose).first
        return notice
    }

    /// Returns everything that has changed since the last call, or `nil` if nothing has to be stored yet.
    package mutating func takeUpdate(isTick: Bool) -> ProblemUpdate? {
        let mustStore =
            self.storing == .now || self.storing == .nextTick && (isTick || !self.update.isEmpty)
        if mustStore {
            self.storing = .none
            self.recentRuns.removeAll { $0.began + ProblemSnapshot.margin < self.now }
            let runs = self.recentRuns.suffix(MonitorSettings.limitCeiling).map(\.run)
            self.update.snapshot = ProblemSnapshot(problems: self.stored, at: self.now, recentRuns: runs)
        }
        if isTick || !self.update.isEmpty {
            (self.update.closed, self.closed) = (self.closed, [])
        }
        guard !self.update.isEmpty else {
            return nil
        }
        defer { self.update = ProblemUpdate() }
        return self.update
    }

    /// The problems that the next daemon needs, with one of each incident first in case they must be cut.
    private var stored: [Problem] {
        let all = self.open.values.filter {
            self.usedIncidents.contains($0.incident) || !$0.work.runs.isEmpty || $0.outage != nil
        }
        // A problem is costly to copy, and every start of a run comes here, so only the indices are sorted.
        let ranks = all.map { ($0.since, $0.key.text) }
        var (seen, essential, others): (Set<String>, [Int], [Int]) = ([], [], [])
        for index in all.indices.sorted(by: { ranks[$0] < ranks[$1] }) {
            if seen.insert(all[index].incident).inserted || !all[index].work.runs.isEmpty {
                essential.append(index)
            } else {
                others.append(index)
            }
        }
        return (essential + others).map { all[$0] }
    }
}
