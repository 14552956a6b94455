// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import ControlAPI
import RunPlan
import RunReports
import RunVocabulary
import SelfhealConfiguration
import SelfhealEngine

extension ControlService {
    /// The width for which a dry run's reasons are shortened.
    private static let dryRunWidth = 200

    package func dryRun(
        _ runbook: String,
        _ options: RunOptions,
        as principal: Principal
    ) async throws(ControlFailure) -> DryRunResult {
        try principal.require(.start, on: runbook, in: .anyCluster)
        let order = try self.order(runbook, options)
        let configuration = try self.configuration.cluster(named: order.cluster)
        var draft = try self.binding(toRead: runbook, options, as: principal)
        try principal.require(.start, on: runbook, inEach: configuration.clusterNames(of: draft))
        try self.requireListed(runbook, in: configuration)
        draft.run = self.engine.daemon?.nextRun() ?? draft.run
        draft.requesterMayApprove = configuration.requesterMayApprove
        return try await self.reading(isSlow: true) { [draft] in
            let binding = try await self.engine.binding(draft, under: order.holds)
            let dryRun = DryRun(binding: binding, configuration: configuration, runsReads: false, store: self.store)
            var lines: [DryRunResult.Line] = []
            let report = try await dryRun.run(
                DryRunReport(of: binding, width: Self.dryRunWidth, showsExpressions: false)
            ) { line in
                switch line {
                case .job(let text): lines.append(DryRunResult.Line(text: text, progress: false))
                case .progress(let text): lines.append(DryRunResult.Line(text: text, progress: true))
                }
            }
            var offered = report
            offered.hasSkippedRead = false
            return DryRunResult(lines: lines, summary: offered.summary, json: report.json.prettyText)
        }
    }

    /// Refuses a runbook that only other clusters list.
    func requireListed(_ runbook: String, in configuration: SelfhealConfiguration) throws(ControlFailure) {
        let name = configuration.inventory.clusterName
        if let clusters = self.loadedRunbooks.first(where: { $0.plan.runbook == runbook })?.clusters,
            !clusters.contains(name)
        {
            throw ControlFailure(
                .forbidden,
                "'\(runbook)' is not listed for cluster \(name), only for \(clusters.joined(separator: ", "))"
            )
        }
    }
}
