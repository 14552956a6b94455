// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVerifier
import RunVocabulary

/// Writes a scenario in which the nodes that are down now are killed and every gate is approved, for users to edit.
struct DefaultScenario {
    /// The number of nodes that are taken from each selection.
    private static let nodeLimit = 20

    private let plan: Plan
    private let nodes: [Node]
    private let roles: [RoleTraits]
    private let down: Set<String>

    init(_ input: AnalysisInput, down: Set<String>) {
        self.down = down
        let counts = Dictionary(input.plan.selections.map { ($0.name, Self.nodeLimit) }) { $1 }
        let selected = SyntheticInventory.make(
            for: input.plan,
            parameters: input.parameters,
            counts: counts,
            from: input.inventory
        ).nodes
        self.plan = input.plan
        self.nodes = selected.isEmpty ? Array(input.inventory.nodes.prefix(1)) : selected
        self.roles = input.inventory.roles ?? []
    }

    var text: String {
        let (members, brokers) = (self.nodes(in: .zookeeper), self.nodes(in: .kafkaBroker))
        let controllers = self.nodes(in: .kraftController)
        let others = self.nodes.filter { node in !RoleTraits.builtIn.contains { node.roles.contains($0.name) } }
        var lines = ["scenario: current", "cluster:"]
        for (key, nodes) in [("zookeeper", members), ("brokers", brokers), ("nodes", others)] where !nodes.isEmpty {
            lines.append("  \(key):")
            lines += nodes.map {
                "    \(Self.quoted($0.name.text)): \(self.attributes(of: $0, isOther: key == "nodes").text)"
            }
        }
        if !controllers.isEmpty {
            lines.append("  controllers: \(controllers == brokers ? "combined" : String(controllers.count))")
        }
        let people = self.people
        lines += people.isEmpty ? [] : ["people:"] + people
        // The scenario names dedicated controllers itself.
        let named = members + brokers + others
        let killed = named.filter { self.down.contains($0.name.text) }
        func kill(_ node: Node) -> String { "{ at: 0s, kill: \(Self.quoted(node.name.text)) }" }
        if killed.isEmpty {
            lines += named.prefix(1).map { "# timeline: [\(kill($0))]" }
        } else {
            lines += ["timeline:"] + killed.map { "  - \(kill($0))" }
        }
        return (lines + ["start: { at: 1s }\n"]).joined(separator: "\n")
    }

    private func nodes(in role: RoleTraits) -> [Node] {
        self.nodes.filter { $0.roles.contains(role.name) }
    }

    private func attributes(of node: Node, isOther: Bool) -> JSON {
        var members: [JSONMember] = []
        if isOther {
            members.append(JSONMember("roles", .array(node.roles.map { .string($0) })))
            if let service = self.roles.first(where: { node.roles.contains($0.name) })?.service {
                members.append(JSONMember("service", .string(service)))
            }
        }
        if !node.datacenter.isEmpty {
            members.append(JSONMember("datacenter", .string(node.datacenter)))
        }
        if !node.labels.isEmpty {
            members.append(
                JSONMember(
                    "labels",
                    .object(node.labels.keys.sorted().map { JSONMember($0, .string(node.labels[$0] ?? "")) })
                )
            )
        }
        return .object(members)
    }

    /// One line for each person that a gate names, and enough approvers with the roles that gates name.
    private var people: [String] {
        var (roles, names, needed) = (Set<String>(), Set<String>(), 0)
        for case .approve(let gate) in self.plan.regions.flatMap(\.states).map(\.action) {
            needed = max(needed, gate.needed)
            for approver in gate.from {
                switch approver {
                case .role(let role): roles.insert(role)
                case .person(let name): names.insert(name.text)
                }
            }
        }
        let approvers = names.sorted() + (0..<(roles.isEmpty ? 0 : needed)).map { "approver\($0 + 1)" }
        let list = roles.sorted().map(Self.quoted).joined(separator: ", ")
        return approvers.map { "  \(Self.quoted($0)): { roles: [\(list)], after: { min: 30s, max: 3m } }" }
    }

    private static func quoted(_ text: String) -> String {
        JSON.string(text).text
    }
}
