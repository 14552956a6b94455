// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunPlan
import RunVocabulary

/// Determines which cluster an alert is about, for a runbook that serves each cluster separately.
package struct AlertRouter: Sendable {
    package enum Route: Hashable, Sendable {
        /// The cluster with this name.
        case cluster(String)
        /// A cluster that the runbook does not serve.
        case elsewhere
        /// The labels fit several of the runbook's clusters, or none.
        case undetermined
    }

    private struct Candidate: Sendable {
        let cluster: String
        let ports: Set<Int>
    }

    /// The label that names a cluster.
    package static let label = "cluster"

    /// The names of the clusters, by name and by key.
    private var names: [String: String] = [:]
    /// The nodes by their normalized names and hosts.
    private var nodes: [String: [Candidate]] = [:]

    package init(_ clusters: [Inventory]) {
        for cluster in clusters {
            self.names[cluster.clusterName] = cluster.clusterName
            for entry in cluster.clusters ?? [] where entry.name == cluster.home {
                self.names[entry.key] = entry.name
            }
            for node in cluster.nodes {
                let candidate = Candidate(cluster: cluster.clusterName, ports: Set(node.ports.values))
                for key in Set([node.name.text, node.host].map(NodeParameters.normalized)) {
                    self.nodes[key, default: []].append(candidate)
                }
            }
        }
    }

    /// Routes an alert by its label `cluster`, or else by the nodes that its labels name.
    ///
    /// `served` holds the names of the runbook's clusters.
    package func route(_ alert: Alert, among served: [String]) -> Route {
        let named = alert.label(Self.label).flatMap { self.names[$0] }.map { [$0] }
        let owners = Set(named ?? alert.labels.flatMap { self.clusters(ofNode: $0.value) })
        let fitting = served.filter { owners.isEmpty || owners.contains($0) }
        return fitting.isEmpty ? .elsewhere : fitting.count == 1 ? .cluster(fitting[0]) : .undetermined
    }

    private func clusters(ofNode label: String) -> [String] {
        let (host, port) = NodeParameters.hostAndPort(label)
        let found = self.nodes[NodeParameters.normalized(host)] ?? []
        let listening = found.filter { node in port.map(node.ports.contains) ?? false }
        return (listening.isEmpty ? found : listening).map(\.cluster)
    }
}
