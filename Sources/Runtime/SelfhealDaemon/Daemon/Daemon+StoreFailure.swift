// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Logging
import Monitoring
import RunVocabulary
import SelfhealEngine

/// Exits after a store failure.
///
/// The store accepts no writes until it is reopened, so the daemon could monitor but never act.
extension Daemon {
    /// The time allowed for notifying operators before the daemon exits.
    private static let exitNoticeTimeout = Milliseconds.seconds(20)

    /// Returns whether the store has failed.
    ///
    /// If so, it notifies operators and exits, so that the service manager restarts the daemon.
    func exitIfStoreFailed() async -> Bool {
        guard let reason = self.engine.storeFailure else {
            return false
        }
        self.health.update { $0.failure = reason }
        guard !self.engine.hasLostSharedStore else {
            // The daemon restarts as a follower, which pages if the outage lasts.
            self.dependencies.giveUp(reason)
            return true
        }
        let text = "The daemon is exiting, because it cannot write to the store: \(reason)"
        self.log(.error, "store", text)
        await self.notify(MonitorNotice(severity: .critical, runbook: nil, message: text))
        await self.engine.finishDeliveries(within: Self.exitNoticeTimeout)
        self.dependencies.giveUp(reason)
        return true
    }
}
