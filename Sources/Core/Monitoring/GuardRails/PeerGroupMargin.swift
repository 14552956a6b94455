// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunActions
package import RunPlan
package import RunVocabulary

/// Keeps unattended runs from taking down more of a peer group than the panic threshold allows.
///
/// The threshold is checked when a run starts, but other failures and the run itself change the cluster afterwards. It
/// is therefore checked again with fresh probes before each action that takes a node down. Acting on a node that is not
/// serving is allowed, because no capacity is lost. One node may always be taken down, or small clusters could never be
/// healed.
package struct PeerGroupMargin: Hashable, Sendable {
    package let target: NodeName
    /// All monitored nodes that share a role with the target, including the target.
    package let company: [NodeName]
    private let threshold: Int

    /// Fails if the target has no peers.
    package init?(taking target: Node, in inventory: Inventory, threshold: Int) {
        let company = inventory.nodes.filter { node in
            node.name == target.name || node.monitor != nil && !Set(node.roles).isDisjoint(with: target.roles)
        }
        guard company.count > 1 else {
            return nil
        }
        self.target = target.name
        self.company = company.map(\.name)
        self.threshold = threshold
    }

    /// Returns the reason that the target must not be taken down now, or `nil`.
    ///
    /// `others` are the nodes that our actions are taking down or have just taken down.
    package func refusal(seeing reports: [ProbeReport], besides others: Set<NodeName>) -> String? {
        var absent: [NodeName] = []
        for node in self.company {
            let serving = reports.first { $0.target == node }?.facts["serving"]
            if node == self.target {
                guard serving != .bool(false) else {
                    return nil
                }
            } else if serving != .bool(true) || others.contains(node) {
                absent.append(node)
            }
        }
        let share = (absent.count + 1) * 100 / self.company.count
        guard !absent.isEmpty, (absent.count + 1) * 100 > self.company.count * self.threshold else {
            return nil
        }
        return
            "without \(self.target), \(absent.count + 1) of \(self.company.count) nodes in its peer group "
            + "would be down or unknown (\(absent.abbreviatedList)). That is \(share) %, above the panic threshold "
            + "of \(self.threshold) %. A triggered run may exceed it only with 'mass_failure: true' and an "
            + "approved start"
    }
}
