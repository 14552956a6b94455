// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Logging
import Monitoring
import RunVocabulary
import SelfhealConfiguration
import SelfhealEngine
import WatchSettings

/// Handles a store that fails or hangs, in which case the daemon could monitor but never act.
extension Daemon {
    private static let stallCheckInterval = Milliseconds(500)

    /// The reason that the store counts as hung, or `nil`.
    var stallProblem: String? {
        self.health.now.stalledSince.map { _ in
            "a write to the store has taken more than \(self.dependencies.writeTimeLimit)"
        }
    }

    /// Pages while a write hangs; it uses nothing that waits for the store.
    func watchStore() async {
        self.pages.resolve(.start, "The daemon has started.")
        var known: (write: Int?, since: Instant, checks: Int) = (nil, self.now, 0)
        while await self.dependencies.healthClock.sleep(for: Self.stallCheckInterval) {
            let write = self.engine.currentStoreWrite
            known = write != nil && write == known.write ? (write, known.since, known.checks + 1) : (write, self.now, 0)
            // Checks are counted instead of the time, so that a pause of the whole process is not taken for a hang.
            let isStalled = Self.stallCheckInterval * known.checks >= self.dependencies.writeTimeLimit
            self.health.update { $0.stalledSince = isStalled ? known.since : nil }
            guard let problem = self.stallProblem else {
                // A write that hung and then failed is reported by the exit, and resolved by the next daemon.
                if self.engine.storeFailure == nil {
                    self.pages.resolve(.stall, "The store accepts writes again.")
                    self.problemReports.add(.clear(DaemonProblem.storeStall, "The store accepts writes again."))
                }
                continue
            }
            let text =
                "The daemon cannot heal or accept alerts, because \(problem). "
                + "Check the disk or the database of the store."
            if self.pages.open(.stall, text) {
                self.log(.error, "store_stalled", text)
                let paged = self.engine.configuration.daemonChannels
                self.problemReports.add(.raise(DaemonProblem.storeStall, .critical, text, avoiding: paged))
            }
        }
    }

    /// Resolves the page of an earlier exit once this daemon has kept running, so that a crash loop pages once.
    func resolveEarlierExit() async {
        let hasKeptRunning = (try? await Task.sleep(for: DirectPages.stableTime.duration, clock: .continuous)) != nil
        if hasKeptRunning, self.engine.storeFailure == nil {
            self.pages.resolve(.exit, "The daemon has restarted.")
        }
    }

    /// Returns whether the store has failed.
    ///
    /// If so, it gives up, because the store accepts no writes until it is reopened.
    func exitIfStoreFailed() async -> Bool {
        guard let reason = self.engine.storeFailure else {
            return false
        }
        self.health.update { $0.failure = reason }
        guard !self.engine.hasLostSharedStore else {
            // The daemon restarts as a follower, which pages if the outage lasts.
            await self.dependencies.giveUp(reason)
            return true
        }
        self.log(.error, "store", "The daemon is exiting, because it cannot write to the store: \(reason)")
        await self.engine.finishDeliveries(within: DirectPages.exitTimeout)
        await self.dependencies.giveUp(reason)
        return true
    }
}
