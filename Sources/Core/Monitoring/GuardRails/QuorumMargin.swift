// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunCore
package import RunPlan
package import RunVocabulary

/// Keeps an act of ours from taking away a quorum that is there.
///
/// It goes by what the members themselves say right before the act. A member that does not serve is in no quorum, so nothing is lost with it, and a
/// quorum that is lost already can be healed by stopping and wiping members.
package struct QuorumMargin: Hashable, Sendable {
    /// Fewer have no margin that could be kept: one that is stopped always takes the quorum along.
    private static let fewest = 3

    package let kind: QuorumKind
    package let target: NodeName
    /// All that vote with the target, itself among them.
    package let voters: [NodeName]

    /// Nothing when the target has no vote, or there is no margin to keep.
    package init?(taking target: Node, in inventory: Inventory) {
        guard target.isVoter, let kind = QuorumKind.allCases.first(where: { target.roles.contains($0.rawValue) }) else {
            return nil
        }
        let voters = kind.voters(in: inventory)
        guard voters.count >= Self.fewest else {
            return nil
        }
        self.kind = kind
        self.target = target.name
        self.voters = voters
    }

    /// Why the target must not be taken down now, if it must not; `others` are those that acts of ours are taking down at this moment.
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
