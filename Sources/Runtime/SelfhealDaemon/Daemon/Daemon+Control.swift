// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Monitoring
import RunPlan
import RunVocabulary
import SelfhealEngine
import SystemIO

/// Passes operators' requests from the engine to the monitor.
extension Daemon {
    func listen() {
        let inbox = self.inbox
        let clock = self.engine.clock
        var monitor =
            AttachedDaemon(
                explain: { runbook in
                    await withCheckedContinuation { asker in
                        // A daemon that is shutting down will not reply, so the caller must not wait.
                        if case .enqueued = inbox.yield(.why(runbook, asker)) {
                            return
                        }
                        asker.resume(returning: nil)
                    }
                },
                admit: { run in
                    await withCheckedContinuation { asker in
                        if case .enqueued = inbox.yield(.admit(run, asker)) {
                            return
                        }
                        asker.resume(returning: "the daemon is shutting down")
                    }
                },
                connectivityProblem: { [daemonHealth = self.daemonHealth] in await daemonHealth.connectivityProblem() },
                changed: { freeze, person in
                    let event =
                        freeze.map { MonitorEvent.froze($0, at: clock.now) } ?? .thawed(by: person, at: clock.now)
                    inbox.yield(.event(event))
                },
                settled: { inbox.yield(.event(.runSettled($0, at: clock.now))) },
                watches: { [current = self.current] plan in
                    (current.watched.map(\.plan) + current.loaded.filter { $0.scope == nil }.map(\.plan)).contains {
                        $0.digest == plan.digest
                    }
                },
                nextRun: self.dependencies.nextRun,
                execute: { run in
                    if case .enqueued = inbox.yield(.hand(run)) { true } else { false }
                }
            )
        monitor.homes = { [current = self.current] in current.homes }
        monitor.runbooks = { [current = self.current] in current.loaded }
        monitor.health = { [metrics = self.metrics] in metrics.health }
        self.engine.attach(monitor, as: self.scope)
    }
}
