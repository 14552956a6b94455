// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary

/// One broker's log of a partition, as read from its disk.
package struct ReplicaLog: Hashable, Sendable {
    /// The offset after its last record, or the first offset of its last segment if that could not be read.
    package let end: Int64
    package let isEndKnown: Bool
    /// The high watermark in the broker's checkpoint, which Kafka flushes although it does not flush the log.
    package let checkpoint: Int64
    /// Distinguishes the log from that of an earlier topic with the same name; Kafka records it from version 2.8.
    package let topicID: String?

    package init(end: Int64, isEndKnown: Bool = true, checkpoint: Int64, topicID: String? = nil) {
        (self.end, self.isEndKnown, self.checkpoint, self.topicID) = (end, isEndKnown, checkpoint, topicID)
    }
}

/// Compares the logs of the partitions without a leader, and orders the starts so that they keep the most records.
///
/// The first in-sync replica that starts becomes the leader, and the others truncate their logs to match it.
struct BrokerLogs {
    private typealias Server = KafkaObservations.Server

    /// The records that are lost if one broker comes to lead a partition.
    private struct Gap {
        let partition: String
        let end: Int64
        let isEndKnown: Bool
        /// The offset up to which committed records are known to be, or may be, on another disk.
        var committedEnd: Int64
        /// The brokers that have those records, or whose disks could not be read.
        var holders: [NodeName] = []
        /// The ends of the longer logs, whose last records may never have been committed.
        var longer: [NodeName: Int64] = [:]
        /// The highest checkpoint, which Kafka writes every five seconds.
        var checkpoint: Int64

        /// Whether it lacks more than the records that are on their way to a follower at any moment.
        var isBacklog: Bool { self.all > (self.end + self.all - self.checkpoint) / BrokerLogs.backlogShare }
        var committed: Int64 { max(self.committedEnd - self.end, 0) }
        var all: Int64 { (self.longer.values.max() ?? self.end) - self.end }
    }

    /// A follower that lacks at most one in this many of the records since the checkpoint was keeping up.
    private static let backlogShare: Int64 = 10

    private let cluster: KafkaObservations
    private var gaps: [NodeName: [Gap]] = [:]
    /// The partitions that each broker could come to lead.
    private var eligible: [NodeName: Set<String>] = [:]

    init(_ cluster: KafkaObservations) {
        self.cluster = cluster
        let brokers = cluster.servers.filter(\.isBroker)
        guard brokers.contains(where: { $0.logs != nil }) else {
            return
        }
        let view = cluster.leaderless.map { Dictionary($0.map { ($0.name, $0) }) { first, _ in first } }
        for broker in brokers where !broker.isUp {
            for (name, log) in broker.logs ?? [:] {
                guard self.mayLead(broker, name, in: view) else { continue }
                self.eligible[broker.name, default: []].insert(name)
                let others = brokers.filter { other in
                    other.name != broker.name && other.id.flatMap { view?[name]?.replicas.contains($0) } != false
                }
                let seen = cluster.partitionHistory.committedEnd(of: name, id: log.topicID) ?? 0
                let gap = Self.gap(of: log, name, beside: others, seenCommitted: seen)
                if gap.committed > 0 || gap.all > 0 { self.gaps[broker.name, default: []].append(gap) }
            }
        }
    }

    private func mayLead(_ broker: Server, _ name: String, in view: [String: KafkaObservations.Partition]?) -> Bool {
        guard let view else {
            return !broker.leftPartitions.contains(name)
        }
        guard let partition = view[name], let id = broker.id else {
            return view[name] != nil
        }
        let isUnclean = self.cluster.topics?[partition.topic]?.allowsUncleanElection != false
        return (isUnclean ? partition.replicas : partition.complete).contains(id)
    }

    private static func gap(
        of log: ReplicaLog,
        _ partition: String,
        beside others: [Server],
        seenCommitted: Int64
    ) -> Gap {
        let copies: [(name: NodeName, log: ReplicaLog)] = others.compactMap { other in
            other.logs?[partition].flatMap {
                ($0.topicID ?? log.topicID) == (log.topicID ?? $0.topicID) ? (other.name, $0) : nil
            }
        }
        let checkpoint = copies.map(\.log.checkpoint).reduce(log.checkpoint, max)
        let committed = max(checkpoint, seenCommitted)
        var gap = Gap(
            partition: partition,
            end: log.end,
            isEndKnown: log.isEndKnown,
            committedEnd: log.end,
            checkpoint: checkpoint
        )
        for (name, copy) in copies {
            // A copy whose end could not be read may have everything that was committed.
            let end = copy.isEndKnown ? copy.end : max(copy.end, committed)
            gap.longer[name] = end > log.end ? end : nil
        }
        gap.committedEnd = min(committed, log.end + gap.all)
        gap.holders = gap.longer.filter { $0.value >= gap.committedEnd }.keys.sorted()
        let unread = others.filter { $0.logs == nil && $0.storage != .empty }.map(\.name)
        if case let known = max(log.checkpoint, seenCommitted), known > gap.committedEnd, !unread.isEmpty {
            (gap.committedEnd, gap.holders) = (known, unread)
        }
        return gap
    }

    /// Divides the brokers to start into groups, each of which must serve before the next one starts.
    ///
    /// A group begins with its longest logs. Each broker has the risk that remains although it waits for the earlier groups.
    func groups(of startable: [NodeName]) -> [[(name: NodeName, risk: DataRisk?)]] {
        var (groups, waiting, led) = ([[(name: NodeName, risk: DataRisk?)]](), startable, Set<String>())
        while !waiting.isEmpty {
            let open = self.gaps.mapValues { $0.filter { !led.contains($0.partition) } }
            var group = Self.nextGroup(of: waiting, open)
            if groups.isEmpty {
                group += self.missingVoters(beside: group, among: Self.ranked(waiting, open).map(\.name))
            }
            groups.append(group.map { ($0, Self.risk(of: $0, open[$0] ?? [])) })
            waiting.removeAll(where: group.contains)
            led.formUnion(group.flatMap { self.eligible[$0] ?? [] })
        }
        return groups
    }

    /// Returns the brokers by the records that they lack, the fewest first.
    private static func ranked(
        _ names: [NodeName],
        _ gaps: [NodeName: [Gap]]
    ) -> [(committed: Int64, all: Int64, name: NodeName)] {
        names.map { name in
            let own = gaps[name] ?? []
            return (own.reduce(0) { $0 + $1.committed }, own.reduce(0) { $0 + $1.all }, name)
        }.sorted(by: <)
    }

    /// A broker waits for committed records, or for a backlog that is much larger than those of the group.
    private static func nextGroup(of names: [NodeName], _ gaps: [NodeName: [Gap]]) -> [NodeName] {
        var (group, most) = ([NodeName](), Int64(0))
        for (committed, all, name) in self.ranked(names, gaps) {
            let isBehindGroup =
                gaps[name]?.contains { $0.isBacklog && $0.longer.keys.contains(where: group.contains) } == true
            guard group.isEmpty || committed == 0 && (!isBehindGroup || all <= 2 * most) else { continue }
            group.append(name)
            most = max(most, all)
        }
        return group
    }

    /// Returns the voters without which the first group would have no quorum, and so could never lead.
    private func missingVoters(beside group: [NodeName], among ranked: [NodeName]) -> [NodeName] {
        let voters = self.cluster.servers.filter(\.isVoter)
        let running = voters.count { $0.port == .open || group.contains($0.name) }
        let missing = self.cluster.hasQuorum == false ? Inventory.quorum(voters: voters.count) - running : 0
        let candidates = ranked.filter { name in !group.contains(name) && voters.contains { $0.name == name } }
        return Array(candidates.prefix(max(missing, 0)))
    }

    /// The risk of starting a broker before any other.
    func risk(of broker: NodeName) -> DataRisk? {
        Self.risk(of: broker, self.gaps[broker] ?? [])
    }

    /// The brokers that have committed records which this one lacks.
    func holders(for broker: NodeName) -> Set<NodeName> {
        Set(self.gaps[broker, default: []].filter { $0.committed > 0 }.flatMap(\.holders))
    }

    private static func risk(of broker: NodeName, _ gaps: [Gap]) -> DataRisk? {
        let short = gaps.filter { $0.committed > 0 }.sorted { $0.partition < $1.partition }
        guard let first = short.first else {
            return nil
        }
        let more = short.count > 1 ? " and records of \((short.count - 1).counted("other partition"))" : ""
        let lacks = first.isEndKnown ? "it lacks" : "the end of its log cannot be read, and it may lack"
        return DataRisk(
            .shortLog,
            to: [broker.text] + short.map(\.partition),
            because: "\(broker) could lead although \(lacks) the offsets \(first.end) to \(first.committedEnd - 1) of "
                + "\(first.partition)\(more), which may still be on \(Set(short.flatMap(\.holders)).sorted().abbreviatedList)"
        )
    }
}
