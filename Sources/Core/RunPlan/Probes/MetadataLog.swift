// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// One controller's copy of KRaft's metadata log, as the `kraft_log` probe reports it.
package enum MetadataLog: Hashable, Sendable {
    /// The leader epoch and the offset of its last record.
    case copy(epoch: Int64, offset: Int64)
    /// It has no record, whatever files a format or a start has left.
    case empty
    case unknown(String)

    /// Reads the result of the probe.
    package init(_ facts: [String: Fact]) {
        switch (facts["data"], facts["last_epoch"], facts["last_offset"]) {
        case (.string("intact")?, .int(let epoch)?, .int(let offset)?): self = .copy(epoch: epoch, offset: offset)
        case (.string("lost")?, _, _): self = .empty
        default: self = .unknown(facts["problem"]?.text ?? "")
        }
    }

    package var facts: [String: Fact] {
        switch self {
        case .copy(let epoch, let offset):
            ["data": .string("intact"), "last_epoch": .int(epoch), "last_offset": .int(offset)]
        case .empty: ["data": .string("lost")]
        case .unknown(let reason): ["problem": .string(reason)]
        }
    }
}

/// The logs of a quorum's voters that have records, ranked as an election ranks them.
package struct MetadataCopies: Sendable {
    private let copies: [(name: String, epoch: Int64, offset: Int64)]

    package init(_ logs: [(name: String, log: MetadataLog)]) {
        self.copies = logs.compactMap { name, log in
            if case .copy(let epoch, let offset) = log { (name: name, epoch: epoch, offset: offset) } else { nil }
        }.sorted { ($1.epoch, $1.offset, $0.name) < ($0.epoch, $0.offset, $1.name) }
    }

    /// The voters by their last records; ties go to the lowest name.
    package var newestFirst: [String] { self.copies.map(\.name) }

    /// Whether a voter's last record is later than that of every other copy.
    package func isAheadOfAll(_ name: String) -> Bool {
        guard self.copies.count > 1, self.copies[0].name == name else {
            return false
        }
        return (self.copies[1].epoch, self.copies[1].offset) < (self.copies[0].epoch, self.copies[0].offset)
    }

    /// The risk that the newest copy is not the longest, as after empty controllers have elected each other.
    package var risk: DataRisk? {
        guard let newest = self.copies.first, let longer = self.copies.first(where: { $0.offset > newest.offset })
        else {
            return nil
        }
        return DataRisk(
            .staleElection,
            to: [newest.name, longer.name],
            because: "the election of \(newest.name) would erase metadata on \(longer.name), "
                + "because it has a later epoch but a shorter log"
        )
    }
}
