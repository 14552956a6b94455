// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ControlAPI
import Escalations
import IncidentReports
import Monitoring
import Outbox
import ProblemTracking
import RunPlan
import RunStorage
import RunVocabulary
import SelfhealConfiguration
import SelfhealEngine

/// Reads the outages and the open work of a period from the problems that the daemon has stored.
extension RunHistory {
    func addOutages(since: Instant, until now: Instant, to report: inout PeriodReport) async throws {
        for scope in self.configuration.monitorScopes {
            let name = scope == .spanning ? nil : self.configuration.seen(by: scope).inventory.clusterName
            func mayRead(_ runbook: String?, _ source: Problem.Source) -> Bool {
                let resource = runbook ?? (source == .daemon ? Permission.everything : ControlService.nodesResource)
                return self.reader?.may(
                    .read,
                    on: resource,
                    in: name.flatMap { source == .daemon ? nil : .cluster($0) } ?? .allClusters
                ) ?? true
            }
            let (stored, log) = try await self.store.problemRecords(in: scope)
            let open = stored.filter { mayRead($0.key.runbook, $0.key.source) }
            let records =
                (log?.problems ?? []).filter { mayRead($0.runbook, $0.source) }.map {
                    Record(problem: $0, isOpen: false)
                }
                + open.map { Record(problem: ClosedProblem($0), isOpen: true) }
            for incident in Dictionary(grouping: records, by: \.problem.incident).values
            where incident.contains(where: { $0.isOpen || $0.problem.recoveredAt ?? $0.problem.since >= since }) {
                let wasPaged = try await self.wasPaged(incident.map(\.problem))
                report.outages.pages += wasPaged ? 1 : 0
                if var outage = Self.outage(of: incident, in: name ?? "-", at: now) {
                    outage.wasPaged = wasPaged
                    report.outages.outages.append(outage)
                }
            }
            let label = self.configuration.label(of: scope).map { "[\($0)] " } ?? ""
            report.outages.openWork += open.compactMap(\.openWork).map { label + $0 }
            for record in records {
                if let drops = record.problem.drops, drops.lastAt >= since {
                    report.outages.skippedJobs.append("\(label)\(record.problem.summary): \(drops.text)")
                }
            }
            if let start = log?.completeSince, start > since, name != nil,
                !self.configuration.seen(by: scope).isUndeclared
            {
                let time = CivilDateTime(unixMilliseconds: start.milliseconds).rfc3339
                report.notes.append("\(label)Outages are recorded only since \(time).")
            }
        }
        var query = RunQuery()
        query.state = "unfinished"
        report.outages.openWork += try await self.search(query, limit: JournalLimits.runsPerListing).runs.map(\.summary)
            .map { "run \($0.id) of '\($0.runbook)': \($0.state.replacing("_", with: " "))" }
    }

    /// Whether an incident has reached a pager, a phone or a policy's recipient.
    ///
    /// At a site without pagers and phones, and once the outbox is pruned, every critical notice and question counts.
    private func wasPaged(_ problems: [ClosedProblem]) async throws -> Bool {
        let waking = self.configuration.escalation.wakingChannels
        guard !waking.isEmpty, let incident = problems.first?.incident,
            case let rows = try await self.store.outbox(.incident(incident)), !rows.isEmpty
        else {
            return problems.contains { $0.wasPaged == true || $0.wasAsked == true }
        }
        return rows.contains {
            $0.state == .delivered && $0.message.severity != .info
                && (waking.contains($0.channel) || $0.origin == .escalation)
        }
    }

    private struct Record {
        let problem: ClosedProblem
        let isOpen: Bool
    }

    /// Joins the problems of one incident, or returns `nil` if it has no outage without a planned hold.
    private static func outage(of incident: [Record], in cluster: String, at now: Instant) -> OutageSummary.Outage? {
        let own = incident.filter { [.node, .symptom].contains($0.problem.source) && $0.problem.wasPlanned != true }
        guard let first = own.map(\.problem).min(by: { $0.since < $1.since }) else {
            return nil
        }
        let all = incident.map(\.problem)
        let nodes = Set(own.flatMap(\.problem.nodes)).sorted()
        var outage = OutageSummary.Outage(cluster: cluster, summary: first.summary, nodes: nodes, since: first.since)
        outage.run = all.compactMap(\.run).max()
        let ends = own.compactMap(\.problem.recoveredAt)
        if own.contains(where: \.isOpen) {
            outage.length = now.elapsed(since: first.since)
        } else if ends.count < own.count {
            outage.ending = .unobserved
        } else {
            outage.length = ends.max()?.elapsed(since: first.since)
            let hadPerson = all.contains { $0.wasPaged == true || $0.wasAsked == true }
            let wasRepaired = all.contains { $0.wasRepaired == true }
            outage.ending = !wasRepaired ? .recovered : hadPerson ? .healedWithPerson : .healedAlone
        }
        return outage
    }
}
