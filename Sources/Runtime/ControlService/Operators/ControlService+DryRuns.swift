// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import ControlAPI
import RunPlan
import RunReports
import RunVocabulary
import SelfhealConfiguration
import SelfhealEngine
import SystemIO

extension ControlService {
    private static let narrowestWidth = 40

    package func dryRun(
        _ runbook: String,
        _ options: RunOptions,
        as principal: Principal
    ) async throws(ControlFailure) -> DryRunResult {
        try principal.require(.start, on: runbook, in: .anyCluster)
        let order = try await self.order(runbook, options, for: principal)
        let configuration = try self.configuration.cluster(named: order.cluster)
        var draft = try await self.binding(toRead: runbook, options, as: principal)
        try principal.require(.start, on: runbook, inEach: configuration.clusterNames(of: draft))
        try self.requireListed(runbook, in: configuration)
        draft.run = self.engine.daemon?.nextRun() ?? draft.run
        draft.requesterMayApprove = configuration.requesterMayApprove
        let binding = try await ControlFailure.describing { [draft] in
            try await self.engine.binding(draft, under: order.holds)
        }
        return try await self.dryRun(binding, DryRunOptions(), in: configuration, offersReads: false)
    }

    /// Answers a dry run of an order that the caller may start and read.
    func dryRun(
        _ order: ManualRunOrder,
        _ options: DryRunOptions,
        as principal: Principal
    ) async throws(ControlFailure) -> Document {
        let configuration = try self.configuration.cluster(named: order.cluster)
        let (daemon, monitor) = try self.daemon(for: order.plan, in: configuration)
        let binding = try await self.bind(
            order,
            named: daemon.nextRun(),
            isOwn: false,
            isDryRun: true,
            for: principal,
            in: configuration,
            monitor
        )
        if !principal.isPrivileged {
            try principal.require(.read, on: order.plan.runbook, inEach: configuration.clusterNames(of: binding))
            // A dry run assumes the approvals that come before those commands.
            guard !options.runsReads else {
                throw ControlFailure(
                    .forbidden,
                    "only the daemon's user and root may use --run-reads with its credentials"
                )
            }
        }
        let result = try await self.dryRun(binding, options, in: configuration, offersReads: principal.isPrivileged)
        return try await ControlFailure.describing { Document(try JSONEncoding.encode(result).text) }
    }

    private func dryRun(
        _ binding: RunBinding,
        _ options: DryRunOptions,
        in configuration: SelfhealConfiguration,
        offersReads: Bool
    ) async throws(ControlFailure) -> DryRunResult {
        try await self.reading(isSlow: true) {
            let dryRun = DryRun(
                binding: binding,
                configuration: configuration,
                runsReads: options.runsReads,
                store: self.store
            )
            var lines: [DryRunResult.Line] = []
            let report = try await dryRun.run(
                DryRunReport(
                    of: binding,
                    width: max(options.width, Self.narrowestWidth),
                    showsExpressions: options.showsExpressions
                )
            ) { line in
                switch line {
                case .job(let text): lines.append(DryRunResult.Line(text: text, progress: false))
                case .progress(let text): lines.append(DryRunResult.Line(text: text, progress: true))
                }
            }
            var offered = report
            offered.hasSkippedRead = report.hasSkippedRead && offersReads
            let preview = RunPreview(offered, at: self.engine.clock.now)
            return DryRunResult(lines: lines, summary: offered.summary, json: report.json.prettyText, preview: preview)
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

extension OperatorClient {
    /// Asks the daemon for a dry run with its own configuration and credentials.
    package func dryRun(_ order: ManualRunOrder, _ options: DryRunOptions) async throws(ControlFailure) -> DryRunResult
    {
        let text = try await self.read(.dryRun(order, options)).text
        return try await ControlFailure.describing {
            try JSONDecoding.decode(from: JSON(parsing: Array(text.utf8), limits: .ofStoredData))
        }
    }
}
