// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunCore
package import RunPlan
package import RunVocabulary

/// Keeps our actions from breaking an existing quorum.
///
/// The rule uses the members' own answers from right before the action. A member that is not serving is in no quorum,
/// so stopping it loses nothing. A quorum that is already lost may be healed by stopping and wiping members.
package struct QuorumMargin: Hashable, Sendable {
    /// A smaller ensemble has no margin, because stopping any member breaks its quorum.
    private static let minimumCount = 3

    package let role: RoleTraits
    package let target: NodeName
    /// All voters of the target's quorum, including the target.
    package let voters: [NodeName]

    /// The margins of the quorums in which the target votes.
    package static func all(taking target: Node, in inventory: Inventory) -> [QuorumMargin] {
        inventory.quorums(of: target)
            .map {
                Self(role: $0, target: target.name, voters: inventory.cluster(of: target).voters(of: $0).map(\.name))
            }
            .filter { $0.voters.count >= Self.minimumCount }
    }

    /// Returns the reason that the target must not be taken down now, or `nil`.
    ///
    /// `others` are the nodes that our actions are currently taking down.
    package func refusal(seeing reports: [ProbeReport], besides others: Set<NodeName>) -> String? {
        let quorum = Inventory.quorum(voters: self.voters.count)
        var serving = 0
        var isTargetServing: Bool?
        var absent: [String] = []
        for voter in self.voters {
            let facts = reports.first { $0.target == voter }?.facts ?? [:]
            var isServing: Bool?
            if case .bool(let bool) = facts["serving"] {
                isServing = bool
            }
            if voter == self.target {
                isTargetServing = isServing
            } else if others.contains(voter) {
                absent.append("\(voter) has a command in progress")
            } else if isServing == true {
                serving += 1
            } else {
                absent.append("\(voter) \(isServing == false ? "is not serving" : "is unreachable")")
            }
        }
        guard serving < quorum, isTargetServing != false else {
            return nil
        }
        return
            "without \(self.target) there would be no quorum: \(serving) of the other "
            + "\(self.voters.count - 1) voters are serving, and the quorum is \(quorum) "
            + "(\(absent.joined(separator: ", ")))"
    }
}

extension RoleTraits {
    /// The probe that asks a voter of a built-in role whether it serves in a quorum.
    ///
    /// It is `nil` for a declared role, whose voters are asked through its monitor.
    package var voterQuestion: ProbeRequest.Question? {
        Self.builtIn.contains(self) ? self.monitor?.probe.question { _, _ in nil } : nil
    }
}
