// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Logging
import Monitoring
import RunPlan
import RunVocabulary
import SelfhealConfiguration
import SelfhealEngine

/// Handles an inventory that has lost nodes, or whose source has failed.
extension Daemon {
    /// Reads the state of node discovery, without blocking.
    package struct DiscoveryStatus: Sendable {
        /// Returns the current failures.
        let problems: @Sendable () -> [String]
        /// Returns the voters that stay in the inventory although their sources no longer list them.
        let missingVoters: @Sendable () -> [String]
        /// Returns the nodes that were dropped since the last call.
        let takeDropped: @Sendable () -> [String]

        package init(
            problems: @escaping @Sendable () -> [String],
            missingVoters: @escaping @Sendable () -> [String],
            takeDropped: @escaping @Sendable () -> [String]
        ) {
            self.problems = problems
            self.missingVoters = missingVoters
            self.takeDropped = takeDropped
        }
    }

    /// Notifies operators of nodes that were dropped while they were not up, and of changes to the missing voters.
    func reportVanishedNodes(known: inout [String]?) async {
        guard let discovery = self.dependencies.discovery else {
            return
        }
        if case let dropped = discovery.takeDropped(), !dropped.isEmpty {
            let (health, inventory) = (self.nodeHealthTable.all, self.engine.configuration.spanningInventory)
            let lost = dropped.filter { health[$0] != .up }.map { NodeName($0) }
                .filter { inventory[$0].map { $0.monitor != nil } ?? true }
            if !lost.isEmpty {
                let text =
                    "Discovery no longer lists these nodes, which were down or unknown: \(lost.abbreviatedList). "
                    + "They are no longer monitored or healed; check that they were meant to be removed."
                self.log(.warning, "discovery", text)
                self.raise(DaemonProblem.droppedNodes, .warning, text)
            }
        }
        let voters = discovery.missingVoters()
        guard voters != known else {
            return
        }
        known = voters
        guard !voters.isEmpty else {
            return self.clear(DaemonProblem.missingVoters, "Discovery lists all voters again.")
        }
        let text =
            "Discovery no longer lists these voters: \(voters.map { NodeName($0) }.abbreviatedList). They stay in the "
            + "inventory and count towards the quorum. If they have left the ensemble, add them to 'retired' under 'discover'."
        self.log(.warning, "discovery", text)
        self.raise(DaemonProblem.missingVoters, .warning, text)
    }

    /// Notifies operators once when node discovery starts to fail, and once when it works again.
    func reportDiscovery(wasFailing: inout Bool) async {
        let problems = self.dependencies.discovery?.problems() ?? []
        defer { wasFailing = !problems.isEmpty }
        guard !problems.isEmpty else {
            if wasFailing {
                self.log(.info, "discovery", "node discovery works again")
            }
            return self.clear(DaemonProblem.discovery, "Node discovery works again.")
        }
        // The text can change with every attempt, so only the first is reported.
        guard !wasFailing else {
            return
        }
        let text = problems.joined(separator: "\n")
        self.log(.warning, "discovery", text)
        self.raise(DaemonProblem.discovery, .warning, text)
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
