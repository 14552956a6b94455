// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunPlan

extension Inventory {
    /// The reason that a simulation would merge the nodes of different clusters, or `nil`.
    ///
    /// The simulator and the verifier have one quorum of each role, and one Kafka cluster in each datacenter.
    package var clusterModelProblem: String? {
        guard self.nodes.contains(where: { $0.cluster != self.home }) else {
            return nil
        }
        func names(_ nodes: [Node]) -> String? {
            let clusters = Set(nodes.map(\.cluster)).map(self.name(ofCluster:)).sorted()
            return clusters.count > 1 ? clusters.joined(separator: " and ") : nil
        }
        for role in RoleTraits.builtIn + (self.roles ?? []) where role.hasQuorum {
            if let names = names(self.nodes.filter { $0.has(role) }) {
                return "the clusters \(names) each have a '\(role.name)' quorum, and only one can be simulated"
            }
        }
        let sites = Dictionary(grouping: self.nodes.filter { $0.has(.kafkaBroker) }, by: \.datacenter)
        return sites.values.compactMap(names).min().map {
            "the clusters \($0) have brokers in the same datacenter, which would be simulated as one cluster"
        }
    }
}
