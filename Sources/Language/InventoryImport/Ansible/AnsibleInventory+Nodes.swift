// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// Converts hosts to nodes.
extension AnsibleInventory {
    private static let implicitGroups: Set<String> = ["all", "ungrouped"]
    /// The usual names of the groups whose hosts get a built-in role.
    private static let builtInGroups: [(list: ImportedNode.List, names: Set<String>, ids: [String])] = [
        (.brokers, ["kafka_broker", "kafka_brokers", "kafka"], ["broker_id", "kafka_broker_id", "node_id"]),
        (.zookeeper, ["zookeeper", "zookeepers", "zookeeper_nodes"], ["zookeeper_id", "myid"]),
        (
            .controllers, ["kafka_controller", "kafka_controllers", "kraft_controller", "kraft_controllers"],
            ["node_id"]
        ),
    ]

    /// Returns the nodes, with their groups as roles and their variables applied in Ansible's order.
    ///
    /// `read` returns the file that an SSH option `-F` names, or `nil` if it cannot be read.
    package func converted(
        reading read: @escaping (String) -> SourceText? = { _ in nil }
    ) throws(ImportFailure) -> ImportedInventory {
        var files = AnsibleHost.SSHFiles(read: read)
        var result = self.result
        let depths = try self.depths()
        let parents = Set(self.groups.values.flatMap(\.parents))
        var used = Self.implicitGroups
        var names: Set<String> = []
        var claimed: Set<String> = []
        for name in self.hostNames {
            guard let host = self.hosts[name] else {
                continue
            }
            let groups = self.groups(of: host, depths)
            used.formUnion(groups)
            let variables = self.variables(of: host, in: groups, &result)
            guard var node = AnsibleHost.node(named: name, variables, &files, &result) else {
                let reason = "its address, port or route cannot be converted"
                result.omit("host \(name.quotedIfPlain)", at: host.place, because: reason)
                continue
            }
            // A group 'kafka' with children usually includes the ZooKeeper servers too.
            let own = groups.filter { !Self.implicitGroups.contains($0) }
            let direct = own.filter { $0 != "kafka" || !parents.contains($0) }
            node.roles = Set(own.filter { !Self.isBuiltIn($0) || !direct.contains($0) }.map(\.asName)).sorted()
            for part in Self.services(of: node, in: direct, at: host.place, &claimed, &result) {
                result.add(part, at: host.place, names: &names)
            }
        }
        for omission in files.omissions {
            result.omit(omission.subject, at: omission.place, because: omission.reason)
        }
        for (name, group) in self.groups.sorted(by: { $0.key < $1.key }) where !used.contains(name) {
            result.omit("group \(name.quotedIfPlain)", at: group.place, because: "it has no hosts")
        }
        return result
    }

    private static func isBuiltIn(_ group: String) -> Bool {
        self.builtInGroups.contains { $0.names.contains(group) }
    }

    /// Returns one node for each Kafka or ZooKeeper service of the host, or else the host's node.
    private static func services(
        of host: ImportedNode,
        in groups: [String],
        at place: SourceLine,
        _ claimed: inout Set<String>,
        _ result: inout ImportedInventory
    ) -> [ImportedNode] {
        var nodes: [ImportedNode] = []
        for (list, names, ids) in self.builtInGroups where !names.isDisjoint(with: groups) {
            let subject = "host \(host.name.quotedIfPlain) under '\(list.rawValue)'"
            guard claimed.insert("\(list) at \(host.host)").inserted else {
                result.omit(subject, at: place, because: "another has the same address; add it with its own 'port'")
                continue
            }
            var node = host
            node.list = list
            if !nodes.isEmpty {
                // A command for a role must reach the host once.
                node.name += list == .zookeeper ? "-zookeeper" : "-controller"
                node.roles = []
            }
            if let id = ids.lazy.compactMap({ host.labels[$0].flatMap { Int32($0) } }).first, id >= 0 {
                if claimed.insert("\(list) with \(id)").inserted {
                    node.id = Int(id)
                } else {
                    result.omit("the id of \(subject)", at: place, because: "another node has the same id")
                }
            }
            nodes.append(node)
        }
        return nodes.isEmpty ? [host] : nodes
    }

    /// Returns each group's distance from `all`.
    private func depths() throws(ImportFailure) -> [String: Int] {
        var depths = ["all": 0]
        var waiting = self.groups.filter { $0.key != "all" }.sorted { $0.key < $1.key }
        while let first = waiting.first {
            let count = waiting.count
            waiting.removeAll { name, group in
                guard group.parents.allSatisfy({ depths[$0] != nil }) else {
                    return false
                }
                depths[name] = 1 + (group.parents.compactMap { depths[$0] }.max() ?? 0)
                return true
            }
            guard waiting.count < count else {
                let message = "group \(first.key.quotedIfPlain) is in or below a cycle of 'children'; remove the cycle"
                throw ImportFailure(message, at: first.value.place)
            }
        }
        return depths
    }

    /// Returns the host's groups and their ancestors, from the lowest precedence to the highest.
    private func groups(of host: Host, _ depths: [String: Int]) -> [String] {
        var found: Set<String> = ["all"]
        // A host is ungrouped only if it is in no other group.
        let named = host.groups.subtracting(Self.implicitGroups)
        var next = named.isEmpty ? ["ungrouped"] : Array(named)
        while let name = next.popLast() {
            if found.insert(name).inserted {
                next += self.groups[name]?.parents ?? []
            }
        }
        let ranks = found.map { (depths[$0] ?? 1, self.priority(of: $0), $0) }
        return ranks.sorted { $0 < $1 }.map(\.2)
    }
}
