// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Monitoring
import ProblemTracking
import RunStorage
package import RunVocabulary
import SelfhealConfiguration
import Synchronization
import SystemIO

/// Converts the older runs in the background; until then, each reader converts a run in memory.
extension Engine {
    /// The number of runs that share one reading of the audit log.
    private static let conversionBatch = 200

    /// Starts the conversion, unless it has started; a later engine continues one that is cut short.
    package func startConversion() {
        self.conversion.withLock { task in
            // A failed write shows as the store's fault.
            task = task ?? Task(priority: .background) { try? await self.convertOlderRuns() }
        }
    }

    /// Gives the conversion some time to finish, and then stops it.
    package func endConversion(within time: Milliseconds = .zero) async {
        guard let task = self.conversion.withLock({ $0.take() }) else {
            return
        }
        let timer = Task { [end = self.clock.now + time] in
            await self.clock.sleep(until: end)
            task.cancel()
        }
        _ = await task.value
        timer.cancel()
    }

    private func convertOlderRuns() async throws {
        guard try await self.store.value(for: StateKeys.hasAllDecisions) != true else {
            return
        }
        let keys = self.auditTrail.keys
        var urgent = try await self.store.runs(.unfinished).map { RunID($0.id) }
        urgent += try await self.holds.withDrains().compactMap(\.run)
        for scope in self.configuration.monitorScopes {
            urgent += try await self.problems(in: scope)?.problems.flatMap { $0.endedRuns.map(\.run) } ?? []
        }
        for run in urgent where !Task.isCancelled {
            // A run that cannot be read is reported when it is driven or shown.
            if (try? await self.store.lacksDecisions(run)) == true {
                try? await self.store.convert([self.store.run(run.text).summary], audit: keys)
            }
        }
        var before: String?
        while case let runs = try await self.store.runs(.withoutDecisions(before: before, limit: Self.conversionBatch)),
            let last = runs.last
        {
            try await self.store.convert(runs, audit: keys)
            try Task.checkCancellation()
            before = last.id
        }
        try await self.store.set(StateKeys.hasAllDecisions, to: true)
    }
}
