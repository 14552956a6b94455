// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Logging
import Monitoring
import RunPlan
import RunVocabulary
import SelfhealEngine

/// Handles a configuration that has lost many of its nodes.
extension Daemon {
    /// Freezes after a reload that removed many nodes, so that triggers do not act on half a cluster.
    func compareNodes() async -> Freeze? {
        do {
            return try await self.engine.compareNodes()
        } catch {
            self.log(
                .error,
                "store",
                "cannot compare the nodes with the previous configuration: \(EngineError(describing: error).message)"
            )
            return nil
        }
    }
}
