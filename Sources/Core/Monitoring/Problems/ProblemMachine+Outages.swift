// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Escalations
import RunPlan
import RunVocabulary

/// Pages for every outage by its deadline, and earlier if nothing attempts a repair.
extension ProblemMachine {
    /// The present state of an outage's subject.
    struct Sighting {
        /// `nil` while it is serving.
        var harm: Harm?
        /// The time since which it has had that harm.
        var since: Instant
        var headline: String
        var lostService: String?
        /// The planned hold or the maintenance window that excuses it.
        var excuse: String?
        /// The repair that is under way or about to start, which delays the report up to the deadline.
        var attempt: String?
        /// The run of that attempt, if it waits for its approval to start.
        var askingRun: RunID?
        /// Whether a hold has ended and left it down.
        var hasLapsed = false
        /// The severity of a report before the deadline.
        var severity: Severity
        /// Whether its latest probes were good, so that it may be about to close.
        var isRecovering = false
    }

    /// Opens the problem of a node or a symptom, or updates its summary.
    mutating func observeOutage(
        _ key: Problem.Key,
        _ severity: Severity,
        _ summary: String,
        since: Instant,
        incident: String? = nil
    ) {
        self.observe(key, severity, summary, since: since, incident: incident)
        if self.open[key]?.outage == nil {
            self.open[key]?.outage = Outage(since: since, at: self.now)
            self.storing = max(self.storing, .nextTick)
        }
        self.wake(at: self.now + Self.checkPause)
    }

    var outageKeys: [Problem.Key] { Array(self.keys[.node] ?? []) + Array(self.keys[.symptom] ?? []) }

    /// The unresolved problems whose runs attempt to end outages, in a fixed order.
    var attempting: [Problem] {
        [Problem.Source.trigger, .alert, .webhook].flatMap(self.keys(of:)).compactMap { self.open[$0] }
            .filter { $0.resolution == nil }
    }

    /// Advances the clocks, and returns the outages to report now, one list for each notification.
    ///
    /// An outage takes along those of its incident that would be reported in the same way a little later.
    mutating func review(_ sightings: [Problem.Key: Sighting]) -> [(outages: [Problem], severity: Severity)] {
        var (pages, reports): ([String: [Problem.Key]], [String: [Problem.Key]]) = ([:], [:])
        var (overdue, unattended): (Set<String>, Set<String>) = ([], [])
        var attempted: Set<Problem.Key> = []
        for problem in self.attempting {
            let keys = problem.outageKeys.filter { self.open[$0] != nil }
            attempted.formUnion(keys.filter { self.open[$0]?.incident == problem.incident })
            if !keys.isEmpty, keys.allSatisfy({ sightings[$0]?.excuse != nil }) {
                self.endEscalation(of: problem.key)
            }
        }
        for (key, sighting) in sightings.sorted(by: { $0.key.subject < $1.key.subject }) {
            self.apply(sighting, to: key, mayRegroup: !attempted.contains(key))
            guard let problem = self.open[key], let outage = problem.outage else {
                continue
            }
            // The nodes of one hold are all probed again within the settling time, and so share a page.
            let lapse = sighting.hasLapsed ? min(self.delay, self.settleTime) : nil
            if let due = outage.pageTime(reportAfter: self.delay, deadline: self.deadline, lapse: lapse) {
                // A recovery gets the time for its next probes, but no more.
                let due = sighting.isRecovering ? due + self.settleTime : due
                self.wake(at: due)
                overdue.formUnion(due <= self.now ? [problem.incident] : [])
                if due <= self.now || !sighting.isRecovering {
                    pages[problem.incident, default: []].append(key)
                }
            }
            if sighting.attempt == nil, !sighting.isRecovering, problem.unsent?.severity != sighting.severity,
                let due = outage.reportTime(as: sighting.severity, after: self.delay).map({ max($0, self.startupEnd) })
            {
                self.wake(at: due)
                unattended.formUnion(due <= self.now ? [problem.incident] : [])
                reports[problem.incident, default: []].append(key)
            }
        }
        let groups = overdue.union(unattended).sorted().map { incident in
            let keys = (overdue.contains(incident) ? pages : reports)[incident] ?? []
            let isCritical = overdue.contains(incident) || keys.contains { sightings[$0]?.severity == .critical }
            return (outages: keys.compactMap { self.open[$0] }, severity: isCritical ? Severity.critical : .warning)
        }
        return self.withoutRepeatedLosses(groups)
    }

    private mutating func apply(_ sighting: Sighting, to key: Problem.Key, mayRegroup: Bool) {
        let isExcused = sighting.excuse != nil
        if mayRegroup, isExcused || self.open[key]?.isExcused == true {
            self.regroup(key, isExcused: isExcused)
        }
        self.open[key]?.isExcused = isExcused ? true : nil
        self.open[key]?.headline = sighting.headline
        self.open[key]?.lostService = sighting.lostService
        guard isExcused else {
            if self.open[key]?.outage?.harm != sighting.harm {
                self.storing = max(self.storing, .nextTick)
            }
            self.open[key]?.outage?.see(sighting.harm, since: sighting.since)
            return
        }
        self.open[key]?.outage?.excuse(at: self.now)
        self.open[key]?.unsent = nil
        self.unsent.remove(key)
        if let problem = self.open[key], problem.escalation != nil {
            self.update.endedEscalations += problem.endedRuns.map(\.run)
            self.endEscalation(of: key)
        }
    }

    /// Leaves out the outages that have paged before, if a new one pages for the same loss of service.
    private mutating func withoutRepeatedLosses(
        _ groups: [(outages: [Problem], severity: Severity)]
    ) -> [(outages: [Problem], severity: Severity)] {
        let new = Set(groups.flatMap(\.outages).filter { $0.outage?.isPaged == false }.compactMap(\.lostService))
        var kept: [(outages: [Problem], severity: Severity)] = []
        for group in groups {
            guard group.outages.allSatisfy({ $0.outage?.isPaged == true && $0.lostService.map(new.contains) == true })
            else {
                kept.append(group)
                continue
            }
            for problem in group.outages {
                self.open[problem.key]?.outage?.noteReport(.critical)
            }
        }
        return kept
    }

    /// Returns the outages that a notification about these problems names: their own, and those that they attempt.
    func outages(namedBy group: [Problem]) -> [Problem] {
        var seen: Set<Problem.Key> = []
        return group.flatMap { problem in
            problem.outage != nil
                ? [problem]
                : problem.outageKeys.compactMap { self.open[$0] }
                    .filter { $0.incident == problem.incident && $0.outage?.harm != nil }
        }.filter { seen.insert($0.key).inserted }
    }

    /// Names the subjects and the harm of some outages in a few words.
    static func headline(of outages: [Problem]) -> String? {
        guard let worst = outages.max(by: { $0.outage?.harm ?? .degraded < $1.outage?.harm ?? .degraded }) else {
            return nil
        }
        let nodes = outages.filter { $0.key.source == .node }
        var subject = (nodes.first ?? worst).headline ?? (nodes.first ?? worst).summary
        if nodes.count > 1 {
            let areDown = nodes.allSatisfy { $0.severity == .critical }
            subject = "\(nodes.flatMap(\.nodes).sorted().abbreviatedList) are \(areDown ? "down" : "failing")"
        } else if nodes.isEmpty, outages.count > 1 {
            subject += ", and \(outages.count - 1) more"
        }
        guard let loss = worst.lostService, !nodes.isEmpty else {
            return subject
        }
        return nodes.count > 1 ? "\(loss): \(subject)" : "\(subject); \(loss)"
    }
}
