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

    package let role: RoleTraits
    package let target: NodeName
    /// All that vote with the target, itself among them.
    package let voters: [NodeName]

    /// The margins of the quorums in which the target votes.
    package static func all(taking target: Node, in inventory: Inventory) -> [QuorumMargin] {
        inventory.quorums(of: target)
            .map { Self(role: $0, target: target.name, voters: inventory.voters(of: $0).map(\.name)) }
            .filter { $0.voters.count >= Self.fewest }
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

extension RoleTraits {
    /// The probe that asks a voter of a built-in role whether it serves in a quorum.
    ///
    /// It is `nil` for a declared role, whose voters are asked through its monitor.
    package var voterQuestion: ProbeRequest.Question? {
        Self.builtIn.contains(self) ? self.monitor?.probe.question { _, _ in nil } : nil
    }
}
