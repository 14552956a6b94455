// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ControlAPI
import Logging
import Monitoring
import ProblemTracking
import RunCore
import RunPlan
import RunPorts
import RunVocabulary
import SelfhealConfiguration
import SelfhealEngine
import Synchronization

/// Starts and drives triggered and manual runs.
extension ClusterMonitor {
    func start(_ launch: Launch) async {
        let name = launch.plan.runbook
        let subject = launch.subject
        // If the store cannot be read, the run cannot be created either.
        let run =
            (try? await self.engine.derivedRunID(for: launch.alert, in: self.scope)) ?? self.dependencies.nextRun()
        let configuration = self.configuration
        var draft = RunBinding(
            run: run,
            plan: launch.plan,
            parameters: launch.parameters,
            inventory: configuration.inventory,
            requestedBy: Engine.daemonName,
            requesterMayApprove: configuration.requesterMayApprove
        )
        draft.incident = launch.incident
        draft.headline = launch.headline
        draft.revision = self.current.all.first { $0.plan.runbook == name }?.revision
        draft.isJob = launch.isJob ? true : nil
        draft.onEvidence = launch.onEvidence
        (draft.triggerFacts, draft.startReasons) = (launch.triggerFacts, launch.startReasons)
        let choices = HoldChoices(
            skipsHeld: launch.onEvidence != nil && launch.plan.isForMassFailure,
            excluded: launch.leftOut.map(\.text)
        )
        let isPersisted = Atomic(false)
        let observer = self.observer(of: run, name)
        do {
            let binding = try await self.engine.binding(draft, under: choices)
            let outcome = try await self.engine.begin(
                binding,
                source: self.current.source(of: name),
                cause: launch.reason,
                answering: launch.alert?.number,
                observer: observer,
                waitsForLock: self.waits(of: run)
            ) {
                isPersisted.store(true, ordering: .relaxed)
                self.inbox.yield(.event(.runBegan(run, runbook: name, subject: subject, at: self.now)))
                self.log(
                    .warning,
                    "run_began",
                    "run \(run) of '\(name)' started: \(launch.reason)",
                    self.about(run.text)
                )
                self.requestDiagnosis(of: binding)
                self.nodeHealthTable.history.add(run, with: binding.parameters, in: binding.inventory, at: self.now)
            }
            await self.ended(run, of: name, outcome, boundTo: binding)
        } catch  where !isPersisted.load(ordering: .relaxed) {
            let reason = EngineError(describing: error).message
            self.log(
                .error,
                "start_failed",
                "'\(name)' could not start: \(reason)",
                [JSONMember("runbook", .string(name))]
            )
            self.inbox.yield(.event(.startFailed(runbook: name, subject: subject, reason: reason, at: self.now)))
        } catch {
            await self.stopped(run, of: name, EngineError(describing: error))
        }
    }

    /// Drives a run to its end.
    ///
    /// The requester of a manual run follows its progress.
    @discardableResult
    func drive(
        _ run: RunID,
        of runbook: String,
        for manualRun: ManualRun? = nil
    ) async -> Result<RunOutcome, EngineError> {
        let observer = self.observer(of: run, runbook, for: manualRun?.follower)
        do {
            let outcome = try await self.engine.drive(
                run,
                observer: observer,
                despiteDoubt: manualRun?.isAnyway ?? false,
                waitsForLock: self.waits(of: run)
            )
            await self.ended(run, of: runbook, outcome, wasSeen: observer.isFollowed)
            return .success(outcome)
        } catch {
            let reason = EngineError(describing: error)
            await self.stopped(run, of: runbook, reason)
            return .failure(reason)
        }
    }

    private func observer(of run: RunID, _ runbook: String, for follower: RunFollower? = nil) -> GateWatcher {
        self.metrics.expectRuns(of: runbook, cluster: self.label)
        return GateWatcher(
            follower: follower,
            reporter: self,
            base: self.dependencies.observer(run),
            metrics: self.metrics,
            changed: self.waits(of: run),
            yields: { self.inbox.yield(.event(.runYields(run, locks: $0, at: self.now))) },
            acted: { self.inbox.yield(.event(.runChanged(run, $0, at: self.now))) },
            doubted: { self.inbox.yield(.doubted(run)) },
            delivered: { self.record($1, of: run) }
        )
    }

    /// Reports to the monitor that a run waits in doubt.
    func notifyOfDoubts(of run: RunID) async {
        guard let doubt = await self.engine.openDoubts(of: run).first else {
            return
        }
        let place = doubt.target.map { " on \($0)" } ?? ""
        let name = try? await self.engine.reach(run).machine().name(ofPlace: doubt.step.stepName.text)
        let parts = Briefing(
            error: "The result of \(name ?? "a command")\(place) is in doubt (\(doubt.reason))",
            request: await self.bindingRemarks(of: run).request,
            command: "Check whether the command took effect, then record that: \(doubt.settleCommand(in: run))"
        )
        self.inbox.yield(.event(.runInDoubt(run, parts, at: self.now)))
    }

    /// Returns the remarks that need no journal, or none if the store cannot be read.
    private func bindingRemarks(of run: RunID) async -> RunRemarks {
        (try? await self.engine.store.binding(of: run)).map { RunRemarks(of: $0) } ?? RunRemarks()
    }

    /// Returns a callback that reports when a run starts and stops waiting for operators or a lock.
    private func waits(of run: RunID) -> @Sendable (Bool) -> Void {
        { isWaiting in self.inbox.yield(.event(.runWaits(run, isWaiting, at: self.now))) }
    }

    private func ended(
        _ run: RunID,
        of runbook: String,
        _ outcome: RunOutcome,
        wasSeen: Bool = false,
        boundTo binding: RunBinding? = nil
    ) async {
        var remarks = await self.engine.remarks(of: run, boundTo: binding)
        (remarks.wasSeen, remarks.isAdHoc) = (wasSeen, runbook == Plan.adHocRunbook)
        let hasLeftDoubt = await self.engine.hasLeftDoubt(run)
        self.metrics.ended(runbook, outcome, cluster: self.label)
        self.log(.warning, "run_ended", "run \(run) ended as \(outcome.rawValue)", self.about(run.text))
        self.inbox.yield(.event(.runEnded(run, outcome, remarks, hasLeftDoubt: hasLeftDoubt, at: self.now)))
    }

    private func stopped(_ run: RunID, of runbook: String, _ reason: EngineError) async {
        self.metrics.ended(runbook, nil, cluster: self.label)
        self.log(.error, "run_stopped", "run \(run) was interrupted: \(reason.message)", self.about(run.text))
        var remarks = await self.bindingRemarks(of: run)
        remarks.interruption = reason.message
        self.inbox.yield(.event(.runEnded(run, nil, remarks, at: self.now)))
    }
}
