// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunPlan
import RunVocabulary

/// The built-in monitors, which need only the node's own settings.
enum MonitorWord: String, CaseIterable {
    /// The default monitor, which queries a ZooKeeper server and connects to any other node.
    case socket
    case zookeeper
    case kafka
    case tls
    case http
    case jmx
    case kubernetes
    /// Symptoms of a Kafka cluster, which stand for the entries of ``KafkaMonitors``.
    case kafkaCluster = "kafka_cluster"
    case kafkaCanary = "kafka_canary"
}

extension MonitorWord {
    /// Returns `nil` if the node lacks the settings that the monitor needs.
    func monitor(of node: Node, in inventory: Inventory) -> NodeMonitor? {
        switch self {
        case .kafkaCluster, .kafkaCanary: return nil
        case .socket: return ConfigurationReader.defaultMonitor(of: node).map { NodeMonitor(probe: $0) }
        case .zookeeper: return node.ports["client"].map { _ in NodeMonitor(probe: .zookeeper(ask: [.srvr])) }
        case .kafka:
            let port = node.ports[node.kafkaPortName(asking: [.metadata])]
            return port != nil || node.isControllerWithoutPort ? NodeMonitor(probe: .kafka(ask: [.metadata])) : nil
        case .tls: return node.ports["tls"].flatMap { _ in Self.monitor(.tls, ["port": "tls"]) }
        case .http:
            let question = HTTPProbeSpec(url: nil, port: "http", path: nil)
            return node.ports["http"].map { _ in NodeMonitor(probe: .http(question)) }
        case .jmx:
            guard let port = ["jolokia", "jmx"].first(where: { node.ports[$0] != nil }),
                let healthy = CELExpression.parse("result.value > 0.0").0
            else {
                return nil
            }
            var uptime = ["port": port, "mbean": "java.lang:type=Runtime", "attribute": "Uptime"]
            uptime["protocol"] = port == "jmx" ? "rmi" : nil
            uptime["if_refused"] = self.isAdvisory(for: node, in: inventory) ? "unknown" : nil
            return Self.monitor(.jmx, uptime, healthy: Expression(healthy, place: Self.nowhere))
        case .kubernetes:
            guard inventory.kubernetes != nil, let pod = node.pod ?? PodName(host: node.host) else {
                return nil
            }
            return Self.monitor(.kubernetes, ["namespace": pod.namespace, "pod": pod.name])
        }
    }

    /// Whether the monitor reports without affecting the node's health.
    ///
    /// Released versions ignored `jmx` on a `jmx_port`. That port may be closed or need a login, which must not restart a
    /// healthy broker after an upgrade, so the monitor counts only once the configuration has a `jmx` section.
    func isAdvisory(for node: Node, in inventory: Inventory) -> Bool {
        self == .jmx && node.ports["jolokia"] == nil && inventory.jmx == nil
    }

    private static let nowhere = Place(line: 1, column: 1)

    private static func monitor(
        _ descriptor: ProbeDescriptor,
        _ arguments: [String: String?],
        healthy: Expression? = nil
    ) -> NodeMonitor? {
        ProbeCall(descriptor, arguments)
            .mapTexts { text in CELTemplate.parse(text).0.map { Template($0, place: self.nowhere) } }
            .map { NodeMonitor(probe: .generic($0), healthy: healthy) }
    }

    var needs: String {
        switch self {
        case .socket: "it needs a 'port', or the role of a ZooKeeper server"
        case .zookeeper: "it needs nodes with a port 'client'"
        case .kafka, .kafkaCluster, .kafkaCanary: "it needs KRaft controllers, or nodes with a port 'broker'"
        case .tls: "it needs nodes with a port 'tls': ports: { tls: 9093 }"
        case .http: "it needs nodes with a port 'http': ports: { http: 8080 }"
        case .jmx: "it needs nodes with a port 'jmx' or 'jolokia': jmx_port: 9999"
        case .kubernetes:
            "it needs nodes with a 'pod', or whose host is POD.SERVICE.NAMESPACE.svc"
        }
    }
}
