// Selfheal
// SPDX-License-Identifier: Apache-2.0

import KafkaAssessment
import RunVocabulary

/// The offline partitions that an unclean election can bring back, and the records that it would lose.
struct ElectionPlan: Sendable {
    struct Candidate: Hashable, Sendable {
        var partition: TopicPartition
        /// The live replicas, of which Kafka would elect the first.
        var replicas: [Int32]
    }

    /// The end of one replica's log.
    struct LogEnd: Hashable, Sendable {
        /// The offset of the next record.
        var offset: Int64
        /// The highest timestamp in the log in Unix milliseconds, if it has records and the broker reports it.
        var time: Int64?
    }

    /// The highest offset that a group has committed for a partition.
    struct Commit: Hashable, Sendable {
        var group: String
        var offset: Int64
    }

    private(set) var candidates: [Candidate] = []
    /// The offline partitions without a live replica.
    private(set) var unrecoverable: [TopicPartition] = []
    /// A sentence for each offline partition, which names the brokers with its last in-sync copy.
    private(set) var lastCopies: [String] = []
    /// These brokers.
    private(set) var lastCopyBrokers: Set<Int32> = []

    /// Plans for a view that has the ids of the replicas.
    init(_ view: ClusterView) {
        let alive = view.ids
        for (name, listed) in view.sortedPartitions(where: \.isOffline) {
            let partition = view.state(of: listed, in: name.topic)
            let live = partition.replicas.filter { alive.contains($0) && !partition.offline.contains($0) }
            self.addLastCopy(of: name, partition, live: live, alive: alive)
            if live.isEmpty {
                self.unrecoverable.append(name)
            } else if self.candidates.count < KafkaReport.listLimit {
                let inSync = live.filter(partition.complete.contains)
                self.candidates.append(
                    Candidate(partition: name, replicas: inSync + live.filter { !inSync.contains($0) })
                )
            }
        }
    }

    private mutating func addLastCopy(
        of name: TopicPartition,
        _ partition: KafkaObservations.Partition,
        live: [Int32],
        alive: Set<Int32>
    ) {
        // If no replica is known to be in sync or eligible, any unavailable one may be the last copy.
        let isListed = !partition.complete.isEmpty
        let holders = (isListed ? partition.complete : partition.replicas).filter { !live.contains($0) }.sorted()
        self.lastCopyBrokers.formUnion(holders)
        guard !holders.isEmpty else { return }
        let places = holders.map { "broker \($0) (\(alive.contains($0) ? "log directory offline" : "not alive"))" }
        self.lastCopies.append(
            "\(name.text): the last in-sync copy \(isListed ? "is" : "may be") on \(places.joined(separator: " and "))"
        )
    }

    /// The file for `kafka-leader-election.sh --path-to-json-file`.
    var json: String {
        let entries = self.candidates.map { candidate -> JSON in
            ["topic": .string(candidate.partition.topic), "partition": .int(Int64(candidate.partition.partition))]
        }
        let plan: JSON = ["partitions": .array(entries)]
        return plan.text
    }

    /// Describes the loss of each candidate in one sentence.
    ///
    /// The sentences contain no ages, so that they stay equal while nothing changes.
    ///
    /// - Parameters:
    ///   - ends: The ends of the logs, by broker.
    ///   - commits: The commits of the groups that could be read.
    ///   - hasAllGroups: Whether these are all groups.
    /// - Returns: The sentences, or `nil` if the end of a live replica is missing.
    func losses(
        ends: [Int32: [TopicPartition: LogEnd]],
        commits: [TopicPartition: [Commit]],
        hasAllGroups: Bool
    ) -> [String]? {
        var sentences: [String] = []
        for candidate in self.candidates {
            let logs = candidate.replicas.compactMap { id in ends[id]?[candidate.partition].map { (id: id, end: $0) } }
            guard logs.count == candidate.replicas.count, let elected = logs.first else {
                return nil
            }
            let end = elected.end.offset
            let time = elected.end.time.map { " (last record \(CivilDateTime(unixMilliseconds: $0).rfc3339))" } ?? ""
            var parts = ["Kafka would elect broker \(elected.id), whose log ends at offset \(end)\(time)"]
            if let longest = logs.max(by: { $0.end.offset < $1.end.offset }), longest.end.offset > end {
                parts.append(
                    "broker \(longest.id) has \(Self.records(longest.end.offset &- end)) more, and would lose that"
                )
            } else {
                parts.append("no other live replica has more")
            }
            let latest = commits[candidate.partition]?.max { ($0.offset, $1.group) < ($1.offset, $0.group) }
            if let latest, latest.offset > end {
                parts.append(
                    "at least \(Self.records(latest.offset &- end)) would be lost, because the group "
                        + "'\(latest.group.prefix(100).printable)' has committed offset \(latest.offset)"
                )
            } else {
                let reason = hasAllGroups ? "no group has committed a later offset" : "not all groups could be read"
                parts.append("all later records would be lost, and their number is unknown (\(reason))")
            }
            sentences.append("\(candidate.partition.text): \(parts.joined(separator: "; "))")
        }
        return sentences
    }

    private static func records(_ count: Int64) -> String {
        count == 1 ? "1 record" : "\(count) records"
    }
}
