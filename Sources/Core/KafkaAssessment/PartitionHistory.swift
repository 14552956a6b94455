// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// The last committed position that was seen of each partition, and the committed records that have since been lost.
///
/// A leader with a later epoch says where the remembered epoch ends in its log. That shows a truncation even after new
/// records have taken the same offsets, so one position for each partition is enough.
package struct PartitionHistory: Hashable, Sendable, Codable {
    private struct Topic: Hashable, Sendable, Codable {
        let id: String
        var partitions: [PartitionPosition?] = []
        /// Whether the quorum has lost committed records since it last gave one of these partitions a leader.
        var mayBeForgotten = false

        private enum CodingKeys: String, CodingKey {
            case id = "id"
            case partitions = "partitions"
            case mayBeForgotten = "mayBeForgotten"
        }
    }

    /// The most bytes that the topics take in the store, which is enough for about 20,000 partitions.
    private static let sizeLimit = 900_000
    private static let (topicBytes, partitionBytes) = (80, 44)
    /// The most losses that are named.
    private static let lossLimit = 20

    private var clusterID: String?
    private var topics: [String: Topic] = [:]
    /// The ``QuorumHistory/rollbacks`` at the last reading.
    private var rollbacks = 0
    /// The losses since the last complete reading that found none.
    private var losses: [String] = []
    private var lossCount = 0

    private enum CodingKeys: String, CodingKey {
        case clusterID = "clusterID"
        case topics = "topics"
        case rollbacks = "rollbacks"
        case losses = "losses"
        case lossCount = "lossCount"
    }

    package init() {}

    /// The lost topics and ranges of one incident, or `nil` if there are none.
    package var lossText: String? {
        let more = self.lossCount - self.losses.count
        return self.losses.isEmpty
            ? nil : (self.losses + (more > 0 ? ["and \(more) more"] : [])).joined(separator: "; ")
    }

    package func position(of topic: String, _ index: Int, id: String) -> PartitionPosition? {
        guard let known = self.topics[topic], known.id == id, known.partitions.indices.contains(index) else {
            return nil
        }
        return known.partitions[index]
    }

    /// Returns the high watermark of the partition that a log directory such as `orders-3` holds.
    func committedEnd(of directory: String, id: String?) -> Int64? {
        guard let id, let dash = directory.lastIndex(of: "-"), let index = Int(directory[dash...].dropFirst()) else {
            return nil
        }
        return self.position(of: String(directory[..<dash]), index, id: id)?.end
    }

    /// Compares a reading with the remembered positions, and then remembers it.
    package mutating func take(_ reading: PartitionReading, beside quorum: QuorumHistory) {
        var old = reading.clusterID == self.clusterID ? self.topics : [:]
        if quorum.rollbacks ?? 0 > self.rollbacks {
            for name in old.keys { old[name]?.mayBeForgotten = true }
        }
        (self.clusterID, self.rollbacks, self.topics) = (reading.clusterID, quorum.rollbacks ?? 0, [:])
        // A quorum that has all its records lacks a topic only because it was deleted.
        var found = old.filter { $0.value.mayBeForgotten && reading.topics[$0.key]?.id != $0.value.id }.keys.sorted()
            .map { "the whole topic \($0), unless it was deleted after the quorum lost records" }
        var size = 0
        for (name, read) in reading.topics.sorted(by: { $0.key < $1.key }) {
            size += name.utf8.count + Self.topicBytes + read.partitions.count * Self.partitionBytes
            guard size <= Self.sizeLimit else { break }
            var topic = old[name].flatMap { $0.id == read.id ? $0 : nil } ?? Topic(id: read.id)
            topic.partitions += Array(repeating: nil, count: max(read.partitions.count - topic.partitions.count, 0))
            for case (let index, let now?) in read.partitions.enumerated() {
                let before = topic.partitions[index] ?? now.position
                topic.mayBeForgotten = topic.mayBeForgotten && now.position.epoch <= before.epoch
                // A broker can lead again in the same epoch after a restart, and that epoch ends where its log does.
                let isShorter = now.position.epoch == before.epoch && now.position.end < before.end
                let kept = now.position.epoch > before.epoch || isShorter ? now.endOfRememberedEpoch : nil
                if let kept, case let first = max(kept, before.start), first < before.end {
                    found.append("the offsets \(first) to \(before.end - 1) of \(name)-\(index)")
                } else if now.position.epoch <= before.epoch, now.position.end < before.end {
                    // This broker has not heard that it no longer leads, or its high watermark lags after a restart.
                    continue
                }
                topic.partitions[index] = now.position
            }
            self.topics[name] = topic
        }
        if found.isEmpty, reading.isComplete {
            (self.losses, self.lossCount) = ([], 0)
        }
        self.losses = Array((self.losses + found).prefix(Self.lossLimit))
        self.lossCount += found.count
    }
}
