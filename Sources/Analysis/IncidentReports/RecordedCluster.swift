// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunCore
import RunPlan
import RunSimulator
import RunVocabulary

/// Describes the nodes of a recorded run as the `cluster` of a scenario.
struct RecordedCluster {
    private let inventory: Inventory
    private let nodes: [Node]
    private let firstFacts: [NodeName: [String: Fact]]
    /// The services that the runbook controls, besides the built-in ones.
    private let services: [String]

    init(binding: RunBinding, events: [RunEvent], inputs: RecordedInputs) {
        let (inventory, plan) = (binding.inventory, binding.plan)
        let touched = inputs.actions.compactMap(\.action.target) + inputs.probes.compactMap(\.site.target)
        let names = Set(plan.selectedNodes(parameters: binding.parameters, in: inventory) + touched)
        let calledRoles = Set(plan.allSelections.dropFirst(plan.selections.count).compactMap(\.role))
        let used = inventory.nodes.filter { names.contains($0.name) || !calledRoles.isDisjoint(with: $0.roles) }
        // The guard rails count the voters of the quorums on which these nodes depend.
        let roles = Set(used.flatMap { $0.has(.kafkaBroker) ? RoleTraits.quorumNames : $0.roles })
        let usedNames = Set(used.map(\.name))
        self.inventory = inventory
        self.nodes = inventory.nodes.filter { node in
            usedNames.contains(node.name)
                || node.cluster == inventory.home && inventory.quorums(of: node).contains { roles.contains($0.name) }
        }
        self.firstFacts = events.firstFacts
        var services: Set<String> = []
        for case .run(let action) in plan.states.map(\.state.action) {
            if case .service(let name, _) = action.command {
                services.insert(name)
            }
        }
        self.services = services.subtracting(["zookeeper", "kafka"]).sorted()
    }

    /// The lines below `cluster:`.
    var lines: [String] {
        let header: JSON = ["name": .string(self.inventory.clusterName), "id": .string(self.inventory.clusterID)]
        let members = self.nodes.filter { $0.has(.zookeeper) }
        let brokers = self.nodes.filter { $0.has(.kafkaBroker) && !$0.has(.zookeeper) }
        let others = self.nodes.filter { !$0.has(.kafkaBroker) && !$0.has(.zookeeper) }
        let roles = (self.inventory.roles ?? []).filter { role in others.contains { $0.has(role) } }
        var hosts = others.map { JSONMember($0.name.text, self.attributes(ofOther: $0)) }
        // A scenario knows a service only through a node that runs it, and needs at least one node.
        let known = others.compactMap(self.service(of:)) + roles.compactMap(\.service)
        for service in self.services where !known.contains(service) {
            hosts.append(JSONMember("runs_\(service)", ["roles": ["unused"], "service": .string(service)]))
        }
        if self.nodes.isEmpty, hosts.isEmpty {
            hosts.append(JSONMember("unused", ["roles": ["unused"]]))
        }
        let traits = roles.map { role -> JSONMember in
            let traits: JSON = ["service": .optional(role.service), "quorum": .bool(role.hasQuorum)]
            return JSONMember(role.name, traits.withoutEmptyMembers)
        }
        let sections: [(String, [JSONMember])] = [
            ("zookeeper", members.map { JSONMember($0.name.text, self.attributes(ofMember: $0)) }),
            ("brokers", brokers.map { JSONMember($0.name.text, self.attributes(ofBroker: $0)) }),
            ("nodes", hosts), ("roles", traits),
        ]
        return (header.withoutEmptyMembers.members ?? []).map(\.yamlLine)
            + sections.flatMap { key, entries -> [String] in entries.map(\.yamlLine).under("\(key):") }
    }

    private func service(of node: Node) -> String? {
        self.inventory.traits(of: node).compactMap(\.service).first
            ?? self.services.first { self.inventory.command(of: $0, .start, on: node) != nil }
    }

    private func attributes(ofMember node: Node) -> JSON {
        let isLost = self.firstFacts[node.name]?["data"] == .string("lost")
        return self.attributes(of: node, ["data": .optional(isLost ? "lost" : nil), "observer": .flag(!node.isVoter)])
    }

    private func attributes(ofBroker node: Node) -> JSON {
        self.attributes(of: node, ["controller": .flag(node.has(.kraftController))])
    }

    private func attributes(ofOther node: Node) -> JSON {
        let hasQuorum = (self.inventory.roles ?? []).contains { $0.hasQuorum && node.has($0) }
        let own: JSON = [
            "roles": .strings(node.roles.isEmpty ? ["none"] : node.roles), "service": .optional(self.service(of: node)),
            "observer": .flag(hasQuorum && !node.isVoter),
        ]
        return self.attributes(of: node, own)
    }

    private func attributes(of node: Node, _ own: JSON) -> JSON {
        let isDown = self.firstFacts[node.name]?["answered"] == .bool(false)
        let cluster = node.cluster == self.inventory.home ? nil : self.inventory.name(ofCluster: node.cluster)
        let common: JSON = [
            "state": .optional(isDown ? "down" : nil), "cluster": .optional(cluster),
            "datacenter": .string(node.datacenter), "labels": .sorted(node.labels),
            "ports": .object(node.ports.sorted { $0.key < $1.key }.map { JSONMember($0.key, .count($0.value)) }),
        ]
        return JSON.object((own.members ?? []) + (common.members ?? [])).withoutEmptyMembers
    }
}

extension JSON {
    /// Returns `true`, or null for a key that can be left out.
    fileprivate static func flag(_ isSet: Bool) -> JSON {
        isSet ? .bool(true) : .null
    }
}

extension JSONMember {
    var yamlLine: String { "\(JSON.string(self.name).flowYAML): \(self.value.flowYAML)" }
}

extension [String] {
    /// Returns the lines indented under a key, or nothing if there are none.
    func under(_ key: String) -> [String] {
        self.isEmpty ? [] : [key] + self.map { "  \($0)" }
    }
}
