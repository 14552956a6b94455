// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ControlAPI
import RunVocabulary

/// The values of the overview's map.
extension Fields {
    private static let healthOrder = ["down", "unknown", "up", "unmonitored"]
    private static let healthSigns = ["down": "✕", "unknown": "?", "up": "●", "unmonitored": "○"]

    /// Returns the address of a node's page, relative to the overview.
    static func address(ofNode name: String) -> String {
        "nodes/\(name.percentEncoded)"
    }

    /// Describes the nodes of one cluster, or those that a search has found.
    init(cluster: String, nodes: [NodeStatus], quorums: [QuorumEntry], search: String?) {
        let map = NodeMap(nodes, budget: search == nil ? NodeMap.usualBudget : NodeMap.searchBudget)
        let places = Dictionary(grouping: map.groups, by: \.datacenter).sorted { $0.key < $1.key }
        let datacenters = places.map { name, groups -> Fields in
            [
                "datacenter": places.count == 1 && name == cluster ? nil : name,
                "groups": groups.map { Fields($0, showing: map.namesPerGroup, isSearch: search != nil) },
            ]
        }
        self = [
            "name": cluster, "counts": Self.counts(of: nodes), "datacenters": datacenters,
            "quorums": quorums.map { Fields(quorum: $0) },
            "omitted": map.omittedGroups > 0 ? map.omittedGroups.counted("more group") : nil,
        ]
    }

    private init(_ group: NodeMap.Group, showing limit: Int, isSearch: Bool) {
        let nodes = group.nodes.prefix(limit).map { node -> Fields in
            let isHeld = node.isHeld == true
            return [
                "name": node.name, "address": Self.address(ofNode: node.name), "health": node.health,
                "sign": Self.healthSigns[node.health], "leads": node.leads, "isHeld": isHeld,
                "isNotable": isHeld || node.health == "down" || node.health == "unknown",
                "tone": isHeld ? "held" : Fields.state(node.health)["tone"],
            ]
        }
        let rest = group.nodes.count - nodes.count
        let terms = [group.datacenter] + group.roles
        self = [
            "roles": group.roles.isEmpty ? "no role" : group.roles.joined(separator: ", "), "nodes": nodes,
            "size": group.nodes.count, "rest": rest > 0 ? "\(rest) more" : nil,
            "restQuery": isSearch ? nil : terms.joined(separator: " ").percentEncoded,
        ]
    }

    private init(quorum: QuorumEntry) {
        let voters = quorum.up + quorum.down + quorum.held + quorum.unknown
        let absent = [(quorum.down, "down"), (quorum.held, "held"), (quorum.unknown, "unknown")]
            .filter { $0.0 > 0 }.map { ", \($0.0) \($0.1)" }.joined()
        self = [
            "role": quorum.role, "margin": quorum.margin.words, "tone": quorum.margin.tone,
            "votes": "\(quorum.up) of \(voters) up\(absent); needs \(quorum.needed)",
        ]
    }

    private static func counts(of nodes: [NodeStatus]) -> [Fields] {
        let counts = self.healthOrder.map { health in (health, nodes.count { $0.health == health }) }
        return (counts + [("held", nodes.count { $0.isHeld == true })]).filter { $0.1 > 0 }.map {
            word,
            count -> Fields in
            ["count": count, "word": word, "tone": word == "held" ? word : Fields.state(word)["tone"]]
        }
    }
}
