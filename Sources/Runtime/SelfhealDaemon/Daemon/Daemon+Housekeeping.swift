// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Logging
import Monitoring
import RunStorage
import RunVocabulary
import SelfhealConfiguration
import SelfhealEngine
import WatchSettings

/// Prunes old runs in small steps, according to `retention:`.
extension Daemon {
    /// The intervals between sweeps, and between the steps of one sweep.
    private static let sweepPause = Duration.seconds(3_600)
    private static let stepPause = Duration.milliseconds(50)
    /// The maximum number of steps per sweep.
    ///
    /// The rest waits for the next one.
    private static let stepLimit = 20_000

    func pruneOldRuns() async {
        while !Task.isCancelled {
            await self.sweep()
            // A changed retention setting takes effect within the hour.
            try? await Task.sleep(for: Self.sweepPause, clock: .continuous)
        }
    }

    private func sweep() async {
        var count = 0
        do {
            try await self.engine.pruneOutbox()
            for _ in 0..<Self.stepLimit where !Task.isCancelled {
                let slice = try await self.engine.pruneSomeRuns()
                count += slice.forgotten.count
                guard !slice.isDone else {
                    break
                }
                try? await Task.sleep(for: Self.stepPause, clock: .continuous)
            }
        } catch {
            self.log(.error, "store", "cannot prune old runs: \(EngineError(describing: error))")
        }
        if count > 0 {
            let rule = self.engine.configuration.watch.retention.text
            self.log(.info, "forgotten", "pruned \(count.counted("run")) according to 'retention': \(rule)")
        }
    }
}
