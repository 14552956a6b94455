// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Logging
import Monitoring
import RunStorage
import RunVocabulary
import SelfhealEngine

/// Stores the history of the nodes, and the times in which they were monitored.
extension Daemon {
    private static let historyPause = Duration.seconds(1)
    /// The time between two writes of the observed period, which is the most that a stop of the daemon loses.
    private static let periodPause = Milliseconds.seconds(30)
    /// A longer time between two rounds, such as that of a suspended machine, is a gap.
    private static let longestRound = Milliseconds.seconds(60)
    private static let historySweepPause = Milliseconds.minutes(60)

    func recordNodeHistory() async {
        let queue = self.nodeHealthTable.history
        var sweptAt: Instant?
        var stored: ObservedPeriod?
        var wasFailing = false
        while (try? await Task.sleep(for: Self.historyPause, clock: .continuous)) != nil {
            // Until each node has been probed, the stored health of some nodes is that of the previous daemon.
            let readings = self.monitors.filter { $0.scope != .spanning }.map(\.health.now)
            let now = self.now
            let isObserving = readings.allSatisfy { $0.hasProbedAllSinceStart && now <= $0.handled + Self.longestRound }
            let sweeps = sweptAt.map { $0 + Self.historySweepPause <= now } ?? true
            do {
                try await self.storeNodeEvents(sweeping: sweeps)
                sweptAt = sweeps ? now : sweptAt
                wasFailing = false
                guard isObserving, !self.nodeHealthTable.monitored.isEmpty else {
                    continue
                }
                let since = queue.period.flatMap { now <= $0.until + Self.longestRound ? $0.since : nil } ?? now
                let period = ObservedPeriod(since: since, until: now)
                queue.period = period
                if since < now, stored?.since != since || (stored?.until ?? now) + Self.periodPause <= now {
                    try await self.engine.store.extendObservedPeriods(by: period)
                    stored = period
                }
            } catch {
                if !wasFailing, !Task.isCancelled {
                    let reason = EngineError(describing: error).message
                    self.log(.error, "store", "cannot store the history of the nodes: \(reason)")
                }
                wasFailing = true
            }
        }
    }

    /// Writes the buckets that have events, or with `sweeping` also applies the limits to all others.
    private func storeNodeEvents(sweeping: Bool) async throws {
        let queue = self.nodeHealthTable.history
        let (entries, held) = queue.take()
        let (monitored, now) = (self.nodeHealthTable.monitored, self.now)
        let numbers = sweeping ? Array(0..<NodeHistoryBucket.count) : Array(entries.keys)
        for (index, number) in numbers.enumerated() {
            do {
                try Task.checkCancellation()
                try await self.engine.store.changeNodeHistory(bucket: number) { bucket in
                    for entry in entries[number] ?? [] {
                        bucket[entry.node].record(entry.event, at: entry.at)
                    }
                    if sweeping {
                        bucket.reconcile(monitored: monitored, held: held, at: now)
                    }
                    bucket.trim(at: now)
                }
            } catch {
                for unwritten in numbers[index...] {
                    queue.putBack(entries[unwritten] ?? [], in: unwritten)
                }
                throw error
            }
        }
    }
}
