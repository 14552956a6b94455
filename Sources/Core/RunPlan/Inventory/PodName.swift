// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// The Kubernetes pod that a node runs in.
package struct PodName: Hashable, Sendable, Codable, CustomStringConvertible {
    /// The node label from which expressions read the pod, as `NAMESPACE/NAME`.
    package static let label = "kubernetes_pod"

    package let namespace: String
    package let name: String

    /// Fails if Kubernetes would refuse either name.
    package init?(namespace: String, name: String) {
        guard KubernetesName.isValid(namespace), KubernetesName.isValid(name) else {
            return nil
        }
        self.namespace = namespace
        self.name = name
    }

    /// Parses `NAMESPACE/NAME`.
    package init?(text: String) {
        let parts = text.split(separator: "/", omittingEmptySubsequences: false)
        guard parts.count == 2 else {
            return nil
        }
        self.init(namespace: String(parts[0]), name: String(parts[1]))
    }

    /// Parses a pod's DNS name, such as `kafka-0.kafka-headless.kafka.svc.cluster.local`.
    package init?(host: String) {
        let parts = host.split(separator: ".")
        guard parts.count > 3, parts[3] == "svc" else {
            return nil
        }
        self.init(namespace: String(parts[2]), name: String(parts[0]))
    }

    package var description: String { "\(self.namespace)/\(self.name)" }

    /// The number after the last hyphen of the name, which a StatefulSet or Strimzi gives each pod.
    package var ordinal: Int64? {
        self.name.lastIndex(of: "-").flatMap { Int64(self.name[self.name.index(after: $0)...]) }
    }

    /// The words that stand for a service verb in plans and journals; the engine executes them through the API.
    ///
    /// There are none for `stop`, because a controller replaces a pod that has stopped, or for `reload`.
    package func command(_ verb: ServiceVerb) -> [String]? {
        verb == .stop || verb == .reload
            ? nil : ["kubernetes", verb == .restart ? "evict" : verb.rawValue, self.description]
    }

    private enum CodingKeys: String, CodingKey {
        case namespace = "namespace"
        case name = "name"
    }
}

extension Inventory {
    /// Returns the node's pod if the service is the pod's main process.
    ///
    /// That is the service of the node's role. If the role has none, it is any service that the node does not define.
    package func pod(running service: String, on node: Node) -> PodName? {
        guard let pod = node.pod else {
            return nil
        }
        let own = self.traits(of: node).compactMap(\.service)
        let isMain = own.isEmpty ? !node.services.contains { $0.name == service } : own.contains(service)
        return isMain ? pod : nil
    }
}
