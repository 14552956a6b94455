// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import Monitoring
package import RunStorage
package import RunVocabulary

/// Keeps the history of the nodes in the daemon's state; only one task writes it.
extension Store {
    package func history(of node: NodeName) async throws -> NodeHistory {
        try await self.value(for: StateKeys.nodeHistory(NodeHistoryBucket.number(of: node)))?[node] ?? NodeHistory()
    }

    /// Changes one bucket, and writes it if it differs.
    package func changeNodeHistory(bucket number: Int, _ change: (inout NodeHistoryBucket) -> Void) async throws {
        let old = try await self.value(for: StateKeys.nodeHistory(number)) ?? NodeHistoryBucket()
        var new = old
        change(&new)
        if new != old {
            try await self.set(StateKeys.nodeHistory(number), to: new)
        }
    }

    /// Returns the times in which a daemon was monitoring, oldest first.
    package func observedPeriods() async throws -> [ObservedPeriod] {
        try await self.value(for: StateKeys.observedPeriods) ?? []
    }

    package func extendObservedPeriods(by period: ObservedPeriod) async throws {
        try await self.set(StateKeys.observedPeriods, to: period.appended(to: self.observedPeriods()))
    }
}
