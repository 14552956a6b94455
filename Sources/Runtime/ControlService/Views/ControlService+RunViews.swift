// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import ControlAPI
import RootCauses
import RunCore
import RunExecutor
import RunPlan
import RunStorage
import RunVocabulary
import SelfhealConfiguration
import SelfhealEngine
import SystemIO

/// Lists and describes runs for remote callers.
extension ControlService {
    private static let usualPage = 50
    private static let maxPage = 500

    package func runs(_ query: RunQuery, as principal: Principal) async throws(ControlFailure) -> RunPage {
        try principal.require(.read, on: query.runbook, in: .anyCluster)
        let limit = query.limit ?? Self.usualPage
        guard (1...Self.maxPage).contains(limit) else {
            throw ControlFailure(.invalid, "'limit' must be 1 to \(Self.maxPage)")
        }
        return try await self.reading(isSlow: query.node != nil) {
            let matches = try await self.history(for: principal).search(query, limit: limit)
            var page = RunPage(
                runs: matches.runs.map { self.entry(of: $0.summary, in: $0.clusters) },
                next: matches.next
            )
            for index in page.runs.indices where query.details == true {
                let subjects = await self.runSubjects.subjects(of: matches.runs[index].summary, in: self.store)
                (page.runs[index].parameters, page.runs[index].nodes) = (subjects?.parameters, subjects?.nodes)
            }
            page.note = matches.note
            return page
        }
    }

    package func run(_ id: String, from line: Int?, as principal: Principal) async throws(ControlFailure) -> RunDetail {
        try principal.require(.read, on: nil)
        return try await ControlFailure.describing {
            let summary = try await self.findRun(id, for: principal)
            let entry = try await self.entry(of: summary)
            try principal.require(.read, on: summary.runbook, inEach: entry.clusters)
            let view = try await self.view(of: summary)
            var detail = view.detail(of: entry, from: line)
            detail.cause = try await self.store.trigger(ofRun: summary.id)
            detail.diagnosis = detail.cause == nil ? nil : try await self.diagnosisDetail(of: RunID(summary.id))
            detail.retriedBy = summary.outcome == nil ? nil : try await self.store.retry(ofRun: summary.id)?.text
            if summary.outcome == RunOutcome.cancelled.rawValue {
                let next = try await self.store.successor(ofRun: summary.id)
                (detail.restartedAs, detail.isRestarting) = (next.run, next.isExpected ? true : nil)
            }
            detail.isPaging = try await self.engine.pendingPages.exist(under: summary.id)
            if let gates = try await self.runViews.gates(of: view, in: self.store) {
                detail.gates = gates.gates(
                    for: principal,
                    in: try await self.configurationWithGroups(),
                    withdrawn: try await self.credentials.withdrawnApprovals(in: gates.machine)
                )
            }
            return detail
        }
    }

    package func chart(
        ofRun id: String,
        opening: Set<Int>,
        as principal: Principal
    ) async throws(ControlFailure) -> RunChart? {
        try principal.require(.read, on: nil)
        return try await ControlFailure.describing { () -> RunChart? in
            let summary = try await self.findRun(id, for: principal)
            try principal.require(.read, on: summary.runbook, inEach: try await self.entry(of: summary).clusters)
            // A command that ends in between then has its output in both, and not in neither.
            let recent = self.engine.recentOutput(of: RunID(summary.id))
            let view = try await self.view(of: summary)
            var chart = view.chart(now: self.engine.clock.now, opening: opening, recent: recent)
            // A node that has left the configuration has no page.
            let known = Set(view.binding.inventory.nodes.map(\.name))
            for cluster in self.configuration.clusters
            where principal.may(.read, on: Self.nodesResource, in: .cluster(cluster.clusterName)) {
                for node in cluster.nodes where known.contains(node.name) {
                    chart?.clustersByNode[node.name.text] = cluster.clusterName
                }
            }
            return chart
        }
    }

    private func view(of summary: RunSummary) async throws -> RunView {
        try await self.runViews.view(of: RunID(summary.id), in: self.store, audit: self.configuration.auditKeys)
    }

    private func diagnosisDetail(of run: RunID) async throws -> DiagnosisDetail? {
        guard !self.engine.isDiagnosing(run) else {
            return DiagnosisDetail(at: nil, nodes: [], notes: [])
        }
        return try await self.store.diagnosis(ofRun: run.text).map { DiagnosisDetail($0) }
    }

    func entry(of summary: RunSummary) async throws -> RunEntry {
        let clusters =
            self.configuration.hasSeveralClusters ? try await self.store.clusters(ofRun: summary.id) : RunClusters()
        return self.entry(of: summary, in: clusters)
    }

    private func entry(of summary: RunSummary, in clusters: RunClusters) -> RunEntry {
        RunEntry(summary, clusters: clusters.names(in: self.configuration))
    }
}

extension RunEntry {
    init(_ summary: RunSummary, clusters: [String]) {
        self.init(
            run: summary.id,
            runbook: summary.runbook,
            title: summary.title,
            state: summary.state,
            outcome: summary.outcome,
            requestedBy: summary.requestedBy,
            createdAt: summary.createdAt,
            updatedAt: summary.updatedAt,
            clusters: clusters,
            records: summary.recordCount
        )
    }
}
