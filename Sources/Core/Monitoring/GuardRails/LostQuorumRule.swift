// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunCore
import RunPlan
import RunVocabulary

/// Keeps a running broker running while its quorum is known to be lost.
///
/// Without a quorum a broker keeps serving, but it cannot register again after a restart. It also stays in every ISR, so writes fail until the quorum
/// is back. Stopping brokers without a ZooKeeper quorum is allowed, because restoring a lost ensemble requires it.
struct LostQuorumRule: Hashable, Sendable {
    let role: RoleTraits
    let voters: [NodeName]
    private let broker: NodeName
    private let isRestart: Bool

    /// `nil` if the rule does not apply to the action.
    init?(for act: Action, on node: Node, in inventory: Inventory) {
        guard node.has(.kafkaBroker),
            let role = [RoleTraits.kraftController, .zookeeper].first(where: { !inventory.voters(of: $0).isEmpty })
        else {
            return nil
        }
        let effect = act.effectOnNode(in: inventory)
        guard effect == .restarts || role == .kraftController && (effect == .stops || effect == .wipes) else {
            return nil
        }
        // A ZooKeeper member on the broker's host may have to be restarted to restore the quorum.
        if let service = RoleTraits.zookeeper.service,
            act.services(in: inventory).contains(where: { $0.name.contains(service) })
        {
            return nil
        }
        self.role = role
        self.voters = inventory.voters(of: role).map(\.name)
        self.broker = node.name
        self.isRestart = effect == .restarts
    }

    /// Only the voters' direct answers count.
    ///
    /// A voter that is silent may be serving, so it does not count as lost.
    func refusal(voters reports: [ProbeReport], ports: [ProbeReport]) -> String? {
        let lost = self.voters.filter { voter in
            reports.contains { $0.target == voter && $0.facts["serving"] == .bool(false) }
        }
        guard lost.count > self.voters.count - Inventory.quorum(voters: self.voters.count),
            !reports.contains(where: {
                $0.target.map(self.voters.contains) != false && $0.facts["serving"] == .bool(true)
            }),
            !ports.contains(where: { $0.target == self.broker && $0.facts["open"] == .bool(false) })
        else {
            return nil
        }
        let state = self.role == .kraftController ? "the KRaft controllers have no leader" : "ZooKeeper has no quorum"
        return
            "\(self.broker) must not be \(self.isRestart ? "restarted" : "stopped") while \(state) (not serving: \(lost.abbreviatedList)): "
            + "it could not rejoin the cluster, and writes to its partitions would fail; restore the quorum first"
    }
}
