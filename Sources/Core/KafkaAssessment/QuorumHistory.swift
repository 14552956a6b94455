// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunPlan
package import RunVocabulary

/// The last record that a quorum was seen to commit in each recent epoch, for comparison with the disks of its voters.
package struct QuorumHistory: Hashable, Sendable, Codable {
    private static let epochLimit = 8

    package private(set) var committed: QuorumPosition?
    /// The last records of the epochs before that one, oldest first, or `nil` for none.
    private var earlier: [QuorumPosition]?
    /// The records that the readable voters lack, while there is no quorum.
    private(set) var shortfall: QuorumShortfall?
    /// The records that the running quorum was elected without, while a voter that may have them has not joined it.
    private var discarded: QuorumShortfall?
    /// The number of times that a quorum was elected without committed records, or `nil` for none.
    private(set) var rollbacks: Int?

    private enum CodingKeys: String, CodingKey {
        case committed = "committed"
        case earlier = "earlier"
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

        self.remember(cluster.hasQuorum == true ? committed : nil)
        if let found = self.missedElection(among: voters, hasQuorum: cluster.hasQuorum == true, committed: committed) {
            self.earlier?.removeAll { $0 == found.committed }
            if self.shortfall == nil, found.committed != self.discarded?.committed {
                (self.discarded, self.rollbacks) = (found, (self.rollbacks ?? 0) + 1)
            }
        }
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
        self.shortfall = nil
    }

    private mutating func remember(_ position: QuorumPosition?) {
        guard let position else {
            return
        }
        let known = self.committed.map { $0.epoch > position.epoch ? [] : (self.earlier ?? []) + [$0] } ?? []
        let earlier = known.filter { $0.epoch < position.epoch }
        (self.committed, self.earlier) = (position, earlier.isEmpty ? nil : earlier.suffix(Self.epochLimit))
    }

    /// Finds committed records that a quorum was elected without, although no round saw its voters before the election.
    private func missedElection(
        among voters: [KafkaObservations.Server],
        hasQuorum: Bool,
        committed: QuorumPosition?
    ) -> QuorumShortfall? {
        // KRaft's offsets continue across epochs, and a ZooKeeper member's logs show where it has left an epoch.
        let ends: [(end: QuorumPosition, nextEpoch: Int64)] =
            voters.flatMap(\.epochEnds) + [committed].compactMap { $0.map { ($0, $0.epoch) } }
        for position in (self.earlier ?? []).reversed() {
            let kept = ends.filter { $0.nextEpoch > position.epoch && $0.end.lacks(position) == true }.map(\.end)
            let absent = voters.filter { voter in
                !(hasQuorum && voter.port == .open) && (voter.lastRecord?.epoch ?? 0) <= position.epoch
            }
            if let shortfall = QuorumShortfall(of: kept, from: position, unread: absent.map(\.name)) {
                return shortfall
            }
        }
        return nil
    }

    /// Returns the last record that the quorum has kept, if this voter may have committed records that it has discarded.
    package func keptPosition(beside voter: NodeName) -> QuorumPosition? {
        self.discarded.flatMap { $0.unread.contains(voter) ? $0.kept : nil }
    }

    /// The risk that the start of a voter elects a stale copy, or erases the records that its quorum lacks.
    func risk(of voter: KafkaObservations.Server) -> DataRisk? {
        guard voter.isVoter else {
            return nil
        }
        guard let kept = self.keptPosition(beside: voter.name), !voter.isEmpty,
            voter.lastRecord.flatMap(kept.lacks) != false
        else {
            return self.shortfall?.risk
        }
        return kept.risk(ofErasing: voter.name.text)
    }
}
