// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Logging
import Monitoring
import RunPlan
import RunVocabulary
import SelfhealEngine

/// Handles an inventory that has lost many of its nodes, or whose source has failed.
extension Daemon {
    /// Notifies operators once when node discovery starts to fail, and once when it works again.
    func reportDiscovery(wasFailing: inout Bool) async {
        let problems = self.dependencies.source?.discoveryProblems() ?? []
        guard problems.isEmpty == wasFailing else {
            return
        }
        wasFailing.toggle()
        guard !problems.isEmpty else {
            self.log(.info, "discovery", "node discovery works again")
            return await self.resolve(DaemonProblem.discovery, "Node discovery works again.")
        }
        let text = problems.joined(separator: "\n")
        self.log(.warning, "discovery", text)
        await self.deliver(
            MonitorNotice(severity: .warning, runbook: nil, message: text, incident: DaemonProblem.discovery)
        )
    }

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
