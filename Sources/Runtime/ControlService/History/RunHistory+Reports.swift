// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ControlAPI
import IncidentReports
import Monitoring
import ProblemTracking
import RootCauses
import RunCore
import RunPlan
import RunReports
import RunStorage
import RunVocabulary
import SelfhealConfiguration
import SelfhealEngine
import SystemIO

/// Writes the output of `report`.
extension RunHistory {
    /// The number of journals that are read to find the nodes that keep failing.
    private static let failureJournalLimit = 2_000

    func report(on summary: RunSummary, isJSON: Bool) async throws -> Document {
        let journal = try await self.journal(of: summary)
        let report = IncidentReport(
            journal,
            requestedAt: Instant(milliseconds: summary.createdAt),
            trigger: try await self.store.trigger(ofRun: summary.id),
            diagnosis: try await self.store.diagnosis(ofRun: summary.id)
        )
        return Document(isJSON ? report.json.prettyText : report.markdown, problem: journal.state.gapText)
    }

    func test(of summary: RunSummary, isJSON: Bool) async throws -> Document {
        let journal = try await self.journal(of: summary)
        let binding = journal.binding
        // The test lists the run's inventory.
        let clusters = self.configuration.clusterNames(of: binding)
        try self.reader?.require(.read, on: ControlService.nodesResource, inEach: clusters)
        guard !binding.plan.isAdHoc else {
            throw ControlFailure(.conflict, "run \(binding.run) cannot become a test: an ad-hoc command has no runbook")
        }

        let test: RecordedTest
        do {
            test = try RecordedTest.make(from: journal, plan: binding.plan.withoutEntryGate)
        } catch {
            throw ControlFailure(
                .conflict,
                "run \(binding.run) cannot become a test: \(error.reason.printable)",
                help: "'selfheal replay \(binding.run) --with FILE' tries a changed runbook on this run"
            )
        }
        let json: JSON = [
            "run": .string(binding.run.text), "runbook": .string(test.runbook), "test": .string(test.text),
        ]
        return Document(
            isJSON ? json.prettyText : test.text,
            notes: ["the case passes; save it as NAME.test.yaml in the directory of \(test.runbook.printable)"]
        )
    }

    /// Whether a run has failed or escalated only because an approver said no.
    private func isDenial(_ run: RunSummary, _ events: [RunEvent]) async throws -> Bool {
        let outcome = run.outcome.flatMap { RunOutcome(rawValue: $0) }
        guard outcome?.isEarly == true,
            events.contains(where: { if case .voted(_, let vote, _) = $0 { vote.decision == .denied } else { false } })
        else {
            return false
        }
        let remarks = RunRemarks(of: try await self.store.journal(of: RunID(run.id)))
        return remarks.isDenied && remarks.isDismissed(outcome)
    }

    func report(onPeriodOf text: String, isJSON: Bool) async throws -> Document {
        let now = SystemWallClock().now
        let since = try RunQuery.start(since: text, at: now)
        var query = RunQuery()
        query.since = CalendarText.utc(since)
        let matches = try await self.search(query, limit: JournalLimits.runsPerListing)
        let runs = matches.runs.map(\.summary).filter { $0.createdAt >= since.milliseconds }
        var report = PeriodReport(since: since, until: now)
        var unreadable: [String] = []
        for (index, run) in runs.enumerated() {
            let (id, start) = (RunID(run.id), Instant(milliseconds: run.createdAt))
            report.add(
                runbook: run.runbook,
                outcome: run.outcome.flatMap { RunOutcome(rawValue: $0) },
                took: Instant(milliseconds: run.updatedAt).elapsed(since: start),
                isJob: try await self.isJob(run)
            )
            guard index < Self.failureJournalLimit else { continue }
            guard let events = try? await self.store.events(of: id) else {
                unreadable.append(run.id)
                continue
            }
            if (try? await self.isDenial(run, events)) == true {
                report.addDenial(
                    of: run.runbook,
                    endedAs: run.outcome.flatMap { RunOutcome(rawValue: $0) },
                    isJob: try await self.isJob(run)
                )
            }
            let diagnosis = try await self.store.diagnosis(ofRun: run.id)
            report.addFailures(in: id, at: start, events: events, diagnosis: diagnosis)
        }
        if matches.next != nil {
            report.notes.append("Only the newest \(runs.count) runs are counted.")
        }
        if runs.count > Self.failureJournalLimit {
            report.notes.append("Failing nodes are counted in the newest \(Self.failureJournalLimit) runs only.")
        }
        if let first = unreadable.first {
            report.notes.append(
                "Failing nodes are not counted in \(unreadable.count.counted("unreadable journal")), such as \(first)."
            )
        }
        try await self.addOutages(since: since, until: now, to: &report)
        try await self.addObservedFirings(since: since, to: &report)
        return Document(isJSON ? report.json.prettyText : report.markdown)
    }

    private func isJob(_ run: RunSummary) async throws -> Bool {
        guard run.requestedBy == Engine.daemonName.text else {
            return false
        }
        return try await self.store.trigger(ofRun: run.id)?.hasPrefix(Alert.cronTextPrefix) == true
    }

    private func addObservedFirings(since: Instant, to report: inout PeriodReport) async throws {
        for scope in self.configuration.monitorScopes {
            let label = self.configuration.label(of: scope)
            let clusters: Permission.Scope =
                scope == .spanning ? .allClusters : .cluster(self.configuration.seen(by: scope).inventory.clusterName)
            let stored = try await self.store.observedFirings(in: scope)
            for firing in stored
            where firing.at >= since && self.reader?.may(.read, on: firing.runbook, in: clusters) ?? true {
                report.observed.add(runbook: firing.runbook, cluster: label, at: firing.at, trigger: firing.reason)
            }
            if stored.count >= Engine.observedFiringLimit, let oldest = stored.first, oldest.at > since {
                report.notes.append(
                    "Firings before \(CalendarText.utc(oldest.at)) are missing, because a cluster keeps only its "
                        + "newest \(stored.count)."
                )
            }
        }
    }
}
