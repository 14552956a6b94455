// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunPlan
import RunVocabulary

/// Makes a run ask before it changes a node that has left the inventory since its start.
struct DepartedNodes: ActionStage {
    /// The inventory that the run has started with.
    let pinned: Inventory
    /// The engine's inventory at that time, if it is known; it lacks the nodes that only the requester had loaded.
    let initial: Inventory?
    let current: @Sendable () -> Inventory

    func perform(_ call: ActionCall, next: @escaping Next) async -> CommandReport {
        let act = call.act
        guard !call.isInquiry, act.effectClass.isMutating else {
            return await next(call)
        }
        let departed = act.namedNodes.subtracting(act.acceptedDepartures).sorted().filter { name in
            self.pinned[name].map { !self.current().lists($0) && self.initial?.lists($0) != false } == true
        }
        guard !departed.isEmpty else {
            return await next(call)
        }
        return CommandReport(
            deferredBy: .question,
            reason: "the inventory no longer has \(departed.abbreviatedList), which '\(act.summary)' would change"
        )
    }
}

extension Inventory {
    /// Whether it has the node, also under a new name; only a pod stays the same node on another host.
    fileprivate func lists(_ node: Node) -> Bool {
        if let same = self[node.name], same.host == node.host || same.pod != nil {
            return true
        }
        return self.nodes.contains { $0.host == node.host && $0.identity == node.identity }
    }
}
