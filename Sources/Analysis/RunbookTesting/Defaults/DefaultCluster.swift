// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunActions
import RunPlan
import RunSimulator
import RunVerifier
import RunVocabulary

/// The `cluster` of a scenario that has none: the configured nodes that the runbook selects, or generated ones.
struct DefaultCluster {
    /// The number of configured nodes that are taken from each selection.
    private static let nodeLimit = 20
    /// The number of generated nodes of a role.
    private static let generatedSize = 3
    /// The number of groups of nodes in which faults are tried.
    private static let groupLimit = 4

    let inventory: Inventory
    /// A sentence that states where the nodes come from.
    var choice: String
    private let plan: Plan
    private let isConfigured: Bool

    init(for plan: Plan, parameters: [String: Fact], configured: Inventory?) {
        var inventory: Inventory
        var choice: String
        if let configured {
            let counts = Dictionary(plan.allSelections.map { ($0.name, Self.nodeLimit) }) { $1 }
            inventory = SyntheticInventory.make(for: plan, parameters: parameters, counts: counts, from: configured)
            choice = "the configuration's nodes \(inventory.nodes.map(\.name).abbreviatedList)"
            if inventory.nodes
                != SyntheticInventory.make(for: plan, parameters: parameters, counts: [:], from: configured).nodes
            {
                choice += " (the first \(Self.nodeLimit) of each selection)"
            }
        } else {
            inventory = SyntheticInventory.make(
                for: plan,
                parameters: parameters,
                counts: [:],
                plainSize: Self.generatedSize
            )
            // A Kafka cluster has only one kind of quorum.
            let controllers = inventory.nodes.filter { $0.has(.kraftController) }.map(\.name.text)
            if inventory.nodes.contains(where: { $0.has(.zookeeper) }) {
                let isNamed = parameters.values.contains { controllers.contains($0.text) }
                inventory.nodes.removeAll { $0.has(isNamed ? .zookeeper : .kraftController) }
            }
            if plan.readsNodeData {
                for index in inventory.nodes.indices {
                    inventory.nodes[index].labels[OpaqueSource.nodeMarker] = ""
                }
            }
            choice = "the generated nodes \(inventory.nodes.map(\.name).abbreviatedList)"
        }
        self.choice = inventory.nodes.isEmpty ? "the runbook selects no node" : "the cluster has \(choice)"
        (self.inventory, self.plan, self.isConfigured) = (inventory, plan, configured != nil)
    }

    /// The nodes by role and site, which may fail together.
    var groups: [[NodeName]] {
        var groups: [[NodeName]] = []
        for node in self.inventory.nodes {
            let peers = self.inventory.nodes.filter { $0.roles == node.roles && $0.cluster == node.cluster }.map(\.name)
            if !groups.contains(peers) {
                groups.append(peers)
            }
        }
        return Array(groups.prefix(Self.groupLimit))
    }

    /// The lines of the key `cluster`.
    var lines: [String] {
        var sections: [String: [String]] = [:]
        for node in self.inventory.nodes {
            let key = node.has(.zookeeper) ? "zookeeper" : node.has(.kafkaBroker) ? "brokers" : "nodes"
            sections[key, default: []].append("\(node.name.text.yamlText): \(self.attributes(of: node, in: key))")
            if key == "zookeeper", node.has(.kafkaBroker) {
                // A simulated node has one process.
                let name = "\(node.name)-broker".yamlText
                sections["brokers", default: []].append("\(name): \(self.attributes(of: node, in: "brokers"))")
            }
        }
        if sections.isEmpty {
            sections["nodes"] = ["unused: { roles: [unused] }"]
        }
        sections["roles"] = self.roles
        let name = self.isConfigured ? ["  name: \(self.inventory.clusterName.yamlText)"] : []
        return ["cluster:"] + name
            + ["zookeeper", "brokers", "nodes", "roles"].flatMap { key -> [String] in
                let entries = sections[key] ?? []
                return entries.isEmpty ? [] : ["  \(key):"] + entries.map { "    \($0)" }
            }
    }

    /// The traits of the other nodes' roles; a role that declares no service takes the one that is named like it.
    private var roles: [String] {
        let hosts = self.inventory.nodes.filter { !$0.has(.zookeeper) && !$0.has(.kafkaBroker) }
        let (names, services) = (Set(hosts.flatMap(\.roles)).sorted(), self.plan.serviceNames)
        return names.filter { RoleTraits.builtIn(named: $0) == nil }.compactMap { name in
            let declared = self.inventory.roles?.first { $0.name == name }
            let service = declared?.service ?? services.first { $0 == name }
            let traits =
                (service.map { ["service: \($0.yamlText)"] } ?? [])
                + (declared?.hasQuorum == true ? ["quorum: true"] : [])
            return traits.isEmpty ? nil : "\(name.yamlText): \(traits.yamlMapping)"
        }
    }

    private func attributes(of node: Node, in section: String) -> String {
        var members: [String] = []
        if section == "nodes" {
            members.append("roles: \(node.roles.yamlList)")
            members += node.has(.kraftController) ? ["service: kafka_controller"] : []
        } else if section == "brokers", node.has(.kraftController) {
            members.append("controller: true")
        }
        if !node.isVoter, section != "brokers", self.inventory.traits(of: node).contains(where: \.hasQuorum) {
            members.append("observer: true")
        }
        if node.cluster != self.inventory.home {
            members.append("cluster: \(self.inventory.name(ofCluster: node.cluster).yamlText)")
        }
        if !node.datacenter.isEmpty {
            members.append("datacenter: \(node.datacenter.yamlText)")
        }
        if !node.labels.isEmpty {
            let labels = node.labels.sorted { $0.key < $1.key }.map { "\($0.key.yamlText): \($0.value.yamlText)" }
            members.append("labels: \(labels.yamlMapping)")
        }
        let ports = self.ports(of: node).sorted { $0.key < $1.key }.map { "\($0.key.yamlText): \($0.value)" }
        return (members + (ports.isEmpty ? [] : ["ports: \(ports.yamlMapping)"])).yamlMapping
    }

    /// The configured ports, or for a generated node all that the runbook names.
    private func ports(of node: Node) -> [String: Int] {
        guard !self.isConfigured else {
            return node.ports
        }
        var names: Set<String> = []
        for (_, state) in self.plan.states {
            names.formUnion(state.action.probes.compactMap(\.port).filter { Int($0) == nil })
            names.formUnion(state.expressionsAndValues.flatMap(\.root.portNames))
        }
        let added = names.subtracting(node.ports.keys).sorted().enumerated().map { ($1, 8_001 + $0) }
        return node.ports.merging(added) { own, _ in own }
    }
}

extension Plan {
    /// Whether an expression reads labels or racks, which generated nodes lack.
    fileprivate var readsNodeData: Bool {
        self.regions.flatMap(\.states).flatMap(\.expressionsAndValues).contains {
            $0.text.contains("labels") || $0.text.contains(".rack")
        }
    }
}

extension CELNode {
    /// The names in `….ports.NAME`.
    fileprivate var portNames: [String] {
        if case .select(let port) = self.kind, case .select(let ports) = port.operand.kind, ports.field == "ports" {
            return [port.field]
        }
        return self.children.flatMap(\.portNames)
    }
}
