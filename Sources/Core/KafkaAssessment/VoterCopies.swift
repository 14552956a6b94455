// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary

/// Determines whether the start of a voter could lose the records of ZooKeeper or of KRaft's metadata log.
struct VoterCopies {
    private let servers: [KafkaObservations.Server]
    private let voters: [KafkaObservations.Server]
    private let hasQuorum: Bool

    init(_ cluster: KafkaObservations) {
        self.servers = cluster.servers
        (self.voters, self.hasQuorum) = (cluster.servers.filter(\.isVoter), cluster.hasQuorum == true)
    }

    /// Whether voters may be started at all.
    ///
    /// While a voter of a lost quorum cannot be read, a majority of all must have data. Kafka does not start on an
    /// unformatted directory, so a directory that is not configured counts as data.
    var allowStarts: Bool {
        let readable = self.voters.filter(\.isReadable)
        let hasMajority = readable.count { !$0.isEmpty } * 2 > self.voters.count
        let hasEmptyLog = readable.contains { $0.metadataLog == .empty }
        return self.hasQuorum || hasMajority || readable.count == self.voters.count && !hasEmptyLog
    }

    /// The risk that every run must show to a person before it starts this server.
    func risk(of server: KafkaObservations.Server) -> DataRisk? {
        let serving = self.servingVoters(beside: server)
        if server.hasRecords, serving.contains(where: \.isEmpty), !serving.contains(where: \.hasRecords) {
            let explanation = "the quorum has no record, and would erase those on \(server.name)"
            return DataRisk(.emptyQuorum, to: [server.name.text], because: explanation)
        }
        guard server.memberDisk == nil else {
            let copies = self.servers.compactMap(\.zooKeeperCopy)
            return ZooKeeperCopy.risk(among: copies, to: self.hasQuorum ? server.name.text : nil)
        }
        return server.isVoter ? self.riskToMetadata(of: server) : nil
    }

    private func riskToMetadata(of server: KafkaObservations.Server) -> DataRisk? {
        // Beside a quorum, only this log and those of the quorum meet.
        let meeting = self.voters.filter { !self.hasQuorum || $0.canVote || $0.name == server.name }
        let copies = MetadataCopies(meeting.compactMap { voter in voter.metadataLog.map { (voter.name.text, $0) } })
        if let risk = copies.risk {
            return risk
        }
        if self.hasQuorum, copies.isAheadOfAll(server.name.text) {
            let explanation = "the quorum could erase metadata on \(server.name), whose log is ahead of its own"
            return DataRisk(.staleQuorum, to: [server.name.text], because: explanation)
        }
        let newest = self.voters.first { $0.name.text == copies.newestFirst.first }
        guard let empty = self.runningEmpty, let newest, newest.metadataLog != server.metadataLog else {
            return nil
        }
        return DataRisk(
            .emptyVoter,
            to: [empty.name.text, server.name.text, newest.name.text],
            because: "\(empty.name) runs without metadata, and could elect \(server.name), "
                + "whose log is older than that of \(newest.name)"
        )
    }

    /// The reason that the start of this voter is not unattended.
    func doubt(about server: KafkaObservations.Server) -> String? {
        switch server.metadataLog {
        case .empty: return "the metadata log of \(server.name) has no record"
        case .unknown(let reason): return "the metadata log of \(server.name) is unknown: \(reason)"
        case .copy, nil: break
        }
        if server.hasRecords, !server.hasKnownEnd {
            return "the last record of \(server.name) cannot be read"
        }
        if server.hasRecords, self.hasQuorum, !self.servingVoters(beside: server).contains(where: \.hasKnownEnd) {
            return "the data of \(server.name) cannot be compared with that of a voter that serves"
        }
        guard server.isVoter, !self.hasQuorum else {
            return nil
        }
        if self.voters.count(where: \.isEmpty) * 2 >= self.voters.count {
            return "the voters that have their data are no majority"
        }
        return self.runningEmpty.map { "\($0.name) runs without data, and could elect a stale copy" }
    }

    /// Returns the voters of a quorum that this server would join.
    private func servingVoters(beside server: KafkaObservations.Server) -> [KafkaObservations.Server] {
        self.voters.filter { self.hasQuorum && $0.canVote && $0.name != server.name }
    }

    private var runningEmpty: KafkaObservations.Server? {
        self.hasQuorum ? nil : self.voters.first { $0.isEmpty && $0.canVote }
    }
}

extension KafkaObservations.Server {
    var isEmpty: Bool { self.storage == .empty || self.metadataLog == .empty }

    /// Whether its copy of the quorum's data was read, and has a record.
    var hasRecords: Bool {
        if case .copy = self.metadataLog { true } else { self.memberDisk != nil }
    }

    var lastRecord: QuorumPosition? {
        if case .copy(let epoch, let offset) = self.metadataLog {
            return .record(epoch: epoch, offset: offset)
        }
        return if case .int(let zxid)? = self.memberDisk?["zxid"] { .transaction(zxid: zxid) } else { nil }
    }

    /// The changes of epoch in the newest logs of a ZooKeeper member.
    var zxidGaps: [String] {
        if case .strings(let gaps)? = self.memberDisk?["zxid_gaps"] { gaps } else { [] }
    }

    /// A combined node votes while its broker is still recovering its logs, with its port closed.
    var canVote: Bool { self.port == .open || self.isRunning == true }

    fileprivate var hasKnownEnd: Bool {
        if let copy = self.zooKeeperCopy { copy.hasKnownEnd } else { self.hasRecords }
    }

    fileprivate var zooKeeperCopy: ZooKeeperCopy? {
        self.memberDisk.map { facts in
            ZooKeeperCopy(self.name.text, isVoter: self.isVoter, isServing: self.port == .open && self.isListed == true)
            {
                if case .int(let number)? = facts[$0] { number } else { nil }
            }
        }
    }

    fileprivate var isReadable: Bool {
        if case .unknown = self.metadataLog { false } else { self.port != .silent && self.storage != .unknown }
    }
}
