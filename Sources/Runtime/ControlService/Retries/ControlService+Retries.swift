// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import ControlAPI
import Monitoring
import ProblemTracking
import RunCore
import RunPlan
import RunStorage
import RunVocabulary
import SelfhealConfiguration
import SelfhealEngine

/// Previews and starts the retries of runs that ended early.
extension ControlService {
    struct PreparedRetry {
        let preview: RetryPreview
        let order: ManualRunOrder
        let work: EarlierWork
    }

    package func retry(
        _ run: String,
        _ options: RetryOptions,
        as principal: Principal
    ) async throws(ControlFailure) -> RunEntry {
        try principal.require(.start, on: nil)
        guard let id = self.engine.daemon?.nextRun() else {
            throw .noDaemon
        }
        return try await ControlFailure.describing {
            let earlier = RunID(try await self.findRun(run, for: principal).id)
            let order = try await self.prepareRetry(of: earlier, options, runbook: nil, as: principal).order
            try await self.launch(order, named: id, as: principal)
            return try await self.entry(of: self.store.findRun(id.text))
        }
    }

    /// Returns the work that an order skips, or `nil` if it is no retry; the client's preview is not trusted.
    func earlierWork(for order: ManualRunOrder, as principal: Principal) async throws(ControlFailure) -> EarlierWork? {
        guard let retry = order.retry else {
            return nil
        }
        let prepared = try await ControlFailure.describing {
            let runbook = RunbookVersion(plan: order.plan, source: order.source)
            return try await self.prepareRetry(
                of: RunID(self.findRun(retry.run, for: principal).id),
                retry.options,
                runbook: runbook,
                as: principal
            )
        }
        let preview = prepared.preview
        guard prepared.order.parameters == order.parameters, prepared.order.cluster == order.cluster else {
            throw ControlFailure(.invalid, "a retry has the parameters and the cluster of run \(preview.run)")
        }
        guard preview.editDigest == nil || preview.editDigest == retry.options.acceptEdit else {
            throw ControlFailure(
                .conflict,
                "'\(preview.runbook)' has been edited since run \(preview.run); review the difference in the preview and accept it"
            )
        }
        guard preview.laterChanges.isEmpty || retry.options.from != nil else {
            throw ControlFailure(
                .conflict,
                "run \(preview.run) changed something after its failure; choose the step at which to continue, or start over"
            )
        }
        guard !preview.hasCertainQuestion || retry.options.unattended != true else {
            // Repeating the work would overwrite that of a later run.
            let other = prepared.work.trace?.laterRuns.map { ". Note that \($0.text.printable)" }
            throw ControlFailure(
                .conflict,
                "the retry of run \(preview.run) must ask a question; retry without --yes"
                    + (other ?? ", or repeat the work with --from STEP or --start-over")
            )
        }
        return prepared.work
    }

    /// Derives a retry from a run's journal, with the given version of its runbook, the daemon's, or else the run's own.
    func prepareRetry(
        of run: RunID,
        _ options: RetryOptions,
        runbook: RunbookVersion?,
        as principal: Principal
    ) async throws -> PreparedRetry {
        let journal = try await self.store.journal(of: run, audit: self.configuration.auditKeys)
        let binding = journal.binding
        let name = binding.plan.runbook
        try principal.require(.read, on: name, inEach: self.configuration.clusterNames(of: binding))
        if binding.plan.isAdHoc {
            try principal.requireExec(inEach: self.configuration.clusterNames(of: binding))
        }
        let plan = RetryPlan(after: journal, from: options.from.map { StepName($0) })
        try await self.requireRetryable(plan, options)

        let source = try await self.store.run(run.text).source
        let own = RunbookVersion(plan: binding.plan.withoutEntryGate, source: source, revision: binding.revision)
        let loaded = self.loadedRunbooks.filter { $0.plan.runbook == name }.copy(in: binding.inventory.home).map {
            RunbookVersion(plan: $0.plan, source: $0.source, revision: $0.revision)
        }
        let current = runbook ?? loaded ?? own
        guard !binding.plan.isAdHoc || current.plan == own.plan && current.source == own.source else {
            throw ControlFailure(.invalid, "run \(run) is an ad-hoc command, which a retry cannot change")
        }
        guard current.plan.runbook == name else {
            throw ControlFailure(
                .invalid,
                "run \(run) is of '\(name)', but the file has the runbook '\(current.plan.runbook)'"
            )
        }
        let isStartingOver = options.startOver ?? false
        let order = binding.order(running: current, options)
        var retry = try self.previewedBinding(of: order, for: principal)
        var work = isStartingOver ? plan.workToStartOver : try await self.engine.work(of: plan, for: retry)
        work.incident = binding.incidentKey
        work.isUnattended = options.unattended ?? false
        let answers = (options.agree ?? []).map { ($0, true) } + (options.skip ?? []).map { ($0, false) }
        work.answers =
            answers.isEmpty
            ? nil
            : try Dictionary(answers) { _, _ in
                throw ControlFailure(.invalid, "a question has more than one answer")
            }
        retry.retry = work
        let forecast = try RetryForecast(of: retry, after: plan)
        var preview = RetryPreview(of: plan, forecast, isStartingOver: isStartingOver)
        preview.preview = RunPreview(of: forecast, in: retry.plan)
        preview.irreversible = forecast.irreversibleSteps(in: retry.plan)
        preview.difference = current.difference(from: own)
        preview.editDigest =
            preview.difference.isEmpty
            ? nil : ContentDigest(of: (preview.difference.joined() + current.source).utf8).short
        preview.storedFrom = runbook == nil && loaded == nil && !binding.plan.isAdHoc ? binding.plan.source : nil
        preview.maskCredentials()
        return PreparedRetry(preview: preview, order: order, work: work)
    }

    /// Binds an order to the current settings and nodes; its start validates it.
    private func previewedBinding(of order: ManualRunOrder, for principal: Principal) throws -> RunBinding {
        let configuration = try self.configuration.cluster(named: order.cluster)
        let plan = ResolvedPlan(order.plan, by: configuration).plan
        var binding = RunBinding(
            run: "NEW-RUN",
            plan: plan,
            parameters: order.parameters,
            inventory: configuration.inventory(for: plan),
            requestedBy: principal.name,
            requesterMayApprove: true,
            secrets: order.secrets
        )
        binding.leaveOut(order.holds.excluded.map { NodeName($0) }, skippingHeld: false, under: [])
        try principal.require(.read, on: plan.runbook, inEach: configuration.clusterNames(of: binding))
        return binding
    }

    private func requireRetryable(_ plan: RetryPlan, _ options: RetryOptions) async throws {
        let run = plan.journal.binding.run
        guard let outcome = plan.journal.state.outcome else {
            let fix =
                (try? plan.journal.machine())?.awaitedAnswer.map { ". It \($0.text.printableLines)" }
                ?? "; wait for its end, or cancel it"
            throw ControlFailure(.conflict, "run \(run) has not ended, so it cannot be retried\(fix)")
        }
        guard outcome.isEarly else {
            throw ControlFailure(.conflict, "run \(run) ended as \(outcome.rawValue), so there is nothing to retry")
        }
        if let later = try await self.store.retry(ofRun: run.text) {
            throw ControlFailure(.conflict, "run \(later) has already retried run \(run); see 'selfheal show \(later)'")
        }
        if let doubt = plan.journal.state.position.doubts.first {
            throw ControlFailure(
                .conflict,
                "run \(run) left '\(doubt.step)' in doubt; check the host, and settle it first: \(doubt.settleCommand(in: run))"
            )
        }
        guard let step = options.from else {
            return
        }
        guard options.startOver != true else {
            throw ControlFailure(.invalid, "either continue at a step or start over")
        }
        guard plan.reachedSteps.contains(StepName(step)) else {
            let steps = plan.reachedSteps.map(\.text).joined(separator: ", ")
            throw ControlFailure(.invalid, "run \(run) did not reach a step '\(step.printable)'; it reached: \(steps)")
        }
    }
}

extension RunBinding {
    /// Returns the order for a retry with this run's parameters, and with the defaults of those that an edit has added.
    fileprivate func order(running runbook: RunbookVersion, _ options: RetryOptions) -> ManualRunOrder {
        var values: [String: Fact] = [:]
        for parameter in runbook.plan.parameters where parameter.kind != .secret {
            values[parameter.name] = self.parameters[parameter.name] ?? parameter.defaultValue
        }
        let secrets = self.secrets?.filter { name, _ in runbook.plan.parameters.contains { $0.name == name } }
        var order = ManualRunOrder(
            plan: runbook.plan,
            parameters: values,
            secrets: secrets,
            source: runbook.source,
            isAnyway: false
        )
        order.cluster = self.inventory.home
        order.revision = runbook.revision
        order.holds.excluded = (self.leftOut ?? []).map(\.text)
        order.retry = RetryOrder(run: self.run.text, options: options)
        return order
    }
}
