// Selfheal
// SPDX-License-Identifier: Apache-2.0

// Swift names the key of an unlabelled associated value `_0`, and stores contain that key.
// swift-format-ignore-file: NoLeadingUnderscores

package import RunVocabulary

/// What is looked at.
///
/// Ports are names of the node's ports (`client`, `broker`, `admin`) or numbers as text.
package indirect enum ProbeSpecification: Hashable, Sendable, Codable {
    case tcp(port: String)
    case http(HTTPProbeSpec)
    case zookeeper(ask: [ZooKeeperProbeSpec])
    case kafka(ask: [KafkaProbeSpec])
    case tls(TLSProbeSpec<Template>)
    case prometheus(PrometheusProbeSpec<Template>)
    case dns(DNSProbeSpec<Template>)
    case jmx(JMXProbeSpec<Template>)
    case kubernetes(KubernetesProbeSpec<Template>)
    /// A command that only reads, run over SSH; without `become`, the node's default applies.
    case ssh(command: [Template], become: BecomeChoice? = nil)

    /// The port of each target that it asks by name or number, where it says one.
    package var port: String? {
        switch self {
        case .tcp(let port): port
        case .http(let question): question.port
        case .tls(let question): question.port
        case .jmx(let question): question.port
        case .zookeeper, .kafka, .prometheus, .dns, .kubernetes, .ssh: nil
        }
    }

    /// Whether the engine itself can ask it, as it names what it asks.
    package var needsNoTargets: Bool {
        switch self {
        case .http(let question): question.url != nil
        case .tls(let question): question.address != nil
        case .jmx(let question): question.url != nil
        case .prometheus, .dns, .kubernetes: true
        case .tcp, .zookeeper, .kafka, .ssh: false
        }
    }

    private enum CodingKeys: String, CodingKey {
        case tcp = "tcp"
        case http = "http"
        case zookeeper = "zookeeper"
        case kafka = "kafka"
        case tls = "tls"
        case prometheus = "prometheus"
        case dns = "dns"
        case jmx = "jmx"
        case kubernetes = "kubernetes"
        case ssh = "ssh"
    }

    private enum TcpCodingKeys: String, CodingKey { case port = "port" }
    private enum HttpCodingKeys: String, CodingKey { case _0 = "_0" }
    private enum ZookeeperCodingKeys: String, CodingKey { case ask = "ask" }
    private enum KafkaCodingKeys: String, CodingKey { case ask = "ask" }
    private enum TlsCodingKeys: String, CodingKey { case _0 = "_0" }
    private enum PrometheusCodingKeys: String, CodingKey { case _0 = "_0" }
    private enum DnsCodingKeys: String, CodingKey { case _0 = "_0" }
    private enum JmxCodingKeys: String, CodingKey { case _0 = "_0" }
    private enum KubernetesCodingKeys: String, CodingKey { case _0 = "_0" }

    private enum SshCodingKeys: String, CodingKey {
        case command = "command"
        case become = "become"
    }
}

package struct HTTPProbeSpec: Hashable, Sendable, Codable {
    /// A whole address, or nothing when `port` and `path` say it for each target.
    package var url: Template?
    package var port: String?
    package var path: Template?

    package init(url: Template?, port: String?, path: Template?) {
        self.url = url
        self.port = port
        self.path = path
    }

    private enum CodingKeys: String, CodingKey {
        case url = "url"
        case port = "port"
        case path = "path"
    }
}

package enum ZooKeeperProbeSpec: String, Hashable, Sendable, Codable, CaseIterable {
    case srvr = "srvr"
    case mntr = "mntr"
    case zabstate = "zabstate"
    case diskEpoch = "disk_epoch"
    case clusterID = "cluster_id"
}

package enum KafkaProbeSpec: String, Hashable, Sendable, Codable, CaseIterable {
    case metadata = "metadata"
    case replication = "replication"
    case lag = "lag"
    /// The quorum of controllers, where ZooKeeper does not elect them.
    case quorum = "quorum"
    /// The partitions whose `min.insync.replicas` is all of their replicas.
    case minISR = "min_isr"
}
