// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunActions
import RunCore
package import RunPlan
package import RunVocabulary

/// Keeps our actions from breaking an existing quorum.
///
/// The rule uses the members' own answers from right before the action. A member that is not serving is in no quorum,
/// so stopping it loses nothing. The majority is that of the ensemble's own size if the inventory lists fewer voters.
/// A quorum that is already lost may be healed by stopping and wiping members.
package struct QuorumMargin: Hashable, Sendable {
    /// A smaller ensemble has no margin, because stopping any member breaks its quorum.
    private static let minimumCount = 3
    /// A larger number of voters in an answer is invalid, and is ignored.
    private static let maximumCount = 10_000

    package let role: RoleTraits
    package let target: NodeName
    /// The voters of the target's quorum that the inventory lists, including the target.
    package let voters: [NodeName]

    /// Whether the inventory lists enough voters for one to be spared.
    package var hasListedMargin: Bool {
        self.voters.count >= Self.minimumCount
    }

    /// The margins of the quorums in which the target votes.
    package static func all(taking target: Node, in inventory: Inventory) -> [QuorumMargin] {
        inventory.quorums(of: target)
            .map {
                Self(role: $0, target: target.name, voters: inventory.cluster(of: target).voters(of: $0).map(\.name))
            }
            .filter { $0.hasListedMargin || $0.role.voterQuestion != nil }
    }

    /// Returns the reason that the target must not be taken down now, or `nil`.
    ///
    /// A voter's `direct` answer comes first, because its monitor may only watch a port or an exporter. `others` are
    /// the nodes that our actions are currently taking down, and `held` those that may be stopped at any moment.
    package func refusal(
        direct: [ProbeReport],
        monitored: [ProbeReport],
        besides others: Set<NodeName>,
        held: Set<NodeName> = []
    ) -> String? {
        let answers = direct.filter { $0.facts["answered"] == .bool(true) && $0.facts["serving"] != nil }
        let (reports, unlisted) = (answers + monitored, self.unlistedVoters(in: answers))
        let size = self.voters.count + unlisted.count
        let quorum = Inventory.quorum(voters: size)
        var serving = unlisted.serving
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
            } else if isServing == true, held.contains(voter) {
                absent.append("\(voter) is held, and so counts as down")
            } else if isServing == true {
                serving += 1
            } else {
                absent.append("\(voter) \(isServing == false ? "is not serving" : "is unreachable")")
            }
        }
        guard size >= Self.minimumCount, serving < quorum, isTargetServing != false else {
            return nil
        }
        if unlisted.count > 0 {
            absent.append("the ensemble has \(size) voters, but the inventory lists only \(self.voters.count)")
        }
        return
            "without \(self.target) there would be no quorum: \(serving) of the other "
            + "\(size - 1) voters are serving, and the quorum is \(quorum) "
            + "(\(absent.joined(separator: ", ")))"
    }

    /// Returns the number of voters that the inventory lacks, and how many of them the leader shows to be serving.
    private func unlistedVoters(in answers: [ProbeReport]) -> (count: Int, serving: Int) {
        let own = answers.filter { self.role.voterQuestion != nil && $0.target.map(self.voters.contains) == true }
        func values(of field: String) -> [Int] {
            own.compactMap { if case .int(let value) = $0.facts[field] { Int(clamping: value) } else { nil } }
                .filter { (0...Self.maximumCount).contains($0) }
        }
        let count = max((values(of: "quorum_size").max() ?? 0) - self.voters.count, 0)
        let synced = (values(of: "synced_followers").map { $0 + 1 } + values(of: "synced_voters")).min() ?? 0
        // The leader may still count a listed voter that has just failed, so all listed ones are subtracted.
        return (count, min(max(synced - self.voters.count, 0), count))
    }
}

extension RoleTraits {
    /// The probe that asks a voter of a built-in role whether it serves in a quorum, and for the quorum's size.
    ///
    /// It is `nil` for a declared role, whose voters are asked through its monitor.
    package var voterQuestion: ProbeRequest.Question? {
        if self == .zookeeper {
            return .zookeeper([.srvr, .mntr])
        }
        return Self.builtIn.contains(self) ? self.monitor?.probe.question { _, _ in nil } : nil
    }
}
