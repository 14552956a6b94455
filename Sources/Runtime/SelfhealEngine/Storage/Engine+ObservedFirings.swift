// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import Monitoring
package import RunStorage
import RunVocabulary

/// Keeps the firings that would have started a run without `autonomy: observe`, for reports.
extension Engine {
    /// The number of firings that each monitor keeps; the oldest is dropped first.
    package static let observedFiringLimit = 500
    /// The bytes of a firing's reason that are kept, so that all firings fit into one stored value.
    private static let observedReasonLimit = 500

    /// Stores further firings, each with its trigger as its reason; calls for one monitor must not overlap.
    package func addObservedFirings(_ firings: [Decision], in scope: MonitorScope) async throws {
        let new = firings.map { firing in
            var firing = firing
            let trigger = firing.reason.replacing("; \(Decision.observationText)", with: "")
            firing.reason = String(decoding: trigger.printable.utf8.prefix(Self.observedReasonLimit), as: UTF8.self)
            return firing
        }
        let all = try await self.store.observedFirings(in: scope) + new
        try await self.store.set(StateKeys.observedFirings(scope), to: Array(all.suffix(Self.observedFiringLimit)))
    }
}

extension Store {
    /// Returns a monitor's firings that `autonomy: observe` kept from starting a run, oldest first.
    package func observedFirings(in scope: MonitorScope) async throws -> [Decision] {
        try await self.value(for: StateKeys.observedFirings(scope)) ?? []
    }
}
