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
    /// Whether the last report was below that position, without a later epoch; `nil` if it was not.
    private var wasLower: Bool?
    /// The records that the readable voters lack, while there is no quorum.
    private(set) var shortfall: QuorumShortfall?
    /// Whether those voters have already elected a leader without them, unseen; `nil` if they have not.
    private var wasElected: Bool?
    /// The records that the running quorum was elected without, while a voter that may have them has not joined it.
    private var discarded: QuorumShortfall?
    /// The number of times that a quorum was elected without committed records, or `nil` for none.
    private(set) var rollbacks: Int?

    private enum CodingKeys: String, CodingKey {
        case committed = "committed"
        case earlier = "earlier"
        case wasLower = "wasLower"
        case shortfall = "shortfall"
        case wasElected = "wasElected"
        case discarded = "discarded"
        case rollbacks = "rollbacks"
    }

    package init(committed: QuorumPosition? = nil) {
        self.committed = committed
    }

    /// Records a round, in which a quorum may have reported its last committed record.
    package mutating func take(_ cluster: KafkaObservations, committed: QuorumPosition?) {
        let voters = cluster.servers.filter(\.isVoter)
        if cluster.hasQuorum == true, let shortfall = self.shortfall,
            !voters.contains(where: { $0.canVote && shortfall.unread.contains($0.name) })
        {
            self.discard(shortfall)
        }
        if cluster.hasQuorum == true, let committed {
            self.remember(committed, in: cluster)
        }
        // KRaft's offsets continue across epochs, and a ZooKeeper member's logs show where it has left an epoch.
        let gaps = voters.flatMap(\.zxidGaps)
        for position in self.earlier ?? [] {
            let reported = committed.flatMap { $0.epoch > position.epoch ? $0 : nil }
            let ends = [position.lastRecord(beforeSkipIn: gaps), reported].compactMap { $0 }
            if let shortfall = Self.shortfall(of: ends, from: position, in: cluster) { self.discard(shortfall) }
        }
        self.wasElected = nil
        guard cluster.hasQuorum == true else {
            // The later epoch wins the next election too, even if another voter has the record.
            if let last = self.committed, let end = last.lastRecord(beforeSkipIn: gaps) {
                (self.shortfall, self.wasElected) = (Self.shortfall(of: [end], from: last, in: cluster), true)
                return
            }
            // A copy whose last record cannot be read may have everything.
            let isComparable = voters.allSatisfy { !$0.hasRecords || $0.lastRecord != nil }
            let unread = voters.filter { !$0.hasRecords && !$0.isEmpty }.map(\.name)
            self.shortfall = (isComparable ? self.committed : nil).flatMap {
                QuorumShortfall(of: voters.compactMap(\.lastRecord), from: $0, unread: unread)
            }
            return
        }
        let running = Set(voters.filter(\.canVote).map(\.name))

        self.discarded?.unread.removeAll(where: running.contains)
        self.discarded = self.discarded?.unread.isEmpty == false ? self.discarded : nil
        self.shortfall = nil
    }

    /// One lower report may be late, so only the second in a row shows that the quorum has gone back.
    private mutating func remember(_ position: QuorumPosition, in cluster: KafkaObservations) {
        if let last = self.committed, position.epoch <= last.epoch, position.lacks(last) == true {
            guard self.wasLower == true else {
                self.wasLower = true
                return
            }
            if let shortfall = Self.shortfall(of: [position], from: last, in: cluster) { self.discard(shortfall) }
            self.earlier = nil
        }
        let earlier = ((self.earlier ?? []) + [self.committed].compactMap { $0 }).filter { $0.epoch < position.epoch }
        (self.committed, self.wasLower) = (position, nil)
        self.earlier = earlier.isEmpty ? nil : earlier.suffix(Self.epochLimit)
    }

    /// Returns what an election that no round has seen has skipped, if it went on from a record before a committed one.
    private static func shortfall(
        of ends: [QuorumPosition],
        from position: QuorumPosition,
        in cluster: KafkaObservations
    ) -> QuorumShortfall? {
        let absent = cluster.servers.filter { voter in
            voter.isVoter && !(cluster.hasQuorum == true && voter.canVote)
                && voter.lastRecord?.epoch ?? 0 <= position.epoch
        }
        return QuorumShortfall(
            of: ends.filter { $0.lacks(position) == true },
            from: position,
            unread: absent.map(\.name)
        )
    }

    /// Forgets the discarded record, so that its loss counts once.
    private mutating func discard(_ shortfall: QuorumShortfall) {
        (self.discarded, self.rollbacks) = (shortfall, (self.rollbacks ?? 0) + 1)
        self.committed = self.committed == shortfall.committed ? shortfall.kept : self.committed
        self.earlier?.removeAll { shortfall.kept.lacks($0) == true }
    }

    /// The risk that a voter's start completes a majority without the committed record, which another voter has.
    func riskOutOfTurn(of voter: KafkaObservations.Server, in cluster: KafkaObservations) -> DataRisk? {
        let voters = cluster.servers.filter(\.isVoter)
        let electors = voters.filter { $0.name == voter.name || $0.canVote }
        guard voter.isVoter, cluster.hasQuorum == false, self.shortfall == nil, let committed = self.committed,
            electors.count * 2 > voters.count, electors.allSatisfy({ $0.isEmpty || $0.lastRecord != nil })
        else {
            return nil
        }
        let others = voters.map(\.name).filter { !electors.map(\.name).contains($0) }
        return QuorumShortfall(of: electors.compactMap(\.lastRecord), from: committed, unread: others)?.risk
    }

    /// Returns the last record that the quorum has kept, if this voter may have committed records that it has discarded.
    package func keptPosition(beside voter: NodeName) -> QuorumPosition? {
        (self.wasElected == true ? self.shortfall : self.discarded).flatMap {
            $0.unread.contains(voter) ? $0.kept : nil
        }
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
