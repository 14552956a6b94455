// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Escalations
import RunPlan
package import RunVocabulary

/// Pages for every outage by its deadline, and earlier if nothing attempts a repair.
extension ProblemMachine {
    /// Takes the state of the outages' subjects, and reports those that are due.
    package mutating func review(_ sightings: [Problem.Key: Sighting], details: ([Problem]) -> OutageDetails) {
        self.wakeAt = nil
        var attempted: Set<Problem.Key> = []
        for problem in sightings.isEmpty ? [] : self.attempting {
            let keys = problem.outageKeys.filter { self.open[$0] != nil }
            attempted.formUnion(keys.filter { self.open[$0]?.incident == problem.incident })
            if !keys.isEmpty, keys.allSatisfy({ sightings[$0]?.excuse != nil }) {
                self.endEscalation(of: problem.key)
            }
        }
        let ordered = sightings.sorted { $0.key.subject < $1.key.subject }
        for (key, sighting) in ordered {
            self.apply(sighting, to: key, mayRegroup: !attempted.contains(key))
        }
        for (outages, severity) in self.withoutRepeatedLosses(self.dueOutages(among: ordered)) {
            self.report(outages, as: severity, sightings, details(outages))
        }
    }

    /// Returns the time at which an outage pages.
    ///
    /// It reads nothing about triggers, runs, queues or cooldowns, so none of them can delay a page.
    private func pageTime(of problem: Problem, _ sighting: Sighting) -> Instant? {
        guard let outage = problem.outage, outage.harm != nil else {
            return nil
        }
        var soonest = Soonest()
        switch outage.isPaged ? .never : sighting.deadline {
        // The nodes of one hold are all probed again within the settling time, and so share a page.
        case .immediate: soonest.add(problem.clockStart + min(self.settings.delay, self.settings.settleTime))
        case .pageAfter: soonest.add(problem.clockStart + self.settings.deadline)
        case .never: break
        }
        if outage.exceedsPage {
            soonest.add(max(sighting.since, problem.clockStart) + self.settings.delay)
        }
        // A recovery gets the time for its next probes, but no more.
        return soonest.moment.map { sighting.isRecovering ? $0 + self.settings.settleTime : $0 }
    }

    /// Returns the time at which an outage is reported if nothing attempts a repair.
    package func reportTime(of problem: Problem, _ sighting: Sighting) -> Instant {
        max(max(sighting.since, problem.clockStart) + self.settings.delay, self.startupEnd)
    }

    /// Returns the outages to report now, one list for each notification.
    ///
    /// An outage takes along those of its incident that would be reported in the same way a little later.
    private mutating func dueOutages(
        among sightings: [(key: Problem.Key, value: Sighting)]
    ) -> [(outages: [Problem], severity: Severity)] {
        var (pages, reports): ([String: [Problem]], [String: [Problem]]) = ([:], [:])
        var (overdue, unattended, critical): (Set<String>, Set<String>, Set<String>) = ([], [], [])
        for (key, sighting) in sightings {
            guard let problem = self.open[key], let outage = problem.outage, outage.harm != nil else { continue }
            if let due = self.pageTime(of: problem, sighting) {
                self.wake(at: due)
                overdue.formUnion(due <= self.now ? [problem.incident] : [])
                if due <= self.now || !sighting.isRecovering {
                    pages[problem.incident, default: []].append(problem)
                }
            }
            if sighting.attempt == nil, !sighting.isRecovering, problem.pages.unsent?.severity != sighting.severity,
                !outage.isReported(as: sighting.severity)
            {
                let due = self.reportTime(of: problem, sighting)
                self.wake(at: due)
                unattended.formUnion(due <= self.now ? [problem.incident] : [])
                critical.formUnion(sighting.severity == .critical ? [problem.incident] : [])
                reports[problem.incident, default: []].append(problem)
            }
        }
        return overdue.union(unattended).sorted().map { incident in
            guard !overdue.contains(incident) else {
                return (pages[incident, default: []], .critical)
            }
            return (reports[incident, default: []], critical.contains(incident) ? .critical : .warning)
        }
    }

    private mutating func apply(_ sighting: Sighting, to key: Problem.Key, mayRegroup: Bool) {
        guard let before = self.open[key]?.outage else {
            return
        }
        var outage = before
        outage.see(sighting, at: self.now)
        if let incident = sighting.leftBy.flatMap(self.incident(leftBy:)), !sighting.isIntended {
            self.move(key, to: incident)
        } else if mayRegroup, outage.isExcused || before.isExcused {
            self.regroup(key, isExcused: outage.isExcused)
        }
        if outage.harm != before.harm || outage.excuse != before.excuse {
            outage.hasWorsened =
                outage.harm == .lostService && before.harm != nil
                && self.open[key].map { self.usedIncidents.contains($0.incident) } == true
            self.storing = max(self.storing, .nextTick)
        }
        self.open[key]?.outage = outage
        guard outage.isExcused else {
            return
        }
        self.open[key]?.pages.unsent = nil
        self.unsent.remove(key)
        if self.open[key]?.pages.escalation != nil {
            self.update.endedEscalations += outage.failedRuns.map(\.run)
            self.endEscalation(of: key)
        }
    }

    /// Leaves out the outages that have paged before, if a new one pages for the same loss of service.
    private mutating func withoutRepeatedLosses(
        _ groups: [(outages: [Problem], severity: Severity)]
    ) -> [(outages: [Problem], severity: Severity)] {
        let new = Set(
            groups.flatMap(\.outages).filter { $0.outage?.isPaged == false }.compactMap(\.outage?.lostService)
        )
        var kept: [(outages: [Problem], severity: Severity)] = []
        for group in groups {
            guard
                group.outages.allSatisfy({
                    $0.outage?.isPaged == true && $0.outage?.lostService.map(new.contains) == true
                })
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
}
