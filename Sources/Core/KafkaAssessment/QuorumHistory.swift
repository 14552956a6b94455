// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunPlan
import RunVocabulary

/// The last record that a quorum was seen to commit, for comparison with the disks of its voters.
package struct QuorumHistory: Hashable, Sendable, Codable {
    package private(set) var committed: QuorumPosition?
    /// The records that the readable voters lack, while there is no quorum.
    private(set) var shortfall: QuorumShortfall?
    /// The records that the running quorum was elected without, while a voter that may have them has not joined it.
    private var discarded: QuorumShortfall?
    /// The number of times that a quorum was elected without committed records, or `nil` for none.
    private(set) var rollbacks: Int?

    private enum CodingKeys: String, CodingKey {
        case committed = "committed"
        case shortfall = "shortfall"
        case discarded = "discarded"
        case rollbacks = "rollbacks"
    }

    package init(committed: QuorumPosition? = nil) {
        self.committed = committed
    }

    /// Records a round, in which a quorum may have reported its last committed record.
    ///
    /// That report replaces the previous one even if it is lower, because the cluster may have been created again.
    package mutating func take(_ cluster: KafkaObservations, committed: QuorumPosition?) {
        let voters = cluster.servers.filter(\.isVoter)
        guard cluster.hasQuorum == true else {
            // A copy whose last record cannot be read may have everything.
            let isComparable = voters.allSatisfy { !$0.hasRecords || $0.lastRecord != nil }
            let unread = voters.filter { !$0.hasRecords && !$0.isEmpty }.map(\.name)
            self.shortfall = (isComparable ? self.committed : nil).flatMap {
                QuorumShortfall(of: voters.compactMap(\.lastRecord), from: $0, unread: unread)
            }
            return
        }
        let running = Set(voters.filter { $0.port == .open }.map(\.name))
        if let shortfall = self.shortfall, running.isDisjoint(with: shortfall.unread) {
            (self.discarded, self.rollbacks) = (shortfall, (self.rollbacks ?? 0) + 1)
        }
        self.discarded?.unread.removeAll(where: running.contains)
        self.discarded = self.discarded?.unread.isEmpty == false ? self.discarded : nil
        (self.shortfall, self.committed) = (nil, committed ?? self.committed)
    }

    /// The risk that the start of a voter elects a stale copy, or erases the records that its quorum lacks.
    func risk(of voter: KafkaObservations.Server) -> DataRisk? {
        guard voter.isVoter else {
            return nil
        }
        guard let discarded = self.discarded, discarded.unread.contains(voter.name), !voter.isEmpty,
            voter.lastRecord.flatMap(discarded.kept.lacks) != false
        else {
            return self.shortfall?.risk
        }
        return DataRisk(
            .staleQuorum,
            to: [voter.name.text, discarded.kept.text],
            because: "the quorum was elected without the records after \(discarded.kept.text), and would erase "
                + "those on \(voter.name)"
        )
    }
}
