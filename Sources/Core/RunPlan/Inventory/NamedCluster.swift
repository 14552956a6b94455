// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// Another cluster, such as a mirror in another data centre, which expressions read as `clusters.NAME`.
package struct NamedCluster: Hashable, Sendable, Codable {
    /// The name that runbooks use for it.
    package var key: String
    package var name: String
    /// The cluster id.
    ///
    /// Like `datacenter`, it is empty if it is not configured.
    package var id: String
    package var datacenter: String

    package init(key: String, name: String, id: String, datacenter: String) {
        self.key = key
        self.name = name
        self.id = id
        self.datacenter = datacenter
    }

    private enum CodingKeys: String, CodingKey {
        case key = "key"
        case name = "name"
        case id = "id"
        case datacenter = "datacenter"
    }
}

/// A cluster that a runbook names: `clusters.NAME`.
package struct PlanClusterName: Hashable, Sendable, Codable {
    package var name: String
    /// The position of its first mention, or `nil` if that is in another file.
    package var place: Place?

    package init(name: String, place: Place?) {
        self.name = name
        self.place = place
    }

    private enum CodingKeys: String, CodingKey {
        case name = "name"
        case place = "place"
    }
}

extension Inventory {
    /// Returns the inventory with a placeholder for each cluster that the plan names, for simulations without a
    /// configuration.
    package func withPlaceholderClusters(of plan: Plan) -> Inventory {
        var copy = self.withPlaceholderMembers
        guard let names = plan.clusters, self.clusters == nil else {
            return copy
        }
        copy.clusters = names.map { NamedCluster(key: $0.name, name: $0.name, id: "\($0.name)-id", datacenter: "") }
        return copy
    }
}
