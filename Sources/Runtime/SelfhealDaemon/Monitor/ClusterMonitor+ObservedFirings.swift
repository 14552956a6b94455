// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Logging
import Monitoring
import SelfhealEngine

/// Records the runs that `autonomy: observe` did not start, for `selfheal report --since`.
extension ClusterMonitor {
    func queueIfObserved(_ decision: Decision) {
        guard decision.kind == .observed else {
            return
        }
        self.health.update {
            $0.observedFirings = $0.observedFirings.suffix(Engine.observedFiringLimit - 1) + [decision]
        }
    }

    /// Stores the queued firings in one write.
    func persistObservedFirings() async {
        var firings: [Decision] = []
        self.health.update { swap(&firings, &$0.observedFirings) }
        guard !firings.isEmpty else {
            return
        }
        do {
            try await self.engine.addObservedFirings(firings, in: self.scope)
        } catch {
            let reason = EngineError(describing: error).message
            self.log(.error, "store", "cannot store the firings under 'autonomy: observe': \(reason)")
        }
    }
}
