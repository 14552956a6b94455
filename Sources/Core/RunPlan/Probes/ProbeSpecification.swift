// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// The kind and arguments of a probe.
///
/// A port is the name of one of the node's ports (`client`, `broker`, `admin`) or a number as text.
package indirect enum ProbeSpecification: Hashable, Sendable {
    case tcp(port: String)
    case http(HTTPProbeSpec)
    case zookeeper(ask: [ZooKeeperProbeSpec])
    case kafka(ask: [KafkaProbeSpec])
    /// A command that only reads, run over SSH; without `become`, the node's default applies.
    case ssh(command: [Template], become: BecomeChoice? = nil)
    /// Any other kind, which its descriptor defines.
    case generic(ProbeCall<Template>)

    package var descriptor: ProbeDescriptor {
        switch self {
        case .tcp: .tcp
        case .http: .http
        case .zookeeper: .zookeeper
        case .kafka: .kafka
        case .ssh: .ssh
        case .generic(let call): call.descriptor
        }
    }

    /// The name or number of the target port, if the probe specifies one.
    package var port: String? {
        switch self {
        case .tcp(let port): port
        case .http(let question): question.port
        case .generic(let call): call.port
        case .zookeeper, .kafka, .ssh: nil
        }
    }

    /// Whether the probe names its own destination, so that it needs no targets.
    package var needsNoTargets: Bool {
        switch self {
        case .http(let question): question.url != nil
        case .generic(let call): !call.needsTargets
        case .tcp, .zookeeper, .kafka, .ssh: false
        }
    }
}

package struct HTTPProbeSpec: Hashable, Sendable, Codable {
    /// A complete URL, or `nil` if `port` and `path` define one for each target.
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
    /// The KRaft quorum.
    case quorum = "quorum"
    /// The partitions whose `min.insync.replicas` is all of their replicas.
    case minISR = "min_isr"
    /// Whether the process has exited.
    case process = "process"
    /// Whether the broker's replication is throttled.
    case throttles = "throttles"
    /// A plan that removes the throttles of topics.
    case topicThrottles = "topic_throttles"
    /// The hanging transactions on the partitions that the broker leads.
    case transactions = "transactions"
    /// The bytes that the reassignments still have to copy.
    case moves = "moves"
    /// A plan that moves all replicas off the broker.
    case drain = "drain"
    /// A plan for an unclean election, and its losses.
    case election = "election"
    /// The broker's release and features.
    case version = "version"
    /// The broker's part in the KRaft quorum.
    case membership = "membership"
    /// The node's part of the assessment of its whole cluster.
    case assessment = "assessment"
}
