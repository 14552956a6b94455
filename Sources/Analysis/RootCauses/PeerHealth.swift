// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunPlan
package import RunVocabulary

/// The monitor results of the probed nodes, from which a node's own, quorum and location facts are derived.
package struct PeerHealth: Sendable {
    /// The number of failed nodes that a fact names.
    private static let nameLimit = 12

    private let inventory: Inventory
    /// The facts of each probed node's monitors.
    package var observed: [NodeName: [String: Fact]] = [:]

    package init(in inventory: Inventory) {
        self.inventory = inventory
    }

    /// Whether the node is down or unknown; a node that was not probed is not failing.
    package func isFailing(_ node: NodeName) -> Bool {
        self.observed[node].map { $0["serving"] != .bool(true) } ?? false
    }

    /// Returns the monitored nodes that were not probed yet, those closest to the subjects first.
    package func peers(of subjects: [Node]) -> [NodeName] {
        let voters = Set(subjects.flatMap { self.quorum(of: $0)?.voters.map(\.name) ?? [] })
        func distance(_ node: Node) -> Int {
            let near = subjects.filter { $0.datacenter == node.datacenter }
            return voters.contains(node.name) ? 0 : near.contains { $0.rack == node.rack } ? 1 : near.isEmpty ? 3 : 2
        }
        let others = self.inventory.nodes.filter { self.observed[$0.name] == nil && !$0.allMonitors.isEmpty }
        return others.map { (distance($0), $0.name) }.sorted { $0 < $1 }.map(\.1)
    }

    package func facts(of node: Node) -> [String: Fact] {
        let own = self.observed[node.name]
        let serving = own?["serving"]
        let health =
            own == nil ? "unmonitored" : serving == .bool(true) ? "up" : serving == .bool(false) ? "down" : "unknown"
        let status = own?["status"].map { "HTTP status \($0.text)" } ?? "not serving"
        let problem = own?["problem"]?.text ?? ""
        var facts: [String: Fact] = [
            "node.name": .string(node.name.text), "node.host": .string(node.host), "node.roles": .strings(node.roles),
            "node.health": .string(health), "node.failing": .bool(self.isFailing(node.name)),
            "node.problem": .string(problem.isEmpty && health == "down" ? status : String(problem.prefix(1_000))),
            "monitor.answered": .bool(own?["answered"] == .bool(true)), "monitor.status": own?["status"] ?? .int(0),
            "monitor.reason": own?["reason"] ?? .string(""),
        ]
        let probed = self.inventory.nodes.filter { self.observed[$0.name] != nil }
        let near = probed.filter { $0.datacenter == node.datacenter }
        let groups: [(group: String, name: String, nodes: [Node])] = [
            ("fleet", "", probed), ("datacenter", node.datacenter, node.datacenter.isEmpty ? [] : near),
            ("rack", node.rack, node.rack.isEmpty ? [] : near.filter { $0.rack == node.rack }),
        ]
        for (group, name, nodes) in groups {
            facts["\(group).name"] = .string(name)
            facts["\(group).nodes"] = .int(Int64(nodes.count))
            facts["\(group).hosts"] = .int(Int64(Set(nodes.map(\.host)).count))
            facts["\(group).failed"] = .int(Int64(nodes.count { self.isFailing($0.name) }))
            facts["\(group).failed_nodes"] = self.failed(among: nodes)
        }
        return facts.merging(self.quorumFacts(of: node)) { $1 }
    }

    /// Returns every fact that depends on other nodes as unknown.
    package static func unknownPeerFacts(because reason: String) -> [String: Fact] {
        DiagnosisFacts.unknown(["fleet", "datacenter", "rack", "quorum"], because: reason)
    }

    private func failed(among nodes: [Node]) -> Fact {
        .strings(nodes.filter { self.isFailing($0.name) }.prefix(Self.nameLimit).map(\.name.text))
    }

    /// The quorum in which the node votes, or on which it depends as an observer or a broker.
    private func quorum(of node: Node) -> (role: String, voters: [Node])? {
        let cluster = self.inventory.cluster(of: node)
        let needed: [RoleTraits] = node.has(.kafkaBroker) ? [.zookeeper, .kraftController] : []
        let roles = cluster.traits(of: node).filter(\.hasQuorum) + needed
        return roles.map { (role: $0.name, voters: cluster.voters(of: $0)) }.first { !$0.voters.isEmpty }
    }

    private func quorumFacts(of node: Node) -> [String: Fact] {
        let (role, voters) = self.quorum(of: node) ?? ("", [])
        let unprobed = voters.first { self.observed[$0.name] == nil }
        return [
            "quorum.role": .string(role), "quorum.member": .bool(voters.contains { $0.name == node.name }),
            "quorum.voters": .int(Int64(voters.count)),
            "quorum.needed": .int(voters.isEmpty ? 0 : Int64(Inventory.quorum(voters: voters.count))),
            "quorum.serving": unprobed.map { .unknown("the voter \($0.name) was not probed") }
                ?? .int(Int64(voters.count { !self.isFailing($0.name) })),
            "quorum.failed_nodes": self.failed(among: voters),
        ]
    }
}
