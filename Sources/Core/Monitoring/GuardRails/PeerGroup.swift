// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunCore
import RunPlan
import RunVocabulary

/// The peer group of a runbook: the nodes that count towards a mass failure.
///
/// The group contains the nodes that the runbook selects. If the runbook makes changes, it also contains every node
/// that shares a role with a named node, or all nodes if the targets cannot be determined.
enum PeerGroup: Hashable, Sendable {
    case fixed(Set<NodeName>)
    /// The group depends on the parameters.
    case computed(Inventory)

    init(of plan: Plan, parameters: [String: Fact], in inventory: Inventory) {
        let isComputed = plan.selections.contains {
            $0.computedNodes?.isEmpty == false || $0.datacenter != nil || $0.cluster != nil || $0.labels != nil
        }
        self = isComputed ? .computed(inventory) : .fixed(Self.nodes(of: plan, parameters, inventory))
    }

    func nodes(of plan: Plan, parameters: @autoclosure () -> [String: Fact]) -> Set<NodeName> {
        switch self {
        case .fixed(let nodes): nodes
        case .computed(let inventory): Self.nodes(of: plan, parameters(), inventory)
        }
    }

    private static func nodes(of plan: Plan, _ parameters: [String: Fact], _ inventory: Inventory) -> Set<NodeName> {
        let own = Set(plan.selectedNodes(parameters: parameters, in: inventory))
        guard plan.states.contains(where: { $0.state.action.acting?.effect.isMutating ?? false }) else {
            return own
        }
        var naming = plan
        naming.selections.removeAll { $0.nodes == nil }
        let named = naming.selectedNodes(parameters: parameters, in: inventory)
        let roles = Set(named.flatMap { inventory[$0]?.roles ?? [] })
        let isAnybody = own.isEmpty || !naming.selections.isEmpty && roles.isEmpty
        let clusters = Set(own.map { inventory[$0]?.cluster })
        let others = inventory.nodes.filter { node in
            node.monitor != nil
                && (isAnybody || clusters.contains(node.cluster) && !roles.isDisjoint(with: node.roles))
        }
        return own.union(others.map(\.name))
    }
}
