// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// The nodes that the `cluster` key of a selector stands for.
package enum ClusterScope: Hashable, Sendable {
    case all
    /// The cluster with this ``Inventory/home``.
    case cluster(String?)
    /// The nodes of one cluster in one datacenter.
    case datacenter(String, cluster: String?)
    /// No nodes, because the name is a datacenter that the clusters with these names share.
    case ambiguous([String])

    /// The value of `cluster` that selects from all clusters.
    package static let wildcard = "*"

    package func contains(_ node: Node) -> Bool {
        switch self {
        case .all: true
        case .cluster(let cluster): node.cluster == cluster
        case .datacenter(let datacenter, let cluster): node.cluster == cluster && node.datacenter == datacenter
        case .ambiguous: false
        }
    }
}

/// Lets one run address the nodes of several clusters, while quorums, ids and credentials stay per cluster.
extension Inventory {
    /// Returns this inventory with the nodes of all the clusters, which must include this one.
    package func spanning(_ clusters: [Inventory]) -> Inventory {
        guard clusters.count > 1 else {
            return self
        }
        var all = self
        all.nodes = clusters.flatMap(\.nodes)
        all.members = clusters.map { cluster in
            var member = cluster
            member.nodes = []
            return member
        }
        return all
    }

    /// Returns the inventory of the node's own cluster.
    package func cluster(of node: Node) -> Inventory {
        guard var member = self.members?.first(where: { $0.home == node.cluster }) else {
            return self
        }
        member.nodes = self.nodes.filter { $0.cluster == node.cluster }
        return member
    }

    /// Returns the id of the node's own cluster.
    package func clusterID(of node: Node) -> String {
        self.members?.first { $0.home == node.cluster }?.clusterID ?? self.clusterID
    }

    /// Returns the name of the cluster with this ``home``.
    package func name(ofCluster home: String?) -> String {
        home ?? self.members?.first { $0.home == nil }?.clusterName ?? self.clusterName
    }

    /// Resolves the `cluster` key of a selector, which is `nil` if the selector has none.
    ///
    /// A name that is not a cluster's is a datacenter, so the same runbook serves a site that lists both of its
    /// datacenters in one cluster. The datacenter's nodes with the role must belong to one cluster.
    package func scope(ofCluster name: String?, role: String?) -> ClusterScope {
        guard let name else {
            return .cluster(self.home)
        }
        guard name != ClusterScope.wildcard else {
            return .all
        }
        let entry = self.clusters?.first { $0.key == name } ?? self.clusters?.first { $0.name == name }
        let homes = (self.members ?? [self]).compactMap(\.home)
        if let home = [entry?.name, name].compactMap({ $0 }).first(where: homes.contains) {
            return .cluster(home)
        }
        let labelled = entry.flatMap { $0.datacenter.isEmpty ? nil : $0.datacenter }
        let datacenter = labelled ?? name
        let located = self.nodes.filter { $0.datacenter == datacenter && !datacenter.isEmpty }
        // The default cluster may be named after one of its datacenters, which then must not select the other one.
        if labelled == nil, !located.contains(where: { $0.cluster == nil }),
            (entry?.name ?? name) == self.name(ofCluster: nil)
        {
            return .cluster(nil)
        }
        let owners = Set(located.filter { node in role.map(node.roles.contains) ?? true }.map(\.cluster))
        guard owners.count <= 1 else {
            return .ambiguous(owners.map(self.name(ofCluster:)).sorted())
        }
        return .datacenter(datacenter, cluster: owners.first ?? self.home)
    }

    /// The inventory with a member for each cluster that its nodes name, for simulations.
    var withPlaceholderMembers: Inventory {
        guard self.members == nil, self.nodes.contains(where: { $0.cluster != self.home }) else {
            return self
        }
        let others = Set(self.nodes.compactMap(\.cluster)).sorted().filter { $0 != self.home }
        var own = self
        own.nodes = []
        var all = self
        all.members =
            [own]
            + others.map { name in
                var member = own
                (member.home, member.clusterName, member.clusterID) = (name, name, "\(name)-id")
                return member
            }
        return all
    }
}

extension Plan {
    /// The selections of the runbook and of those that it calls.
    package var allSelections: [Selection] {
        self.selections
            + self.states.flatMap { _, state -> [Selection] in
                if case .call(let action) = state.action { action.selections } else { [] }
            }
    }

    /// Whether a selector has the key `cluster`, so that a run needs the nodes of all clusters.
    package var spansClusters: Bool {
        self.allSelections.contains { $0.cluster != nil }
    }

    /// Whether a selector or a parameter takes its nodes from the run's own cluster.
    package var selectsOwnNodes: Bool {
        self.allSelections.contains { $0.cluster == nil }
    }
}
