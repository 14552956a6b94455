// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Escalations
import RunPlan
import RunVocabulary

/// Escalates each incident once, and again whenever it gets worse or has a new subject.
extension ProblemMachine {
    package func isEscalating(_ incident: String) -> Bool {
        self.escalating[incident] != nil
    }

    /// Adds the title, the source and the start of an escalation to a notice about some problems.
    func describe(_ notice: inout IncidentNotice, about group: [Problem]) {
        guard let first = group.first else {
            return
        }
        let outages = self.outages(namedBy: group)
        let asking = first.pages.unsent?.askingRun
        notice.source = first.noticeSource
        if first.key.source != .daemon {
            notice.cluster = self.settings.isSpanning ? nil : self.settings.cluster
            notice.title = Self.headline(of: outages) ?? "\(first.key.runbook.map { "\($0): " } ?? "")\(first.summary)"
            notice.node = outages.count == 1 && outages[0].nodes.count == 1 ? outages[0].nodes[0] : nil
            notice.run = asking
            let failures = Set(group.map { self.failure(restatedBy: $0) ?? self.failure(leavingDown: $0) })
            notice.restatedRun = failures.count == 1 ? failures.first ?? nil : nil
        }
        // A node that is down gets only a warning while its repair is still to come, and pages at its deadline.
        notice.isQuiet =
            notice.severity == .warning && first.obstacle?.kind != .flapping && !outages.isEmpty
            && outages.allSatisfy { $0.outage?.harm == .down }
        let earlier = self.escalating[first.incident]?.compactMap { self.open[$0]?.pages.escalation?.rank }.min()
        let news = outages.compactMap { problem in
            problem.outage.flatMap { $0.isNews(notice.severity) && (!$0.sharesAlert || $0.exceedsPage) ? problem : nil }
        }
        guard !notice.isQuiet, notice.severity.rank < earlier ?? Severity.info.rank || !news.isEmpty else {
            return
        }
        // One more node of a service whose loss has paged is no greater harm.
        let pagedLosses = (self.escalating[first.incident] ?? []).compactMap { self.open[$0]?.outage }
            .filter { !$0.isNews(.critical) }.compactMap(\.lostService)
        let isWorse =
            notice.severity == .critical && !(earlier == Severity.critical.rank && self.isSpreading(first.incident))
            && news.filter { $0.outage?.lostService.map(pagedLosses.contains) != true }.contains {
                earlier == Severity.critical.rank || $0.pages.wasCritical || $0.outage?.hasWorsened == true
            }
        let hasFailedRun =
            group.contains { $0.endedRuns.last?.hasFailed == true }
            || self.problems(of: .run).contains {
                $0.incident == first.incident && $0.endedRuns.last?.hasFailed == true
            }
        notice.escalation = IncidentNotice.Escalation(
            problem: self.id(of: self.host(of: first) ?? first.key),
            worsening: isWorse ? "at \(self.now.milliseconds)" : nil,
            paging: isWorse ? nil : asking != nil ? .approval : hasFailedRun ? .failure : nil
        )
    }

    /// Returns the repair that has just failed, if a notice about a problem says only that its outages go on.
    private func failure(restatedBy problem: Problem) -> RunID? {
        let isUnhelped = problem.key.source == .trigger && problem.obstacle?.kind == .unfixed
        guard let attempt = isUnhelped ? problem : self.host(of: problem).flatMap({ self.open[$0] }),
            attempt.work.runs.isEmpty, let last = attempt.endedRuns.last, last.hasFailed,
            self.now <= last.at + self.settings.settleTime * 2 + self.settings.delay,
            self.outages(namedBy: [problem]).allSatisfy({ $0.since <= last.at && $0.outage?.exceedsPage != true })
        else {
            return nil
        }
        return last.run
    }

    /// Returns the run that has just failed and left the node of an outage down, unless the outage is worse than that.
    private func failure(leavingDown problem: Problem) -> RunID? {
        guard problem.key.source == .node, problem.outage?.exceedsPage == false else {
            return nil
        }
        return self.problems(of: .run).filter { $0.incident == problem.incident }.compactMap(\.endedRuns.last).first {
            $0.hasFailed && $0.left?.down.contains(where: problem.nodes.contains) == true
                && self.now <= $0.at + self.settings.settleTime * 2 + self.settings.delay
        }?.run
    }

    /// Whether the probes may still be finding the nodes of the outage that opened an incident's alert.
    ///
    /// The harm that those nodes add is not greater than that of the outage, which has only been seen in part.
    private func isSpreading(_ incident: String) -> Bool {
        guard let last = self.latestFailure.flatMap({ self.open[$0] }), last.incident == incident else {
            return false
        }
        let end = last.since + self.settings.settleTime * 2 + self.settings.delay
        return last.outage?.sharesAlert == true && self.now <= end
    }

    /// Returns the problem under which `status` lists an outage, if that is another one.
    private func host(of outage: Problem) -> Problem.Key? {
        guard outage.outage != nil else {
            return nil
        }
        return self.attempting.first { $0.incident == outage.incident && $0.outageKeys.contains(outage.key) }?.key
    }

    /// Records that operators have got a notice about some problems.
    mutating func noteSent(_ notice: IncidentNotice, about group: [Problem]) {
        guard notice.severity != .info, let incident = group.first?.incident else {
            return
        }
        // The pages for an approval end with it, and the next notice must then start those of the problem.
        let severity = notice.escalation?.paging == .approval ? .warning : notice.severity
        for problem in group + self.outages(namedBy: group) {
            self.open[problem.key]?.outage?.noteReport(notice.severity)
            self.open[problem.key]?.pages.escalation = problem.pages.escalation == .critical ? .critical : severity
            self.open[problem.key]?.pages.wasCritical = notice.severity == .critical || problem.pages.wasCritical
            self.escalating[incident, default: []].insert(problem.key)
        }
        if let id = notice.escalation?.problem {
            for key in self.escalating[incident] ?? [] {
                self.open[key]?.pages.id = id
            }
        }
        self.seal(incident)
    }

    /// Takes a problem out of its incident's escalation, which ends with the last one.
    mutating func endEscalation(of key: Problem.Key) {
        guard let problem = self.open[key], problem.pages.escalation != nil else {
            return
        }
        self.open[key]?.pages.escalation = nil
        self.escalating[problem.incident]?.remove(key)
        if self.escalating[problem.incident]?.isEmpty ?? true {
            self.escalating[problem.incident] = nil
            self.update.calmedIncidents.append(problem.incident)
            self.storing = .now
        }
    }
}
