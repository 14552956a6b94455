// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// The meaning of a role: the service that its nodes run, their default monitor, and whether they form a quorum.
///
/// A role without traits is only a label by which runbooks select nodes.
package struct RoleTraits: Hashable, Sendable, Codable {
    package let name: String
    /// The service whose process makes a node a member of the role.
    package let service: String?
    /// The monitor that tells whether a member serves, which the quorum guard rail trusts before a node's other monitors.
    package let monitor: NodeMonitor?
    /// Whether the role needs a majority of its voters, which the quorum guard rail then protects.
    package let hasQuorum: Bool
    /// `true` if starting or restarting a member cannot harm data, and otherwise `nil`.
    package let isStateless: Bool?

    package init(
        name: String,
        service: String?,
        monitor: NodeMonitor? = nil,
        hasQuorum: Bool,
        isStateless: Bool = false
    ) {
        self.isStateless = isStateless ? true : nil
        self.name = name
        self.service = service
        self.monitor = monitor
        self.hasQuorum = hasQuorum
    }

    private enum CodingKeys: String, CodingKey {
        case name = "name"
        case service = "service"
        case monitor = "monitor"
        case hasQuorum = "hasQuorum"
        case isStateless = "isStateless"
    }
}

/// The built-in profiles, which need no declaration.
extension RoleTraits {
    package static let zookeeper = Self(
        name: "zookeeper",
        service: "zookeeper",
        monitor: NodeMonitor(probe: .zookeeper(ask: [.srvr])),
        hasQuorum: true
    )
    package static let kafkaBroker = Self(
        name: "kafka_broker",
        service: "kafka",
        monitor: NodeMonitor(probe: .tcp(port: "broker")),
        hasQuorum: false
    )
    package static let kraftController = Self(
        name: "kraft_controller",
        service: "kafka_controller",
        monitor: NodeMonitor(probe: .kafka(ask: [.quorum])),
        hasQuorum: true
    )

    package static let builtIn = [zookeeper, kafkaBroker, kraftController]

    /// The names of the built-in roles that form a quorum.
    package static let quorumNames = builtIn.filter(\.hasQuorum).map(\.name)

    package static func builtIn(named name: String?) -> RoleTraits? {
        self.builtIn.first { $0.name == name }
    }
}

extension Node {
    package func has(_ role: RoleTraits) -> Bool {
        self.roles.contains(role.name)
    }
}

extension Inventory {
    /// The traits of a node's roles, the built-in ones first.
    package func traits(of node: Node) -> [RoleTraits] {
        (RoleTraits.builtIn + (self.roles ?? [])).filter(node.has)
    }

    /// The quorums in which a node votes.
    ///
    /// Kafka uses either ZooKeeper or KRaft, so a node that has both roles counts only in ZooKeeper's quorum.
    package func quorums(of node: Node) -> [RoleTraits] {
        self.traits(of: node).filter { role in
            node.isVoter && role.hasQuorum && !(node.has(.zookeeper) && role == .kraftController)
        }
    }

    package func voters(of role: RoleTraits) -> [Node] {
        self.nodes.filter { $0.isVoter && $0.has(role) }
    }
}
