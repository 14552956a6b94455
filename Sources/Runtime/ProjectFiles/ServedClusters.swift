// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
package import RunPlan
import RunVocabulary
import RunbookSource
package import SelfhealConfiguration
import SelfhealEngine

/// The clusters in which the daemon watches one runbook.
package struct ServedClusters {
    /// The configuration with each of these clusters selected.
    ///
    /// If the runbook fits none, it holds the closest one, whose preflight checks then report the reason.
    package private(set) var configurations: [SelfhealConfiguration] = []
    /// A message for each cluster that has nodes for the runbook but does not fit it.
    package private(set) var omissions: [String] = []

    /// A runbook with `cluster` selectors or without targets is watched once, as a runbook of the default cluster.
    ///
    /// One that only clusters list is served in exactly those. With `isManual`, the lists of manual runbooks count too.
    package init(
        of plan: Plan,
        in file: RunbookFile,
        _ configuration: SelfhealConfiguration,
        incomplete: [IncompleteChannel] = [],
        isManual: Bool = false
    ) {
        let selections = plan.allSelections
        if !plan.spansClusters,
            let names = configuration.clusters(listing: file.file.path, isWatched: isManual ? nil : true),
            !names.isEmpty
        {
            self.configurations = configuration.perCluster.filter { names.contains($0.inventory.clusterName) }
            return
        }
        guard configuration.hasSeveralClusters, plan.isWatchedInEachCluster else {
            self.configurations = [configuration.selecting(home: nil) ?? configuration]
            return
        }
        let candidates = configuration.perCluster.filter { candidate in
            candidate.inventory.nodes.contains { node in selections.contains { $0.maySelect(node) } }
        }
        for candidate in candidates {
            let mismatches = RunbookFit.mismatches(
                of: WatchRules.asked(plan, in: candidate),
                in: file,
                requestedBy: Engine.daemonName,
                candidate,
                incomplete: incomplete
            )
            if let error = mismatches.first(where: { $0.severity == .error }) {
                let name = candidate.inventory.clusterName
                self.omissions.append("'\(plan.runbook)' is not watched in cluster \(name): \(error.message)")
            } else {
                self.configurations.append(candidate)
            }
        }
        if self.configurations.isEmpty {
            let closest = candidates.first ?? configuration.perCluster.first { !$0.isUndeclared }
            (self.configurations, self.omissions) = ([closest ?? configuration], [])
        }
    }
}

extension Plan {
    var isWatchedInEachCluster: Bool {
        !self.spansClusters && !self.allSelections.isEmpty
    }
}

extension Selection {
    /// Whether some values of the parameters select the node.
    fileprivate func maySelect(_ node: Node) -> Bool {
        let datacenter = self.datacenter?.cel.soleLiteral
        return (self.role.map(node.roles.contains) ?? true) && (datacenter.map { $0 == node.datacenter } ?? true)
            && (self.computedNodes != nil || self.nodes?.contains(node.name) ?? true)
    }
}
