// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ControlAPI
import ControlService
import Logging
import Monitoring
import RunCore
import RunPlan
import RunPorts
import RunReports
import RunStorage
import RunVocabulary
import SelfhealEngine
import Synchronization

/// Executes manual runs.
extension ClusterMonitor {
    static let cleanupWaits = 100
    private static let cleanupPause = Duration.milliseconds(50)

    /// Submits a run again, after a pause if one of the `others` has already ended in the store.
    ///
    /// Callers see that end before the monitor does, which waits for the release of locks and the removal of receipts.
    func resubmit(_ run: ManualRun, behind others: [RunID], waits: Int) async {
        let unfinished = (try? await self.engine.unfinished())?.map(\.id)
        let isCleaningUp = others.contains { unfinished?.contains($0.text) == false }
        if isCleaningUp {
            try? await Task.sleep(for: Self.cleanupPause, clock: .continuous)
        }
        guard case .enqueued = self.inbox.yield(.manualRun(run, waits: isCleaningUp ? waits - 1 : 0)) else {
            run.follower.end(
                .refused(ControlFailure(.unavailable, "the daemon is shutting down; try again after its restart"))
            )
            return
        }
    }

    /// Refuses a run because of the other runs of its runbook.
    func decline(_ run: ManualRun, _ reason: String) async {
        let all = (try? await self.engine.unfinished())?.filter { $0.runbook == run.binding.plan.runbook } ?? []
        let others = ((try? await self.engine.runs(all, inCluster: run.binding.inventory.home)) ?? []).map {
            RunID($0.id)
        }
        run.follower.end(
            .refused(await self.engine.refusal(.invalid, reason, help: ControlFailure.anyway, behind: others))
        )
    }

    func execute(_ manualRun: ManualRun) async {
        let run = manualRun.binding.run
        let runbook = manualRun.binding.plan.runbook
        let person = manualRun.binding.requestedBy
        do {
            try await self.engine.create(manualRun.binding, source: manualRun.source)
            let freeze = try await self.engine.freeze(of: RunClusters(of: manualRun.binding).homes)
            self.log(
                .warning,
                "run_began",
                "run \(run) of '\(runbook)' started, requested by \(person)",
                self.about(run.text)
            )
            let notices =
                manualRun.binding.overriddenHolds
                + (freeze.map { [$0.notice(after: $0.text)] } ?? [])
            manualRun.follower.began(manualRun.binding, notice: notices.isEmpty ? nil : notices.joined(separator: "; "))
        } catch {
            let reason = EngineError(describing: error).message
            self.log(.error, "start_failed", "'\(runbook)' could not start for \(person): \(reason)")
            self.inbox.yield(.event(.runEnded(run, .cancelled, at: self.now)))
            manualRun.follower.end(.refused(ControlFailure(.invalid, reason, help: ControlFailure.anyway)))
            return
        }
        let result = await self.drive(run, of: runbook, for: manualRun)
        guard await !self.restartIfOutdated(run, follower: manualRun.follower) else {
            return
        }
        switch result {
        case .success(let outcome):
            let doubt = try? await self.engine.doubts(leftBy: run)
            manualRun.follower.end(.ended(outcome, doubt: doubt?.text))
        case .failure(let error): manualRun.follower.end(.stopped(because: error.message))
        }
    }

    /// Submits the outdated requests that the previous daemon has cancelled and not started again.
    func restartOutdatedRequests(except resumed: [RunSummary]) async {
        for run in (try? await self.engine.cancelledRequests(in: self.scope)) ?? []
        where !resumed.contains(where: { $0.id == run.text }) {
            await self.restartIfOutdated(run)
        }
    }

    /// Submits a request again if it was cancelled because another run has changed its nodes, and returns whether it was.
    @discardableResult
    func restartIfOutdated(_ run: RunID, follower: RunFollower? = nil) async -> Bool {
        guard let (binding, source) = await self.engine.restart(of: run, as: { self.dependencies.nextRun() }) else {
            return false
        }
        let follower = follower ?? RunFollower.make(isWatched: false).follower
        let request = ManualRun(binding: binding, source: source, isAnyway: false, follower: follower)
        if case .enqueued = self.inbox.yield(.manualRun(request, waits: 0)) {
            return true
        }
        return false
    }
}

extension ManualRun {
    func event(at moment: Instant) -> MonitorEvent {
        .asked(
            self.binding.run,
            runbook: self.binding.plan.runbook,
            by: self.binding.requestedBy,
            isAnyway: self.isAnyway || self.binding.restart != nil,
            locks: self.binding.locks.map(\.name),
            parameters: self.binding.parameters,
            incident: self.binding.retry?.incident,
            isRequest: self.binding.isRequest && self.binding.retry == nil,
            at: moment
        )
    }
}

/// Holds manual runs until the monitor decides whether they may start.
final class ManualRunQueue: Sendable {
    private let runs = Mutex<[RunID: ManualRun]>([:])

    func add(_ run: ManualRun) {
        self.runs.withLock { $0[run.binding.run] = run }
    }

    func take(_ run: RunID) -> ManualRun? {
        self.runs.withLock { $0.removeValue(forKey: run) }
    }
}
