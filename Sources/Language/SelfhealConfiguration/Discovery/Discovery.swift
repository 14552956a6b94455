// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunPlan
package import RunVocabulary

/// A place from which nodes are discovered.
package struct DiscoverySource: Hashable, Sendable {
    package enum Kind: Hashable, Sendable {
        /// Without `usesIP`, a pod that has a DNS name is reached by it.
        case kubernetes(namespace: String, selector: String, usesIP: Bool)
        case consul(service: String, tag: String?)
        /// A target file of Prometheus.
        case file(path: String)
    }

    package let kind: Kind
    package let interval: Milliseconds
    /// How long a node stays in the inventory after the source has stopped listing it.
    package let keepMissing: Milliseconds
    /// The roles in which its nodes vote, if those have a quorum.
    var votingRoles: [String] = []
    /// The nodes that are dropped as soon as the source stops listing them.
    package var retired: [String] = []
    /// Whether its nodes vote in a quorum, so that a missing one stays until it is replaced or retired.
    package var hasVoters = false

    /// Identifies the source in messages and among the remembered answers.
    package var name: String {
        switch self.kind {
        case .kubernetes(let namespace, let selector, let usesIP):
            "the pods '\(selector)' in '\(namespace)'\(usesIP ? " by IP address" : "")"
        case .consul(let service, let tag):
            "the Consul service '\(service)'\(tag.map { " with the tag '\($0)'" } ?? "")"
        case .file(let path): "the file '\(path)'"
        }
    }

    /// Returns three nodes of the kind that this source reports, for checking files without asking it.
    func assumedNodes(after earlier: Int, idLabel: String?) -> [DiscoveredNode] {
        (earlier + 1...earlier + 3).map { number in
            var node = DiscoveredNode(name: "discovered-\(number)", host: "discovered-\(number).invalid")
            if case .kubernetes(let namespace, _, _) = self.kind {
                node.pod = PodName(namespace: namespace, name: node.name)
            } else {
                node.port = 1
            }
            if let idLabel {
                // The ids of listed nodes are usually small.
                node.labels[idLabel] = String(1_000_000_000 + number)
            }
            return node
        }
    }
}

/// A node as its source has reported it.
package struct DiscoveredNode: Hashable, Sendable, Codable {
    package var name: String
    /// Empty for a pod that has no address yet.
    package var host: String
    package var port: Int?
    package var pod: PodName?
    package var labels: [String: String]
    /// The time at which the source first left it out, or `nil` while it is listed.
    package var missingSince: Instant?

    package init(name: String, host: String, port: Int? = nil, pod: PodName? = nil, labels: [String: String] = [:]) {
        self.name = name
        self.host = host
        self.port = port
        self.pod = pod
        self.labels = labels
    }

    /// Returns the number in a label.
    ///
    /// Strimzi and Kubernetes before 1.28 do not set a pod's index, so its name supplies that.
    func number(inLabel label: String) -> Int32? {
        if self.labels[label] == nil, label == "apps.kubernetes.io/pod-index" {
            return self.pod?.ordinal.flatMap { Int32(exactly: $0) }
        }
        return self.labels[label].flatMap { Int32($0) }
    }

    private enum CodingKeys: String, CodingKey {
        case name = "name"
        case host = "host"
        case port = "port"
        case pod = "pod"
        case labels = "labels"
        case missingSince = "missingSince"
    }
}

/// The sources of a configuration, with everything that is needed to ask them.
package struct Discovery: Hashable, Sendable {
    package let sources: [DiscoverySource]
    package let kubernetes: KubernetesAccess
    package let consul: ConsulSettings?
    package let secrets: ConfiguredSecrets
    /// The file in which the daemon keeps the last good answers.
    package let path: String

    /// Fails if there are no sources.
    init?(_ sources: [DiscoverySource], in configuration: SelfhealConfiguration) {
        guard !sources.isEmpty else {
            return nil
        }
        let quorums = RoleTraits.quorumNames + (configuration.inventory.roles ?? []).filter(\.hasQuorum).map(\.name)
        // Entries with the same source share its answer.
        self.sources = sources.map { source in
            var source = source
            let entries = sources.filter { $0.name == source.name }
            source.hasVoters = entries.flatMap(\.votingRoles).contains(where: quorums.contains)
            source.retired = entries.flatMap(\.retired)
            return source
        }
        self.kubernetes = configuration.inventory.kubernetes ?? .inCluster
        self.consul = configuration.consul
        self.secrets = configuration.secrets
        self.path = "\(configuration.storeDirectory)/discovered.json"
    }
}
