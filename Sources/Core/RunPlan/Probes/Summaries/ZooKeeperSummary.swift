// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVocabulary

extension ProbeSummary {
    static let zookeeper = ProbeSummary(
        "zookeeper_summary",
        of: .zookeeper,
        "Summarizes the queries srvr, disk_epoch and cluster_id of an ensemble. If a member has several results, "
            + "the last one counts, and its data is known only if they agree.",
        inputs: [
            "answered", "serving", "mode", "data", "epoch", "zxid", "first_record_time", "last_record_time",
            "cluster_id", "node_count", "committed_zxid", "kept_zxid", "zxid_gaps",
        ],
        subject: EnsembleResults.init,
        fields: [
            .flag("has_quorum", "Whether voters serve, and are a majority with the silent ones.", \.hasQuorum),
            .flag("majority_runs", "Whether a majority of the voters answers.", \.majorityRuns),
            .flag("majority_serves", "Whether a majority of the voters is seen to serve.", \.majorityServes),
            .nodes("leaders", "The members that lead. The only voter also leads as a standalone server.", \.leaders),
            .flag("quorum_is_behind", "Whether a member outside the quorum has a later epoch.", \.isQuorumBehind),
            .flag(
                "majority_has_data",
                "Whether a majority of all voters is reachable and has data.",
                \.majorityHasData
            ),
            .flag("can_rebuild", "Whether every disk is intact or empty, and a minority has data.", \.canRebuild),
            .nodes("with_data", "The voters that have data, by their last records, the newest first.", \.holders),
            .text(
                "data_risk",
                "A sentence if an election could erase a copy's records or lack committed ones; otherwise empty.",
                \.dataRisk
            ),
            .nodes(
                "bare_majority",
                "Just enough voters for a quorum: those with data first, and then empty ones.",
                \.bareMajority
            ),
            .nodes("empty", "The voters that have lost their data, by name.", \.empty),
            .flag("empty_are_down", "Whether all of those are down.") { $0.empty.allSatisfy(\.isDown) },
            .nodes("to_start", "The members that are down and have data, the newest first.") {
                $0.newestFirst.filter(\.isDown)
            },
            .nodes("reachable", "The members that answer, or refuse connections.") {
                $0.members.filter { !$0.isSilent }
            },
            .nodes("unreadable", "The members that are not serving, and whose data is unknown.") {
                $0.members.filter { !$0.isServing && $0.text("data") == nil }
            },
            .nodes("readable", "The members whose data is known.") { $0.members.filter { $0.text("data") != nil } },
            .flag(
                "is_consistent",
                "Whether one member leads, and every member is down or serves the same znode count and cluster id.",
                \.isConsistent
            ),
            .text("cluster_id", "The leader's Kafka cluster id; otherwise empty.") {
                $0.leaders.first?.text("cluster_id") ?? ""
            },
            .flag("erases_copy", "Whether that risk concerns records on a disk that was read.") {
                !$0.erasures.isEmpty
            },
            .text("report", "A sentence about each member.") { $0.members.map(EnsembleResults.state).sentences },
            .text("faults", "A sentence about each member that is not serving.") {
                $0.members.filter { !$0.isServing }.map(EnsembleResults.state).sentences
            },
        ]
    )
}

/// The last result of each member of an ensemble.
private struct EnsembleResults: Sendable {
    private(set) var members: [SummarizedResult] = []

    init(_ results: [SummarizedResult]) {
        for var result in results {
            guard let index = self.members.firstIndex(where: { $0.name == result.name }) else {
                self.members.append(result)
                continue
            }
            result.disputed = self.members[index].text("data") == result.text("data") ? [] : ["data"]
            self.members[index] = result
        }
    }

    var voters: [SummarizedResult] { self.members.filter(\.isVoter) }
    var quorum: Int { Inventory.quorum(voters: self.voters.count) }
    var leaders: [SummarizedResult] {
        self.members.filter { $0.text("mode") == "leader" || $0.text("mode") == "standalone" && self.voters.count == 1 }
    }
    var holders: [SummarizedResult] { self.newestFirst.filter(\.isVoter) }
    var empty: [SummarizedResult] { self.voters.filter { $0.text("data") == "lost" }.sorted { $0.name < $1.name } }

    var bareMajority: [SummarizedResult] { Array((self.holders + self.empty).prefix(self.quorum)) }
    var majorityRuns: Bool { self.voters.count(where: \.isRunning) >= self.quorum }
    var majorityServes: Bool { self.voters.count(where: \.isServing) >= self.quorum }

    var dataRisk: String { (self.erasures + [self.shortfall?.risk].compactMap { $0 }).map(\.text).sentences }

    /// The risks to records that are on a readable disk.
    var erasures: [DataRisk] {
        let intact = self.members.filter { $0.text("data") == "intact" }
        let discarded: [DataRisk] = intact.compactMap { member in
            let skipped = self.skippedElection.flatMap { $0.unread.contains(NodeName(member.name)) ? $0.kept : nil }
            guard let kept = member.number("kept_zxid").map(QuorumPosition.transaction) ?? skipped,
                let last = member.number("zxid"), kept.lacks(.transaction(zxid: last)) == true, !member.isServing
            else {
                return nil
            }
            return kept.risk(ofErasing: member.name)
        }
        return [ZooKeeperCopy.risk(among: intact.map(Self.copy))].compactMap { $0 } + discarded
    }

    private var committed: QuorumPosition? {
        self.members.compactMap { $0.number("committed_zxid") }.max().map(QuorumPosition.transaction)
    }

    /// The committed records without which voters have already elected a leader, whose later epoch would win again.
    private var skippedElection: QuorumShortfall? {
        guard let committed = self.committed,
            let end = committed.lastRecord(beforeSkipIn: self.holders.flatMap { $0.texts("zxid_gaps") })
        else {
            return nil
        }
        let earlier = self.voters.filter { !$0.isServing && ($0.number("zxid") ?? 0) >> 32 <= committed.epoch }
        return QuorumShortfall(of: [end], from: committed, unread: earlier.map { NodeName($0.name) })
    }

    private var shortfall: QuorumShortfall? {
        let ends = self.holders.compactMap { $0.number("zxid") }.map(QuorumPosition.transaction)
        guard !self.voters.contains(where: \.isServing), ends.count == self.holders.count,
            let committed = self.committed
        else {
            return nil
        }
        let unread = self.voters.filter { !["intact", "lost"].contains($0.text("data")) }.map { NodeName($0.name) }
        return self.skippedElection ?? QuorumShortfall(of: ends, from: committed, unread: unread)
    }

    /// A silent member does not count, because an empty one could vote in its place.
    var majorityHasData: Bool { self.holders.count { !$0.isSilent } >= self.quorum }

    /// The members with data, by their last records.
    var newestFirst: [SummarizedResult] {
        let copies = self.members.filter { $0.text("data") == "intact" }.map { (member: $0, copy: Self.copy(on: $0)) }
        return copies.sorted { $0.copy.isNewer(than: $1.copy) }.map(\.member)
    }

    private static func copy(on member: SummarizedResult) -> ZooKeeperCopy {
        ZooKeeperCopy(member.name, isVoter: member.isVoter, isServing: member.isServing) { member.number($0) }
    }

    /// A member serves only within a quorum, whose other members we may be unable to reach.
    var hasQuorum: Bool {
        self.voters.contains(where: \.isServing) && self.voters.count { $0.flag("serving") != false } >= self.quorum
    }

    var isQuorumBehind: Bool {
        guard let epoch = self.members.filter(\.isServing).compactMap({ $0.number("epoch") }).min() else {
            return false
        }
        return self.newestFirst.contains { !$0.isServing && $0.number("epoch") ?? 0 > epoch }
    }

    /// The newest copy can be chosen only if every copy has a known position.
    var canRebuild: Bool {
        !self.holders.isEmpty && !self.majorityHasData
            && self.members.allSatisfy { !$0.isSilent && ["intact", "lost"].contains($0.text("data")) }
            && self.holders.allSatisfy { $0.number("epoch") != nil && $0.number("zxid") != nil }
    }

    var isConsistent: Bool {
        guard self.leaders.count == 1, self.voters.count(where: \.isServing) >= self.quorum,
            let id = self.leaders[0].text("cluster_id"), let count = self.leaders[0].number("node_count")
        else {
            return false
        }
        return self.members.allSatisfy {
            $0.isDown || $0.isServing && $0.text("cluster_id") == id && $0.number("node_count") == count
        }
    }

    static func state(of member: SummarizedResult) -> String {
        var details = [member.text("mode") ?? ""]
        if member.text("data") == "intact" {
            details += ["epoch", "zxid"].compactMap { name in member.number(name).map { "\(name) \($0)" } }
        } else if let data = member.text("data") {
            details.append("data \(data)")
        }
        if let id = member.text("cluster_id"), let count = member.number("node_count") {
            details += ["cluster id '\(id)'", "\(count) znodes"]
        }
        return member.state(details)
    }
}
