// Selfheal
// SPDX-License-Identifier: Apache-2.0

import KeyTables
import RunPlan
import RunVocabulary
import RunbookSource
import RunbookYAML

/// One list of cluster nodes, with the defaults for its members.
struct NodeList {
    let key: String
    let role: RoleTraits?
    /// The name that runbooks use for its `port:`.
    let portName: String
    let defaultPort: Int?

    static let all = [
        NodeList(key: "zookeeper_nodes", role: .zookeeper, portName: "client", defaultPort: 2_181),
        NodeList(key: "kafka_brokers", role: .kafkaBroker, portName: "broker", defaultPort: 9_092),
        NodeList(key: "kraft_controllers", role: .kraftController, portName: "controller", defaultPort: 9_093),
        NodeList(key: "nodes", role: nil, portName: "main", defaultPort: nil),
    ]

    /// The help text of the list's key.
    var description: String {
        let nodes = self.role.map { "Nodes with the role '\($0.name)'" } ?? "Nodes with other roles"
        let port = self.defaultPort.map { " and defaults to \($0)" } ?? ""
        return "\(nodes). Their 'port' is named '\(self.portName)'\(port)."
    }
}

/// A parsed node with the positions of its keys.
private struct PlacedNode {
    var node: Node
    let span: SourceSpan
    var id: SourceSpan?
    var ports: [Spanned<Int>] = []
}

/// The names and addresses of the nodes of all clusters that have been read.
final class KnownNodes {
    var names: [NodeName: SourceSpan] = [:]
    var addresses: [String: SourceSpan] = [:]
}

extension ConfigurationReader {
    private static let nodesHelp =
        "list the nodes under 'zookeeper_nodes:', 'kafka_brokers:', 'kraft_controllers:' or 'nodes:'"

    func cluster(_ node: YAMLNode, _ access: DefaultAccess) -> Inventory? {
        let help = Self.nodesHelp
        guard var reader = MappingReader(node, what: "'cluster'", keys: .cluster, sink: self.sink, help: help) else {
            return nil
        }
        let name = reader.text("name").flatMap { self.name($0, "cluster") }
        return self.cluster(named: name?.value ?? reader.table.defaultValue(of: "name"), node, &reader, access)
    }

    /// Reads the keys that `cluster` and the entries of `clusters` share, and finishes the reader.
    func cluster(
        named name: String,
        _ node: YAMLNode,
        _ reader: inout MappingReader,
        _ access: DefaultAccess
    ) -> Inventory {
        let id = reader.text("id")
        // These are read once the people and the channels are known.
        _ = reader.claim(Self.clusterValueKeys)
        let chroot = self.zookeeperChroot(&reader)
        let encryption = self.encryption("zookeeper_tls", &reader)
        var placed: [PlacedNode] = []
        for list in NodeList.all {
            let assumed = self.discoveryRequests.assumedNodes
            let elements = (reader.elements(list.key, "a list of nodes") ?? []).flatMap {
                self.expandingDiscovery($0, of: list)
            }
            let nodes = elements.compactMap { self.node($0, of: list, access) }
            let voters = nodes.count { $0.node.isVoter }
            // An unreadable or undiscovered node may be the one that makes the count odd.
            let isComplete = nodes.count == elements.count && assumed == self.discoveryRequests.assumedNodes
            if list.role == .zookeeper, isComplete, voters > 0, voters.isMultiple(of: 2) {
                self.sink.report(.evenVoters(voters, at: reader.pair(list.key)?.key.span ?? reader.span))
            }
            placed += nodes
        }
        reader.finish()
        // Local commands and requests need no nodes, but an empty list of brokers or members is a mistake.
        let expectsNodes = NodeList.all.contains { $0.role != nil && node[$0.key] != nil }
        if placed.isEmpty, expectsNodes, !self.sink.diagnostics.hasErrors, self.discoveryRequests.sources.isEmpty {
            self.sink.report(.noNodes(at: reader.span, help: Self.nodesHelp))
        }
        self.checkNodesAreDistinct(placed)
        var inventory = Inventory(
            clusterName: name,
            clusterID: id?.value ?? "",
            nodes: self.withJumps(placed.map(\.node), access),
            services: []
        )
        inventory.zookeeperChroot = chroot
        inventory.zookeeperEncryption = encryption
        return inventory
    }

    // MARK: One node

    private func node(_ node: YAMLNode, of list: NodeList, _ access: DefaultAccess) -> PlacedNode? {
        guard var reader = MappingReader(node, what: "a node of '\(list.key)'", keys: .node, sink: self.sink) else {
            return nil
        }
        defer { reader.finish() }
        let host = reader.requiredText("host", because: "add its address, such as host: kafka1.example.com").flatMap(
            self.host
        )
        let name = reader.text("name").flatMap { self.name($0, "node") }
        let extraRoles = (reader.texts("roles") ?? []).compactMap { self.name($0, "role")?.value }
        let id = reader.int("id")
        let text = name ?? host ?? Spanned("", at: node.span)
        var placed = PlacedNode(
            node: Node(name: NodeName(text.value), host: host?.value ?? "", roles: []),
            span: text.span,
            id: id?.span
        )
        placed.node.roles = (list.role.map { [$0.name] } ?? []) + extraRoles.filter { $0 != list.role?.name }
        placed.node.id = id?.value
        placed.node.datacenter = reader.text("datacenter")?.value ?? ""
        placed.node.rack = reader.text("rack")?.value ?? ""
        placed.node.machine = reader.text("machine")?.value
        placed.node.isVoter = reader.flag("voter")
        placed.node.dataDir = self.remoteDirectory("data_dir", &reader)
        placed.node.logDir = self.remoteDirectory("log_dir", &reader)
        self.readLabels(&reader, into: &placed.node)
        placed.node.services =
            reader.named("services", "a mapping of services to commands")?.compactMap(self.service) ?? []
        self.readPorts(&reader, list, of: &placed)
        placed.node.monitor = Self.defaultMonitor(of: placed.node)
        if let own = self.monitors(&reader) {
            self.ownMonitors.entries[placed.node.name] = own
        }
        let own = reader.take("ssh")
        guard let host else {
            return nil
        }
        // The top-level defaults do not apply to pods, which rarely run sshd.
        if own?.scalar?.text != "none", own != nil || node["pod"] == nil {
            placed.node.ssh = self.access(
                to: text.value,
                own,
                host: host.value,
                at: text.span,
                roles: placed.node.roles,
                access
            )
        }
        self.readPod(reader, of: &placed.node)
        return placed
    }

    func host(_ text: Spanned<String>) -> Spanned<String>? {
        if text.value.hasPrefix("["), text.value.hasSuffix("]"),
            case let address = String(text.value.dropFirst().dropLast()), WebURL.isIPv6(address)
        {
            return self.host(Spanned(address, at: text.span))
        }
        guard Characters.isHost(text.value) else {
            self.sink.report(.badHost(text.value, at: text.span))
            return nil
        }
        return text
    }

    private func remoteDirectory(_ key: String, _ reader: inout MappingReader) -> String? {
        guard let text = reader.text(key) else {
            return nil
        }
        guard text.value.hasPrefix("/") else {
            self.sink.report(.relativeDirectory(key, text.value, at: text.span))
            return nil
        }
        return text.value
    }

    private func readLabels(_ reader: inout MappingReader, into node: inout Node) {
        var secret: [String] = []
        for (name, value) in reader.named("labels", "a mapping of names to strings") ?? [] {
            node.labels[name.value] = reader.text(value, name.value)?.value
            if let scalar = value.scalar, self.secretSpans.contains(scalar.span) { secret.append(name.value) }
        }
        node.secretLabels = node.labels.values.contains { ReferenceText.occurs(in: $0) } ? secret.sorted() : nil
    }

    private func readPorts(_ reader: inout MappingReader, _ list: NodeList, of placed: inout PlacedNode) {
        var ports: [(name: String, port: Spanned<Int>)] = []
        let main = reader.int("port")
        let jmx = reader.int("jmx_port")
        main.map { ports.append((list.portName, $0)) }
        jmx.map { ports.append(("jmx", $0)) }
        // A broker with a controller's listener is a combined node.
        if let controller = reader.int("controller_port") {
            if let main, list.portName == "controller" {
                self.sink.report(.sameMeaning("controller_port", "port", at: controller.span, first: main.span))
            }
            ports.append(("controller", controller))
            if !placed.node.has(.kraftController) {
                placed.node.roles.append(RoleTraits.kraftController.name)
            }
        }
        for (name, port) in self.namedPorts(&reader) {
            if let first = ports.first(where: { $0.name == name.value }) {
                let other = name.value == list.portName ? "port" : "\(name.value)_port"
                self.sink.report(.sameMeaning(name.value, other, at: name.span, first: first.port.span))
            } else {
                ports.append((name.value, port))
            }
        }
        if let port = list.defaultPort, !ports.contains(where: { $0.name == list.portName }) {
            ports.append((list.portName, Spanned(port, at: placed.span)))
        }
        for (name, port) in ports {
            placed.node.ports[name] = port.value
        }
        // One port of a node may have several names, except that a combined node has two listeners.
        let isCombined = placed.node.has(.kafkaBroker) && placed.node.controllerPortName != nil
        var numbers: Set<Int> = []
        placed.ports = ports.map(\.port).filter { numbers.insert($0.value).inserted || isCombined }
    }

    private func namedPorts(_ reader: inout MappingReader) -> [(name: Spanned<String>, port: Spanned<Int>)] {
        guard let node = reader.take("ports"),
            let ports = MappingReader(node, what: "'ports'", keys: .userDefined, sink: self.sink)
        else {
            return []
        }
        return (node.mapping ?? []).compactMap { pair in
            let name = self.name(Spanned(pair.key.text, at: pair.key.span), "port")
            return name.flatMap { name in
                ports.int(pair.value, name.value, in: reader.table.range(of: "port")).map { (name, $0) }
            }
        }
    }

    /// Returns the default monitor for a node's roles.
    static func defaultMonitor(of node: Node) -> ProbeSpecification? {
        if node.has(.zookeeper) {
            return RoleTraits.zookeeper.monitor?.probe
        }
        return (["broker", "main"].first { node.ports[$0] != nil } ?? node.controllerPortName).map { .tcp(port: $0) }
    }

    // MARK: All nodes

    /// Reports nodes that share a name, an address or an id, which Selfheal or the cluster would confuse.
    ///
    /// Names and addresses must differ between clusters too, but each cluster has its own ids.
    private func checkNodesAreDistinct(_ nodes: [PlacedNode]) {
        var ids: [String: SourceSpan] = [:]
        for placed in nodes {
            let node = placed.node
            if let first = self.knownNodes.names.updateValue(placed.span, forKey: node.name) {
                self.sink.report(.duplicateNode(node.name.text, at: placed.span, first: first))
            }
            for port in placed.ports {
                let address = "\(node.host):\(port.value)"
                if let first = self.knownNodes.addresses.updateValue(port.span, forKey: address) {
                    self.sink.report(.duplicateAddress(address, at: port.span, first: first))
                }
            }
            if let id = node.id, let role = node.roles.first, let span = placed.id {
                if let first = ids.updateValue(span, forKey: "\(role) \(id)") {
                    self.sink.report(.duplicateID(id, role: role, at: span, first: first))
                }
            }
        }
    }
}
