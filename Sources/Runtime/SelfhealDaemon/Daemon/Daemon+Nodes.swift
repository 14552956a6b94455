// Selfheal
// SPDX-License-Identifier: Apache-2.0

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
            self.log(.error, "store", "the nodes cannot be compared: \(EngineError(describing: error).message)")
            return nil
        }
    }

    static func notice(of freeze: Freeze) -> MonitorNotice {
        let text = "Everything is frozen: \(freeze.because). 'selfheal unfreeze' lifts it."
        return MonitorNotice(severity: .critical, runbook: nil, message: text)
    }
}
