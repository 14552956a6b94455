// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunActions
import RunCore
package import RunPlan
package import RunVocabulary

/// Keeps the drains that outlive their runs, because no monitor need show them.
extension NodeClaims {
    func concernsDrains(_ effects: [RunEffect], of binding: RunBinding) -> Bool {
        effects.contains { effect in
            switch effect {
            case .act(let act), .inquire(let act): !self.drainedNodes(changedBy: act, of: binding).isEmpty
            case .note(.targetEnded), .finish: self.trafficChanges[binding.run] != nil
            case .note(.summary(let summary)): !summary.leftovers.drained.isEmpty
            default: false
            }
        }
    }

    /// Follows an effect of a run.
    ///
    /// A run that drains such a node again takes it over, and leaves a drain of its own unless it returns the node.
    mutating func followDrains(_ effect: RunEffect, of binding: RunBinding, at moment: Instant) {
        switch effect {
        case .act(let act) where !self.drainedNodes(changedBy: act, of: binding).isEmpty:
            self.trafficChanges[binding.run, default: []].append(act)
        case .note(.targetEnded(let step, let target, let outcome, _)):
            var acts = self.trafficChanges[binding.run, default: []]
            for act in acts where act.step == step && act.target == target && outcome == .succeeded {
                self.endDrains(of: self.drainedNodes(changedBy: act, of: binding), before: moment)
            }
            acts.removeAll { $0.step == step && $0.target == target }
            self.trafficChanges[binding.run] = acts.isEmpty ? nil : acts
        case .note(.summary(let summary)):
            for isIntended in [false, true] {
                let nodes = summary.leftovers.drained.filter { $0.mayLast == isIntended }
                self.addDrain(of: nodes.map(\.node), leftBy: binding, isIntended: isIntended, at: moment)
            }
        case .finish: self.trafficChanges[binding.run] = nil
        default: break
        }
    }

    /// Returns the nodes that a command drains or returns, and that an earlier run has left drained, as the run names them.
    ///
    /// Such a node may fail its monitors only because of that drain, so the run must see it back.
    package func earlierDrains(changedBy act: Action, of binding: RunBinding) -> [NodeName] {
        (act.traffic.returned + act.traffic.drained).filter { node in
            self.drains.contains { $0.nodes.contains(self.name(of: node, in: binding)) }
        }
    }

    private func drainedNodes(changedBy act: Action, of binding: RunBinding) -> Set<NodeName> {
        Set(self.earlierDrains(changedBy: act, of: binding).map { self.name(of: $0, in: binding) })
    }

    private mutating func addDrain(
        of nodes: [NodeName],
        leftBy binding: RunBinding,
        isIntended: Bool,
        at moment: Instant
    ) {
        guard !nodes.isEmpty else {
            return
        }
        let names = Set(nodes.map { self.name(of: $0, in: binding) })
        var drain = Hold(
            nodes: names,
            by: binding.requestedBy,
            reason: binding.plan.runbook,
            since: moment,
            until: moment
        )
        (drain.run, drain.isDrain, drain.isIntended) = (binding.run, true, isIntended ? true : nil)
        self.endDrains(of: names, before: moment)
        self.drains.append(self.identifying(drain))
        while !Self.fits(self.drains) {
            self.drains.removeFirst()
        }
    }

    /// Records that nodes are back in service, and returns the drains that end; a journal that is read again ends no later one.
    @discardableResult
    package mutating func endDrains(of nodes: Set<NodeName>, before moment: Instant) -> [Hold] {
        var ended: [Hold] = []
        for (index, var drain) in self.drains.enumerated()
        where drain.since <= moment && !drain.nodes.isDisjoint(with: nodes) {
            drain.nodes.formIntersection(nodes)
            ended.append(drain)
            self.drains[index].nodes.subtract(nodes)
            self.drains[index].identities = drain.identities?.filter { !nodes.contains(NodeName($0.key)) }
        }
        self.drains.removeAll(where: \.nodes.isEmpty)
        return ended
    }

    /// Returns each role from which a command takes a node, and of which an earlier run has left another node drained.
    package func weakenedRoles(by act: Action, of binding: RunBinding) -> [WeakenedRole] {
        guard !self.drains.isEmpty, !act.acceptsEarlierDrains else {
            return []
        }
        let takenDown = act.changedNodes(in: binding.inventory).map(\.name) + act.subjects
        let removed = Set(act.traffic.drained + (act.effectClass.takesDown ? takenDown : []))
        func drain(of node: NodeName) -> Hold? {
            self.drains.first { $0.nodes.contains(self.name(of: node, in: binding)) }
        }
        return removed.sorted().filter { drain(of: $0) == nil }.compactMap { binding.inventory[$0] }.flatMap { node in
            (node.roles.isEmpty ? [nil] : node.roles as [String?]).compactMap { role -> WeakenedRole? in
                let peers = binding.inventory.nodes.filter { peer in
                    peer.cluster == node.cluster && !removed.contains(peer.name)
                        && (role.map(peer.roles.contains) ?? peer.roles.isEmpty)
                }.map(\.name)
                return peers.compactMap(drain).first.map {
                    WeakenedRole(name: role, node: node.name, others: peers.filter { drain(of: $0) == nil }, drain: $0)
                }
            }
        }
    }
}

/// A role from which a command takes a node while another is left drained.
package struct WeakenedRole: Sendable {
    /// `nil` for the nodes without a role.
    let name: String?
    let node: NodeName
    /// The nodes that are neither taken nor drained.
    let others: [NodeName]
    let drain: Hold
}
