// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// A transaction as its coordinator knows it.
struct CoordinatedTransaction: Hashable, Sendable {
    var producer: Int64
    /// Kafka's name of the state, such as `Ongoing`.
    var state: String
    /// The partitions to which the coordinator has yet to write a marker.
    var partitions: Set<TopicPartition>
}

/// A transaction that is open in a partition's log.
struct OpenTransaction: Hashable, Sendable {
    /// The milliseconds without a write after which the coordinators are asked about a transaction.
    static let idleTime: Int64 = 60_000
    private static let endedStates: Set<String> = ["Empty", "CompleteCommit", "CompleteAbort", "Dead"]

    var partition: TopicPartition
    var producer: Int64
    /// The offset of its first record.
    var start: Int64
    /// The timestamp of its last record, in Unix milliseconds.
    var lastWrite: Int64

    /// The arguments that `kafka-transactions.sh abort` needs.
    var text: String { "\(self.partition.topic) \(self.partition.partition) \(self.start)" }

    func isIdle(now: Int64) -> Bool {
        self.lastWrite <= now - Self.idleTime
    }

    /// Finds the idle transactions that no coordinator will end (KIP-664).
    ///
    /// - Parameters:
    ///   - before: The open transactions before the coordinators were asked.
    ///   - coordinated: The transactions of these producers at all coordinators.
    ///   - after: The open transactions afterwards. One that ended or was written to in between does not hang.
    ///   - now: The time in Unix milliseconds.
    /// - Returns: The hanging ones, sorted by partition and offset.
    static func hanging(
        before: [OpenTransaction],
        coordinated: [CoordinatedTransaction],
        after: [OpenTransaction],
        now: Int64
    ) -> [OpenTransaction] {
        let active = Dictionary(grouping: coordinated.filter { !self.endedStates.contains($0.state) }, by: \.producer)
        return Set(before).intersection(after)
            .filter { open in
                open.isIdle(now: now)
                    && !active[open.producer, default: []].contains { $0.partitions.contains(open.partition) }
            }
            .sorted { ($0.partition, $0.start) < ($1.partition, $1.start) }
    }
}
