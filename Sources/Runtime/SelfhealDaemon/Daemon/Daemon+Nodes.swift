// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Logging
import Monitoring
import RunPlan
import RunVocabulary
import SelfhealEngine

/// A configuration that has lost many of its nodes.
extension Daemon {
    /// After a change: what starts by itself must not go by half of a cluster.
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

    static func notice(of freeze: Freeze) -> MonitorNotice {
        let text = "All automation is frozen: \(freeze.because). Run 'selfheal unfreeze' to lift the freeze."
        return MonitorNotice(severity: .critical, runbook: nil, message: text)
    }
}
