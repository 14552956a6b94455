// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunExecutor
import RunStorage

extension Engine {
    /// Counts the runs that are unfinished or have ended in doubt, for every such state.
    package func openRunCounts() async throws -> [String: Int] {
        let endedInDoubt = RunState.endedInDoubt.rawValue
        var counts = [endedInDoubt: try await self.store.runs(.inState(endedInDoubt)).count]
        let unfinished = try await self.store.runs(.unfinished)
        for state in RunFilter.unfinishedStates {
            counts[state] = unfinished.filter { $0.state == state }.count
        }
        return counts
    }
}
