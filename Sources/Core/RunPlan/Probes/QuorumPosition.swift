// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunVocabulary

/// The place of one record in the log of a ZooKeeper ensemble or of a KRaft quorum.
package enum QuorumPosition: Hashable, Sendable, Codable {
    case transaction(zxid: Int64)
    case record(epoch: Int64, offset: Int64)

    private enum CodingKeys: String, CodingKey {
        case transaction = "transaction"
        case record = "record"
    }

    private enum TransactionCodingKeys: String, CodingKey {
        case zxid = "zxid"
    }

    private enum RecordCodingKeys: String, CodingKey {
        case epoch = "epoch"
        case offset = "offset"
    }

    /// Creates the position of a transaction, or returns `nil` for the start of an epoch, which has no record yet.
    package init?(ofTransaction zxid: Int64) {
        guard zxid > 0, zxid & 0xFFFF_FFFF != 0 else {
            return nil
        }
        self = .transaction(zxid: zxid)
    }

    package var epoch: Int64 {
        switch self {
        case .transaction(let zxid): zxid >> 32
        case .record(let epoch, _): epoch
        }
    }

    /// The risk of starting a voter that has later records than this one, with which its quorum was elected.
    package func risk(ofErasing voter: String) -> DataRisk {
        DataRisk(
            .staleQuorum,
            to: [voter, self.text],
            because: "the quorum was elected without the records after \(self.text), and would erase those on \(voter)"
        )
    }

    package var text: String {
        switch self {
        case .transaction(let zxid): "zxid 0x\(String(zxid, radix: 16))"
        case .record(let epoch, let offset): "offset \(offset) of epoch \(epoch)"
        }
    }

    /// Returns the record before this one from which ZooKeeper's logs go on to a later epoch, given their `zxid_gaps`.
    package func lastRecord(beforeSkipIn gaps: [String]) -> Self? {
        gaps.map { $0.split(separator: "-").compactMap { Int64($0) } }
            .filter { $0.count == 2 && $0[1] >> 32 > self.epoch }.map { Self.transaction(zxid: $0[0]) }
            .first { $0.lacks(self) == true }
    }

    /// Whether a log that ends here lacks another record, or `nil` if that record is of the other system.
    ///
    /// KRaft's offsets continue across epochs, so a later epoch does not make up for a lower offset.
    package func lacks(_ other: Self) -> Bool? {
        switch (self, other) {
        case (.transaction(let own), .transaction(let other)): own < other
        case (.record(let epoch, let offset), .record(let otherEpoch, let otherOffset)):
            epoch < otherEpoch || offset < otherOffset
        default: nil
        }
    }
}

/// The committed records that no readable voter has.
package struct QuorumShortfall: Hashable, Sendable, Codable {
    /// The end of the longest copy.
    package let kept: QuorumPosition
    package let committed: QuorumPosition
    /// The voters whose copies could not be read.
    package var unread: [NodeName]

    private enum CodingKeys: String, CodingKey {
        case kept = "kept"
        case committed = "committed"
        case unread = "unread"
    }

    /// Compares the voters' last records with a committed one, and returns `nil` if a voter has it or none was read.
    package init?(of ends: [QuorumPosition], from committed: QuorumPosition, unread: [NodeName]) {
        let ends = ends.filter { $0.lacks(committed) != nil }
        guard ends.allSatisfy({ $0.lacks(committed) == true }), let kept = ends.max(by: { $0.lacks($1) == true }) else {
            return nil
        }
        (self.kept, self.committed, self.unread) = (kept, committed, unread)
    }

    /// The risk of electing one of the readable voters.
    package var risk: DataRisk {
        let holders = self.unread.isEmpty ? "" : ", and the rest may still be on \(self.unread.abbreviatedList)"
        return DataRisk(
            .staleMajority,
            to: [self.kept.text, self.committed.text],
            because: "the quorum had committed \(self.committed.text), but the newest readable copy ends at "
                + "\(self.kept.text)\(holders)"
        )
    }
}
