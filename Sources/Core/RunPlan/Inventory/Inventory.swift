// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunVocabulary

/// The cluster as configured: its nodes, their roles and how to reach them.
///
/// A run keeps the inventory that it started with, so editing the configuration never changes its targets.
package struct Inventory: Hashable, Sendable, Codable {
    package var clusterName: String
    /// The cluster id that ZooKeeper must still hold in `/cluster/id` after healing.
    ///
    /// Empty if it is unknown.
    package var clusterID: String
    /// The znode under which Kafka keeps its data, such as `/kafka`; `nil` for the root.
    package var zookeeperChroot: String?
    /// The TLS settings for ZooKeeper's client port; `nil` if it speaks plain text.
    package var zookeeperEncryption: TLSOptions?
    /// The nodes, always sorted by name.
    ///
    /// Stored inventories have this order too.
    package var nodes: [Node] {
        didSet { self.nodes.sort { $0.name < $1.name } }
    }
    package var services: [Service]
    /// The other configured clusters, sorted by name, or `nil` if there are none.
    package var clusters: [NamedCluster]?
    /// The TLS and SASL settings for brokers, or `nil` if they need none.
    package var kafka: KafkaAccess?
    /// The Kubernetes API settings, or `nil` if there are none.
    package var kubernetes: KubernetesAccess?
    /// The settings for HTTP probes and requests; `nil` if the configuration has none.
    package var endpoints: [HTTPEndpoint]?
    /// The settings for JMX over RMI; `nil` if the configuration has none.
    package var jmx: JMXAccess?
    /// The nodes that are asked over SSH whether they can reach an unresponsive node.
    package var vantage: [NodeName]?
    /// The roles that the configuration declares, sorted by name; `nil` if it declares none.
    package var roles: [RoleTraits]?
    /// The cluster's name if it is listed under `clusters`; `nil` for the default cluster.
    package var home: String?
    /// The settings of each cluster, without their nodes, if ``nodes`` holds the nodes of several clusters.
    package var members: [Inventory]?
    /// The vantage nodes that belong to other clusters; `nil` if there are none.
    package var outsideVantage: [Node]?
    /// Set if a simulation or a proof has invented its units and directories.
    ///
    /// It has the inventory that this one stands for, or is empty if no configuration is known.
    package var originals: [Inventory]?

    package init(clusterName: String, clusterID: String, nodes: [Node], services: [Service]) {
        self.clusterName = clusterName
        self.clusterID = clusterID
        self.nodes = nodes.sorted { $0.name < $1.name }
        self.services = services
    }

    package subscript(name: NodeName) -> Node? {
        self.position(of: name).map { self.nodes[$0] }
    }

    /// Returns a node's index in ``nodes``.
    ///
    /// It uses binary search, because a step may look up a thousand nodes.
    package func position(of name: NodeName) -> Int? {
        var (low, high) = (0, self.nodes.count)
        while low < high {
            let middle = (low + high) / 2
            if self.nodes[middle].name < name {
                low = middle + 1
            } else {
                high = middle
            }
        }
        return low < self.nodes.count && self.nodes[low].name == name ? low : nil
    }

    /// Returns the majority of a number of voters.
    ///
    /// Observers do not count.
    package static func quorum(voters: Int) -> Int {
        voters / 2 + 1
    }

    private enum CodingKeys: String, CodingKey {
        case clusterName = "clusterName"
        case clusterID = "clusterID"
        case zookeeperChroot = "zookeeperChroot"
        case zookeeperEncryption = "zookeeperEncryption"
        case nodes = "nodes"
        case services = "services"
        case clusters = "clusters"
        case kafka = "kafka"
        case kubernetes = "kubernetes"
        case endpoints = "endpoints"
        case jmx = "jmx"
        case vantage = "vantage"
        case roles = "roles"
        case home = "home"
        case members = "members"
        case outsideVantage = "outsideVantage"
        case originals = "originals"
    }
}

package struct Node: Hashable, Sendable, Codable {
    package var name: NodeName
    package var host: String
    package var roles: [String]
    package var id: Int?
    package var datacenter: String
    package var rack: String
    /// Whether it counts towards a quorum; an observer does not.
    package var isVoter: Bool
    /// The ports by name, such as `client`, `broker` and `admin`.
    package var ports: [String: Int]
    package var labels: [String: String]
    /// The labels in which the configuration has a secret, as opposed to discovered text that looks like a reference.
    ///
    /// It is `nil` if no label contains a reference, and in runs of version 0.1.0, which kept no such discovered label.
    package var secretLabels: [String]?
    package var dataDir: String?
    package var logDir: String?
    package var ssh: SSHAccess?
    package var services: [Service]
    /// The probe of the node's first monitor.
    package var monitor: ProbeSpecification?
    /// The configured monitors, which have unique names, or `nil` if none are configured.
    package var monitors: [NodeMonitor]?
    /// The monitors that report symptoms instead of health, or `nil` if there are none.
    package var symptomMonitors: [NodeMonitor]?
    /// The ``Inventory/home`` of its cluster.
    package var cluster: String?
    /// The pod that the node runs in, if its service is controlled through Kubernetes.
    package var pod: PodName?
    /// The declared name of its machine, or `nil` if the SSH endpoint identifies the machine.
    package var machine: String?

    package init(name: NodeName, host: String, roles: [String]) {
        self.name = name
        self.host = host
        self.roles = roles
        self.datacenter = ""
        self.rack = ""
        self.isVoter = true
        self.ports = [:]
        self.labels = [:]
        self.services = []
    }

    /// Whether the references in a label are from the configuration.
    package func isSecretLabel(_ name: String) -> Bool {
        self.secretLabels?.contains(name) ?? true
    }

    /// Resolves a port name such as `client` or `broker`, or a number such as `2181`.
    package func port(named name: String) -> Int? {
        self.ports[name] ?? Int(name)
    }

    private enum CodingKeys: String, CodingKey {
        case name = "name"
        case host = "host"
        case roles = "roles"
        case id = "id"
        case datacenter = "datacenter"
        case rack = "rack"
        case isVoter = "isVoter"
        case ports = "ports"
        case labels = "labels"
        case secretLabels = "secretLabels"
        case dataDir = "dataFolder"
        case logDir = "logFolder"
        case ssh = "ssh"
        case services = "services"
        case monitor = "monitor"
        case monitors = "monitors"
        case symptomMonitors = "symptomMonitors"
        case cluster = "cluster"
        case pod = "pod"
        case machine = "machine"
    }
}

package struct SSHAccess: Hashable, Sendable, Codable {
    package var address: String
    package var port: Int
    package var user: String
    /// The pinned host keys, one line each, such as `ssh-ed25519 AAAA…`.
    ///
    /// Without any, no command can run on the host.
    package var hostKeys: [String]
    /// Empty if an agent holds the key.
    package var identityFile: String
    /// The passphrase of the key file, if it has one.
    package var passphrase: SecretSource?
    package var agent: AgentAccess?
    /// The Vault role that signs a certificate for the key file.
    package var signer: VaultSigner?
    /// A known-hosts file with further pinned keys.
    package var knownHosts: String?
    /// `true` if a host certificate without principals is refused, and otherwise `nil`.
    package var requiresHostPrincipals: Bool?
    /// The jump hosts, starting with the one that is reached directly.
    package var jumps: [JumpAccess]?
    /// The default user for commands and scripts, which a step can override.
    package var become: Become?
    /// The password that sudo asks the login user for, whichever user a command becomes.
    package var sudoPassword: SecretSource?

    package init(address: String, port: Int, user: String, hostKeys: [String], identityFile: String) {
        self.address = address
        self.port = port
        self.user = user
        self.hostKeys = hostKeys
        self.identityFile = identityFile
    }

    private enum CodingKeys: String, CodingKey {
        case address = "address"
        case port = "port"
        case user = "user"
        case hostKeys = "hostKeys"
        case identityFile = "identityFile"
        case passphrase = "passphrase"
        case agent = "agent"
        case signer = "signer"
        case knownHosts = "knownHosts"
        case requiresHostPrincipals = "requiresHostPrincipals"
        case jumps = "jumps"
        case become = "become"
        case sudoPassword = "sudoPassword"
    }
}

/// A jump host, with its name for messages.
package struct JumpAccess: Hashable, Sendable, Codable {
    package var name: String
    package var access: SSHAccess

    package init(name: String, access: SSHAccess) {
        self.name = name
        self.access = access
    }

    private enum CodingKeys: String, CodingKey {
        case name = "name"
        case access = "access"
    }
}

extension Node {
    /// The configured directory of a ZooKeeper member's transaction logs.
    package var logDirectory: String { self.logDir ?? self.dataDir ?? "" }
}
