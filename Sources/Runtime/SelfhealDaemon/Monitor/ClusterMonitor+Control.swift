// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Monitoring
import ProblemTracking
import RunPlan
import RunVocabulary
import SelfhealEngine

/// Passes operators' requests from the engine to the monitor.
extension ClusterMonitor: AttachedMonitor {
    var clusterKeys: [String?] {
        self.current.homes
    }

    func explain(_ runbook: String?) async -> String? {
        await self.request(orIfStopped: nil) { .why(runbook, $0) }
    }

    func triggers() async -> [TriggerStatus] {
        await self.request(orIfStopped: []) { .triggers($0) }
    }

    func answers(to webhook: Alert) async -> [String] {
        await self.request(orIfStopped: []) { .answers(toWebhook: webhook, $0) }
    }

    func admit(_ run: RunID) async -> String? {
        await self.request(orIfStopped: "the daemon is shutting down") { .admit(run, $0) }
    }

    var problems: [ProblemStatus] {
        self.health.now.problems
    }

    var hasOutage: Bool {
        self.problems.contains { [.node, .symptom].contains($0.key.source) && $0.state != .delayed }
    }

    var waitingAlerts: Int {
        self.health.now.waitingAlerts
    }

    func close(problem id: String, by person: PersonName, because reason: String) async -> String? {
        let refusal: String? = await self.request(orIfStopped: "the daemon is shutting down") {
            .close(problem: id, by: person, because: reason, $0)
        }
        await self.problemWriter.flush()
        return refusal
    }

    /// Waits until the problems are stored as the events so far have left them.
    func flushProblems() async {
        _ = await self.request(orIfStopped: String?.none) { .barrier($0) }
        await self.problemWriter.flush()
    }

    func connectivityProblem() async -> String? {
        await self.health.connectivityProblem()
    }

    func freezeChanged(to freeze: Freeze?, by person: PersonName) {
        self.inbox.yield(.event(freeze.map { .froze($0, at: self.now) } ?? .thawed(by: person, at: self.now)))
    }

    func holdsChanged(to holds: [Hold]) {
        self.inbox.yield(.event(.holdsChanged(holds, at: self.now)))
    }

    func settled(_ run: RunID) {
        self.inbox.yield(.event(.runSettled(run, at: self.now)))
    }

    func watches(_ plan: Plan) -> Bool {
        // The site may have replaced the autonomy, which does not matter to a manual run.
        var chosen = plan
        chosen.autonomy = self.current.watched.first { $0.plan.runbook == plan.runbook }?.plan.autonomy ?? plan.autonomy
        return self.current.watched.contains { $0.plan.digest == chosen.digest }
            || self.current.loaded.contains {
                $0.scope == nil && ($0.manualScope ?? self.scope) == self.scope && $0.plan.digest == plan.digest
            }
    }

    func submit(_ run: ManualRun) -> Bool {
        if case .enqueued = self.inbox.yield(.manualRun(run, waits: Self.cleanupWaits)) { true } else { false }
    }

    /// Returns the reply of the monitor's task, or `fallback` if the task has ended and will not reply.
    private func request<Reply: Sendable>(
        orIfStopped fallback: Reply,
        _ input: (CheckedContinuation<Reply, Never>) -> Input
    ) async -> Reply {
        await withCheckedContinuation { caller in
            if case .enqueued = self.inbox.yield(input(caller)) {
                return
            }
            caller.resume(returning: fallback)
        }
    }
}
