// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunCore
import RunPlan
import RunVocabulary

/// The nodes whose failure makes that of a runbook's own a mass failure.
///
/// They are those that it selects; beside a node that it names, all with a role of that one; and all there are for a runbook that selects none and
/// changes the world all the same.
enum Company: Hashable, Sendable {
    case fixed(Set<NodeName>)
    /// Parameters say which.
    case computed(Inventory)

    init(of plan: Plan, parameters: [String: Fact], in inventory: Inventory) {
        let isComputed = plan.selections.contains { $0.computedNodes?.isEmpty == false || $0.datacenter != nil }
        self = isComputed ? .computed(inventory) : .fixed(Self.nodes(of: plan, parameters, inventory))
    }

    func nodes(of plan: Plan, parameters: @autoclosure () -> [String: Fact]) -> Set<NodeName> {
        switch self {
        case .fixed(let nodes): nodes
        case .computed(let inventory): Self.nodes(of: plan, parameters(), inventory)
        }
    }

    private static func nodes(of plan: Plan, _ parameters: [String: Fact], _ inventory: Inventory) -> Set<NodeName> {
        let watched = inventory.nodes.filter { $0.monitor != nil }
        guard !plan.selections.isEmpty else {
            let changesTheWorld = plan.states.contains { $0.state.action.acting?.effect.changesTheWorld ?? false }
            return changesTheWorld ? Set(watched.map(\.name)) : []
        }
        var naming = plan
        naming.selections.removeAll { $0.nodes == nil }
        let roles = Set(
            naming.selectedNodes(parameters: parameters, in: inventory).flatMap { inventory[$0]?.roles ?? [] }
        )
        return Set(plan.selectedNodes(parameters: parameters, in: inventory))
            .union(watched.filter { !roles.isDisjoint(with: $0.roles) }.map(\.name))
    }
}
