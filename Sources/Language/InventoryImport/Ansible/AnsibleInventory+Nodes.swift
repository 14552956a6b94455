// Selfheal
// SPDX-License-Identifier: Apache-2.0

import SelfhealConfiguration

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
    package func converted() throws(ImportFailure) -> ImportedInventory {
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
            let inherited = groups.compactMap { self.groups[$0] }
            let variables = inherited.flatMap(\.variables) + inherited.flatMap(\.fileVariables) + host.variables
            guard var node = HostConversion.node(named: name, variables, &result) else {
                let reason = "its 'ansible_host' or 'ansible_port' cannot be converted"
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
        let ranks = found.map { name -> (Int, Int, String) in
            let priority = self.groups[name]?.variables.last { $0.name == "ansible_group_priority" }?.value
            return (depths[name] ?? 1, priority.flatMap { Int($0) } ?? 1, name)
        }
        return ranks.sorted { $0 < $1 }.map(\.2)
    }
}

/// Applies the variables of one host to its node.
private struct HostConversion {
    private static let trueWords = ["true", "yes", "on", "1"]
    private static let falseWords = ["false", "no", "off", "0"]
    private static let invalid = "its value is invalid"

    private var node: ImportedNode
    private var becomes = false
    private var becomeUser: String? = "root"

    /// Returns `nil` if the address is unknown, because a guess could send commands to another machine.
    static func node(
        named name: String,
        _ variables: [AnsibleVariable],
        _ result: inout ImportedInventory
    ) -> ImportedNode? {
        var conversion = Self(node: ImportedNode(name: name, host: name))
        var isReachable = true
        for (name, variable) in Dictionary(variables.map { ($0.name, $0) }, uniquingKeysWith: { $1 })
            .sorted(by: { $0.key < $1.key })
        {
            guard let reason = variable.problem ?? conversion.apply(variable) else {
                continue
            }
            result.omit(variable.subject, at: variable.place, because: reason)
            isReachable = isReachable && name != "ansible_host" && name != "ansible_port"
            if name == "ansible_become_user" {
                conversion.becomeUser = nil
            }
        }
        conversion.node.become = conversion.becomes ? conversion.becomeUser : nil
        return isReachable ? conversion.node : nil
    }

    /// Returns the reason if the variable is not converted.
    private mutating func apply(_ variable: AnsibleVariable) -> String? {
        let value = variable.value ?? ""
        switch variable.name {
        case "ansible_host":
            guard Characters.isHost(value) else { return Self.invalid }
            self.node.host = value
        case "ansible_port":
            guard let port = value.asPort else { return Self.invalid }
            self.node.login.port = port
        case "ansible_user":
            guard value.isAccount else { return Self.invalid }
            self.node.login.user = value
        case "ansible_ssh_private_key_file":
            guard value.isKeyPath else { return Self.invalid }
            self.node.login.identityFile = value
        case "ansible_become":
            guard (Self.trueWords + Self.falseWords).contains(value.lowercased()) else { return Self.invalid }
            self.becomes = Self.trueWords.contains(value.lowercased())
        case "ansible_become_user":
            guard value.isAccount else { return Self.invalid }
            self.becomeUser = value
        case "ansible_become_method": return value == "sudo" ? nil : "the imported nodes use sudo"
        case "ansible_connection":
            return ["ssh", "smart", "paramiko"].contains(value) ? nil : "Selfheal reaches nodes only over SSH"
        case "ansible_ssh_common_args", "ansible_ssh_extra_args": return self.apply(sshArguments: value)
        case "ansible_group_priority": return Int(value) == nil ? Self.invalid : nil
        case let name where name.hasPrefix("ansible_"): return "Selfheal has no such setting"
        case _ where !variable.isLabel: return "only short, plain values become labels, because others may hold secrets"
        case "datacenter": self.node.datacenter = value
        case "rack": self.node.rack = value
        default: self.node.labels[variable.name] = value
        }
        return nil
    }

    /// Takes the jump hosts from `-J` or `-o ProxyJump=`.
    private mutating func apply(sshArguments text: String) -> String? {
        guard var words = text[...].words?[...] else {
            return Self.invalid
        }
        var reason: String?
        while let word = words.popFirst() {
            let option = word == "-o" || word == "-J" ? word + (words.popFirst() ?? "") : word
            let prefix = ["-J", "-oProxyJump=", "-oProxyJump "].first { option.hasPrefix($0) }
            if let prefix, let jumps = JumpHost.chain(String(option.dropFirst(prefix.count))) {
                self.node.jumps = jumps
            } else {
                reason = "of its SSH options, only a ProxyJump with up to \(JumpHost.limit) hosts is converted"
            }
        }
        return reason
    }
}
