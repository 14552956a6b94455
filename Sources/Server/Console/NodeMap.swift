// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ControlAPI
import RunVocabulary

/// Groups the nodes of one cluster by datacenter and roles, and selects those that a page of bounded size names.
struct NodeMap {
    struct Group {
        let datacenter: String
        let roles: [String]
        /// All nodes of the group, those that need attention first.
        let nodes: [NodeStatus]
    }

    static let groupLimit = 48
    /// The number of nodes that are named without a search, and with one.
    static let usualBudget = 96
    static let searchBudget = 500
    /// The number of nodes that each group names in any case.
    private static let minimumNames = 4

    /// The groups by datacenter and roles; beyond ``groupLimit``, those that need attention most.
    let groups: [Group]
    let omittedGroups: Int
    /// The number of nodes that each group names.
    let namesPerGroup: Int

    init(_ nodes: [NodeStatus], budget: Int) {
        let all = Dictionary(grouping: nodes) { [$0.datacenter] + $0.roles.sorted() }
            .sorted { $0.key.lexicographicallyPrecedes($1.key) }
            .map { key, nodes in
                Group(datacenter: key[0], roles: Array(key.dropFirst()), nodes: Self.ordered(nodes))
            }
        let ranks = all.map { Self.rank(of: $0.nodes[0]) }
        let kept = all.indices.sorted { (ranks[$0], $0) < (ranks[$1], $1) }.prefix(Self.groupLimit)
        self.groups = kept.sorted().map { all[$0] }
        self.omittedGroups = all.count - kept.count
        self.namesPerGroup = max(Self.minimumNames, budget / max(kept.count, 1))
    }

    /// Returns the nodes for which each word is a part of the name, or is a role, a place or a state.
    static func search(_ nodes: [NodeStatus], for text: String) -> [NodeStatus] {
        let words = text.lowercased().split(separator: " ").map { String($0) }
        return nodes.filter { node in
            let states: [String?] = [node.health, node.leads, node.isHeld == true ? "held" : nil]
            let terms = (node.roles + [node.datacenter, node.cluster, node.host] + states.compactMap { $0 })
                .map { $0.lowercased() }
            let name = node.name.lowercased()
            return words.allSatisfy { terms.contains($0) || name.contains($0) }
        }
    }

    /// Sorts by rank, and then by name, with `web2` before `web10`.
    private static func ordered(_ nodes: [NodeStatus]) -> [NodeStatus] {
        let keys = nodes.map { node in
            (self.rank(of: node), NodeName(node.name).naturalKey)
        }
        return nodes.indices.sorted { keys[$0] < keys[$1] }.map { nodes[$0] }
    }

    private static func rank(of node: NodeStatus) -> Int {
        switch node.health {
        case "down": 0
        case "unknown": 1
        default: node.isHeld == true ? 2 : node.leads != nil ? 3 : 4
        }
    }
}

extension QuorumEntry {
    /// The number of further failures that the quorum survives, in words and as a tone.
    var margin: (words: String, tone: String) {
        let spare = self.up - self.needed
        if spare >= 0 {
            let bound = self.unknown > 0 ? "at least " : ""
            let none = self.unknown > 0 ? "may not survive another failure" : "cannot take another failure"
            return spare > 0 ? ("can take \(bound)\(spare.counted("more failure"))", "good") : (none, "warn")
        }
        if spare + self.unknown >= 0 {
            return ("quorum unknown", "warn")
        }
        return (spare + self.unknown + self.held >= 0 ? "no quorum without the held nodes" : "quorum lost", "bad")
    }
}
