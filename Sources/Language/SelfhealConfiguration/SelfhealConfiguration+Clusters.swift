// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunPlan
import RunVocabulary
import WatchSettings

/// Selects among the clusters of a configuration.
extension SelfhealConfiguration {
    /// A name that no cluster with nodes has.
    package struct UnknownCluster: Error, Hashable {
        package let message: String
    }

    /// The default cluster, and then the others that have nodes, by name.
    ///
    /// Setting it selects the first.
    package var clusters: [Inventory] {
        get { ([self.inventory] + self.unselected).sorted { $0.home ?? "" < $1.home ?? "" } }
        set { (self.inventory, self.unselected) = (newValue.first ?? self.inventory, Array(newValue.dropFirst())) }
    }

    package var hasSeveralClusters: Bool {
        !self.unselected.isEmpty
    }

    /// Whether the selected cluster is a default one without nodes, which only owns the runs of no single cluster.
    package var isUndeclared: Bool {
        self.hasSeveralClusters && self.inventory.home == nil && self.inventory.nodes.isEmpty
    }

    /// The names of the clusters in which a run can have targets.
    package var declaredClusters: [String] {
        self.perCluster.filter { !$0.isUndeclared }.map(\.inventory.clusterName)
    }

    /// The selected cluster with the nodes of all clusters.
    package var spanningInventory: Inventory {
        self.inventory.spanning(self.clusters)
    }

    /// Returns the inventory that a run of the plan in the selected cluster keeps.
    package func inventory(for plan: Plan) -> Inventory {
        self.hasSeveralClusters && plan.spansClusters ? self.spanningInventory : self.inventory
    }

    /// Returns the configuration with the cluster of this ``Inventory/home`` selected, or `nil` if there is none.
    package func selecting(home: String?) -> SelfhealConfiguration? {
        guard home != self.inventory.home else {
            return self
        }
        guard let index = self.unselected.firstIndex(where: { $0.home == home }) else {
            return nil
        }
        var copy = self
        (copy.inventory, copy.unselected[index]) = (self.unselected[index], self.inventory)
        copy.watch.load = self.loadRules[copy.inventory.clusterName]
        copy.clusterValues = self.valuesByCluster[copy.inventory.clusterName] ?? copy.clusterValues
        return copy
    }

    /// Returns the configuration with the cluster of this name or key selected; `nil` keeps the selection.
    package func selecting(_ name: String?) throws(UnknownCluster) -> SelfhealConfiguration {
        guard let name else {
            return self
        }
        let entry = self.inventory.clusters?.first { $0.key == name }
        let clusters = self.clusters
        let found =
            clusters.first { $0.clusterName == name } ?? clusters.first { $0.home != nil && $0.home == entry?.name }
        guard let found, let selected = self.selecting(home: found.home) else {
            let problem = entry == nil ? "there is no cluster '\(name)'" : "the cluster '\(name)' has no nodes"
            let known = self.declaredClusters.joined(separator: ", ")
            throw UnknownCluster(message: "\(problem); available clusters: \(known)")
        }
        return selected
    }

    /// The configuration once for each cluster, in the order of ``clusters``.
    package var perCluster: [SelfhealConfiguration] {
        self.clusters.compactMap { self.selecting(home: $0.home) }
    }

    /// Returns the nodes of the clusters that the inventory does not include.
    package func nodes(outside inventory: Inventory) -> [Node] {
        let included = (inventory.members ?? [inventory]).map(\.home)
        return self.clusters.filter { !included.contains($0.home) }.flatMap(\.nodes)
    }
}

extension SelfhealConfiguration {
    /// Returns whether any cluster has a node of that name.
    package func hasNode(named name: String) -> Bool {
        self.clusters.contains { $0.nodes.contains { $0.name.text == name } }
    }
}
