// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunCore
package import RunPlan
package import RunVocabulary

/// Keeps what starts by itself from taking down more of what stands alike than the panic threshold allows.
///
/// The threshold is looked at when a run starts, and the cluster goes on changing after that: by other failures, and by the run itself. So it is looked
/// at again right before each act that takes a node down, by what the nodes themselves say. A node that does not serve may be acted upon: nothing is
/// lost with it. One node alone may always be taken down, or small clusters could not be healed at all.
package struct PeerGroupMargin: Hashable, Sendable {
    package let target: NodeName
    /// All that are watched and have a role in common with the target, itself among them.
    package let company: [NodeName]
    private let threshold: Int

    /// Nothing when the target stands alone.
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

    /// Why the target must not be taken down now, if it must not; `others` are those that acts of ours are taking down, or have just taken down.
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
            + "would be down or unknown (\(absent.enumeration)). That is \(share) %, above the panic threshold "
            + "of \(self.threshold) %. A triggered run may exceed it only with 'mass_failure: true' and an "
            + "approved start"
    }
}
