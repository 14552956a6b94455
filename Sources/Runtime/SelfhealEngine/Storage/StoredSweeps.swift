// Selfheal
// SPDX-License-Identifier: Apache-2.0

import HostCommands
package import RunStorage
package import RunVocabulary

/// The store's data about runs, for sweeping receipts.
package struct StoredSweeps: SweepRecords {
    private let store: any Store

    package init(store: any Store) {
        self.store = store
    }

    package func lastSweep(at place: String) async throws -> Instant? {
        try await self.store.value(for: StateKeys.lastSweep(at: place)).map { Instant(milliseconds: $0) }
    }

    package func noteSweep(at place: String, _ moment: Instant) async throws {
        try await self.store.set(StateKeys.lastSweep(at: place), to: moment.milliseconds)
    }

    /// Returns the ended runs.
    ///
    /// An unknown run does not count, because a copy of the store may be driving it.
    package func ended(_ runs: [RunID], before moment: Instant) async throws -> [RunID] {
        var ended: [RunID] = []
        for run in runs {
            let known = try await self.store.runs(.identifierPrefix(run.text)).first { $0.id == run.text }
            let end =
                if let known {
                    known.outcome == nil ? nil : known.updatedAt
                } else {
                    try await self.store.endOfPrunedRun(run.text)
                }
            if let end, end <= moment.milliseconds {
                ended.append(run)
            }
        }
        return ended
    }
}
