// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Logging
import Monitoring
import Outbox
import ProblemTracking
import RunPlan
import RunPorts
import RunVocabulary
import SelfhealConfiguration
import SelfhealEngine

/// Executes the effects of the monitor machine.
extension ClusterMonitor {
    func perform(_ effect: MonitorEffect, _ probeSources: ProbeSources, _ work: inout DiscardingTaskGroup) {
        switch effect {
        case .healthCheck(let node, let monitor):
            work.addTask(executorPreference: probeSources.executor) {
                await self.healthCheck(at: node, by: monitor, probeSources)
            }
        case .inspect(let node, let isForRepair):
            work.addTask(priority: .utility) { await self.inspect(node, isForRepair: isForRepair, probeSources) }
        // Start immediately, so that the run is persisted without waiting for another thread.
        case .start(let launch): work.addImmediateTask { await self.start(launch) }
        case .execute(let run):
            if let manualRun = self.manualRuns.take(run) {
                work.addTask { await self.execute(manualRun) }
            }
        case .decline(let run, let reason):
            let manualRun = self.manualRuns.take(run)
            if let manualRun {
                work.addTask { await self.decline(manualRun, reason) }
            }
            if let earlier = manualRun?.binding.restart?.run {
                self.log(.warning, "start_failed", "the request of run \(earlier) cannot start again: \(reason)")
                work.addTask { try? await self.engine.abandonRestart(of: earlier) }
            }
        case .accept(let runRequests):
            // Update this before handling anything else, so that pending occurrences do not count as handled.
            self.health.update { reading in
                reading.timesArriving += 1
                reading.arriving += runRequests.count
            }
            work.addTask { await self.accept(runRequests) }
        case .answer(let alerts, let text): work.addTask { await self.answer { try await $0.answer(alerts, text) } }
        case .record(let update):
            for notice in update.notices {
                self.logQueued(notice)
            }
            self.problemWriter.add(update, of: self)
        case .store(let nodes): self.problemWriter.add(nodes)
        case .note(let note):
            self.log(note)
            self.metrics.noted(note)
            switch note {
            case .cleared(let run, let what):
                work.addTask { await self.notify(run, ofResolution: what) }
            case .withdrawn(let run, let reason): work.addTask { await self.withdraw(run, because: reason) }
            case .expired(let alerts, _, _): work.addTask { await self.answer { try await $0.expire(alerts) } }
            case .backInService(let nodes): work.addTask { await self.forgetLapsedHolds(on: nodes) }
            default: break
            }
        case .decided(let decision):
            self.queueIfObserved(decision)
            let level: Logger.Level = decision.kind == .quiet || decision.kind == .holding ? .info : .warning
            self.log(
                level,
                "decision",
                "\(decision.runbook): \(decision.kind.word): \(decision.reason)",
                [JSONMember("runbook", .string(decision.runbook)), JSONMember("kind", .string(decision.kind.rawValue))]
            )
        }
    }

    /// Releases the flush of the new alerts for which no run or answer is about to be persisted.
    func releaseFlush(of alerts: [AcceptedAlert], unlessAnsweredBy effects: [MonitorEffect]) {
        let answered = effects.flatMap { effect -> [Int64] in
            switch effect {
            case .start(let launch): launch.alert.map { [$0.number] } ?? []
            case .answer(let alerts, _): alerts
            default: []
            }
        }
        self.engine.leaveWaiting(alerts.filter { !answered.contains($0.number) })
    }

    /// Persists an answer.
    ///
    /// If that fails, the next daemon reevaluates the alert and reaches the same answer.
    private func answer(by write: (Engine) async throws -> Void) async {
        do {
            try await write(self.engine)
        } catch {
            self.log(
                .error,
                "store",
                "cannot store the result of an alert: \(EngineError(describing: error))"
            )
        }
    }

    private func forgetLapsedHolds(on nodes: [NodeName]) async {
        do {
            try await self.engine.holds.forgetLapsedHolds(on: nodes)
        } catch {
            self.log(.error, "store", "cannot store the holds: \(EngineError(describing: error))")
        }
    }

    private func notify(_ run: RunID, ofResolution what: String) async {
        do {
            try await self.engine.notifyTriggerCleared(run, what: what)
        } catch {
            let message = "run \(run) was not notified that its trigger has resolved: \(EngineError(describing: error))"
            self.log(.warning, "store", message, self.about(run.text))
        }
    }

    /// Cancels a run whose cause is over.
    ///
    /// If that fails, the monitor still refuses every approval of the run.
    private func withdraw(_ run: RunID, because reason: String) async {
        do {
            try await self.engine.withdraw(run, because: reason)
        } catch {
            self.log(
                .error,
                "store",
                "run \(run) was not cancelled: \(EngineError(describing: error))",
                self.about(run.text)
            )
        }
    }
}
