// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Monitoring
import Outbox
import ProblemTracking
import RunCore
import RunPlan
import RunVocabulary
import WatchSettings

/// The open alerts of a receiver that behaves like PagerDuty.
struct Pager {
    struct Page {
        let at: Instant
        let isCritical: Bool
        let text: String
        /// The nodes and queues that its text names.
        let named: [String]
        /// Those that it is about.
        let subjects: [String]
        let run: RunID?
        let isAboutConnectivity: Bool

        var isAboutBlindness: Bool { self.text.contains("cannot read") && !self.text.contains("Also: ") }
    }

    static let subjects = Site.nodes.map(\.text) + Site.queues

    var open: [String: [Page]] = [:]
    /// The last time at which an open page named each node or queue.
    var pagedAt: [String: Instant] = [:]
    /// The time at which the log last said that a notice about a node or queue waits for the rate limit.
    private(set) var rateLimitedAt: [String: Instant] = [:]

    mutating func rateLimit(_ text: String, at moment: Instant) {
        for subject in Self.subjects(in: text) {
            self.rateLimitedAt[subject] = moment
        }
    }

    static func subjects(in text: String) -> [String] {
        let words = Set(text.utf8.split { !(48...57).contains($0) && !(97...122).contains($0) }.map(Array.init))
        return self.subjects.filter { words.contains(Array($0.utf8)) }
    }
}

/// Compares what the pager has received with the truth.
///
/// 1. Every outage is over or paged by its deadline, and `status` then asks for an operator. Where no trigger waits for
///    long, a problem that outlasts its delay has a run or a page.
/// 2. No page is resolved while its problem lasts, and none is open or repeated after its end.
extension History {
    /// The time for detection, the delay, the checks after a run, and retries of the pager.
    private static let reportTime = Milliseconds.minutes(5)
    /// The time for the hysteresis, and for a flapping node to count as stable.
    private static let recoveryTime = Milliseconds.seconds(270)

    /// Whether the daemon has run without a break since a moment that is at least `span` ago.
    func hasWatched(since moment: Instant, for span: Milliseconds) -> Bool {
        self.daemon.map { max($0.startedAt, moment) + span <= self.now } ?? false
    }

    mutating func receive(_ row: OutboxRow) {
        let message = row.message
        self.note("\(row.channel) gets \(message.kind) \(message.severity) [\(message.incident)] \(message.text)")
        switch message.kind {
        case .message where message.severity == .info: break
        case .message, .approvalRequest:
            let page = self.page(of: message)
            self.checkSilence(of: message)
            if message.text.contains("'cron:"),
                message.severity == .critical || !message.title.contains("has skipped a run")
            {
                self.violation = "a schedule pages: \(message.text)"
            }
            if row.origin == .escalation, self.isObsolete(page) {
                self.violation = "a page is repeated after its problem has ended: \(message.text)"
            }
            if row.channel == "pager" {
                self.pager.open[message.incident, default: []].append(page)
            }
        case .resolved, .runHealed:
            guard row.channel == "pager" else { break }
            for page in self.pager.open.removeValue(forKey: message.incident) ?? [] {
                if let reason = self.reasonToStayOpen(page, at: message.at) {
                    self.violation = "\(message.incident) is resolved, but \(reason)"
                }
            }
        case .approvalClosed, .runEnded: break
        }
    }

    private func page(of message: OutboxMessage) -> Pager.Page {
        // The page of an outage links the run that asks, which may be about another node of the same service.
        let run = self.run(RunID(message.run)).flatMap { message.runbook == "watch" ? nil : $0 }
        let named = Pager.subjects(in: message.text) + (run?.concerns ?? [])
        let own = message.text.firstRange(of: "with node ").map {
            Pager.subjects(in: String(message.text[$0.upperBound...].prefix(4)))
        }
        let subjects = run?.concerns ?? own ?? (["watch", "drain"].contains(message.runbook) ? named : [])
        return Pager.Page(
            at: message.at,
            isCritical: message.severity == .critical,
            text: message.title + " "
                + (self.fault == .omitsCommands ? message.text.replacing("selfheal ", with: "") : message.text),
            named: named,
            subjects: subjects,
            run: run?.id,
            isAboutConnectivity: message.text.contains("may be the cause, so")
        )
    }

    private func reasonToStayOpen(_ page: Pager.Page, at moment: Instant) -> String? {
        guard !page.text.contains("cannot read") else {
            return self.lastingBlindness(of: page)
        }
        let run = page.run.flatMap(self.run)
        if let run, run.runbook == "promote", run.hasLeftWork, run.machine.outcome == .succeeded, run.closedAt == nil {
            return "no operator has pointed the clients at the new primary"
        }
        // The page of a manual run is about the run. That of a condition over several nodes may follow any of them.
        let lasting = page.subjects.filter {
            // A hold ends the problem of a trigger; that of the node remains.
            let isHeld = self.truth.maintenance[NodeName($0)].map { $0.upperBound >= page.at } ?? false
            // The report is about the other database if a run has stopped this one.
            let isStopped = run?.runbook == "report" && self.truth.stoppedBy[NodeName($0)] != nil
            return !isHeld && !isStopped && self.truth.troubledSince($0).map { $0 + .seconds(25) <= page.at } ?? false
        }
        let isShared = run?.runbook == "report" || page.subjects.count > 1 && run == nil
        guard run?.isManual != true, let subject = lasting.first, !isShared || lasting.count == page.subjects.count
        else {
            return nil
        }
        return "\(subject) has not recovered"
    }

    /// Whether the problem of a run's page ended long ago, and the run needs nothing.
    private func isObsolete(_ page: Pager.Page) -> Bool {
        guard let run = page.run.flatMap(self.run), run.runbook == "restart" || run.runbook == "drain" else {
            return false
        }
        let isClosed = run.closedAt.map { $0 + .seconds(5) <= self.now } ?? false
        let needsOperator = run.ended == nil ? !run.machine.awaitsStartApproval : run.hasLeftWork && !isClosed
        return !needsOperator && page.subjects.allSatisfy { self.hasLongRecovered($0, at: self.now) }
    }

    func hasLongRecovered(_ subject: String, at moment: Instant) -> Bool {
        let since = max(self.truth.endedAt[subject] ?? moment, self.daemon?.startedAt ?? moment)
        return self.truth.troubledSince(subject) == nil && since + Self.recoveryTime <= moment
    }

    mutating func inspect() {
        self.deadlines.follow(self.holds.holds(at: self.now), self.truth, at: self.now)
        if let daemon = self.daemon {
            if let (node, rule) = self.deadlines.overdue(self.truth, self.pager, at: self.now) {
                self.violation = "\(node) is not paged, although \(rule)"
            } else if let (node, _) = self.deadlines.overdue(self.truth, Pager(), at: self.now),
                !daemon.monitor.openProblems.contains(where: { $0.state == .needsOperator })
            {
                self.violation = "no operator is needed, although \(node) is overdue"
            }
        }
        self.checkBlindness()
        self.checkOffers()
        if !self.isLong {
            self.checkEarlyReports()
        }
        if self.truth.isCalm {
            self.closeLeftWork()
        }
    }

    private mutating func checkEarlyReports() {
        let pages = self.pager.open.values.joined()
        for subject in Pager.subjects {
            guard var since = self.truth.troubledSince(subject) else {
                continue
            }
            let runs = self.runs.filter { $0.concerns.contains(subject) && $0.ended.map { $0 > since } ?? true }
            // An alert's sender decides whether a run has helped.
            let isAlert = Site.queues.contains(subject)
            guard !runs.contains(where: { $0.ended == nil || isAlert }) else {
                continue
            }
            since = max(since, runs.compactMap(\.ended).max() ?? since)
            since = max(since, self.truth.maintenance[NodeName(subject)]?.upperBound ?? since)
            if let limited = self.pager.rateLimitedAt[subject] {
                since = max(since, limited + MonitorSettings.notificationWindow)
            }
            let isUnreachable = self.truth.failure(of: NodeName(subject)) == .unreachable
            let isPaged = pages.contains { $0.named.contains(subject) || isUnreachable && $0.isAboutConnectivity }
            if isPaged {
                self.pager.pagedAt[subject] = self.now
            } else if self.hasWatched(since: since, for: Self.reportTime),
                self.pager.pagedAt[subject].map({ $0 + .minutes(3) <= self.now }) ?? true
            {
                self.violation = "\(subject) has failed, and has neither a run nor an open page"
            }
        }
    }

    /// Closes, as an operator would, the problems of runs that have really left work, and those of webhooks.
    private mutating func closeLeftWork() {
        guard let daemon = self.daemon else {
            return
        }
        for problem in daemon.monitor.openProblems where problem.isClosable && problem.state == .needsOperator {
            let run = problem.run.flatMap(self.run)
            guard problem.key.source == .webhook || problem.key.source == .run && run?.hasLeftWork == true else {
                continue
            }
            run?.closedAt = self.now
            self.note("an operator closes \(problem.summary)")
            self.perform(daemon.monitor.close(problem: problem.id, by: "ada", because: "", at: self.now).effects)
        }
    }

    var isSettled: Bool {
        guard let daemon = self.daemon else {
            return false
        }
        return self.pager.open.isEmpty && daemon.unwritten == nil && daemon.monitor.waitingAlerts == 0
            && self.runs.allSatisfy { $0.ended != nil } && daemon.monitor.openProblems.isEmpty && self.outbox.isEmpty
    }

    var leftovers: String {
        let problems = self.daemon?.monitor.openProblems.map(\.summary) ?? []
        let rows = self.outbox.rows.filter { $0.state == .pending }.prefix(1).map(\.id)
        return
            "long after all has recovered, these remain: pages \(self.pager.open.keys.sorted()), problems \(problems), rows \(rows)"
    }
}
