// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunVocabulary

/// The state of a cluster just before it was opened to clients, which the coordinator keeps until the way back.
package struct Handover: Hashable, Sendable, Codable {
    package struct Group: Hashable, Sendable, Codable {
        /// The sum of its offsets.
        package var progress: Int64
        /// Whether it was consuming on the other cluster, so that it is expected to resume.
        package var wasConsuming: Bool

        package init(progress: Int64, wasConsuming: Bool) {
            self.progress = progress
            self.wasConsuming = wasConsuming
        }

        private enum CodingKeys: String, CodingKey {
            case progress = "progress"
            case wasConsuming = "was_consuming"
        }
    }

    package var at: Instant
    /// The fencing token of the lock under which it was written.
    package var token: Int64
    /// The end offsets of each topic; -1 for a partition that was offline.
    package var ends: [String: [Int64]]
    /// The applications' topics, which must accept writes.
    package var topics: [String]
    package var groups: [String: Group]
    /// The share groups of the other cluster, which were not moved.
    package var shareGroups: [String]?
    /// Whether producers were writing to the other cluster, so that they are expected here.
    package var expectsWrites: Bool
    /// The records of the other cluster that never arrived.
    ///
    /// It is set when the mirror back is positioned.
    package var uncopied: Uncopied?

    package init(
        at: Instant,
        token: Int64,
        ends: [String: [Int64]],
        topics: [String],
        groups: [String: Group],
        expectsWrites: Bool
    ) {
        self.at = at
        self.token = token
        self.ends = ends
        self.topics = topics
        self.groups = groups
        self.expectsWrites = expectsWrites
    }

    package func end(of topic: String, _ partition: Int) -> Int64? {
        self.ends[topic].flatMap { $0.indices.contains(partition) && $0[partition] >= 0 ? $0[partition] : nil }
    }

    private enum CodingKeys: String, CodingKey {
        case at = "at"
        case token = "token"
        case ends = "ends"
        case topics = "topics"
        case groups = "groups"
        case shareGroups = "share_groups"
        case expectsWrites = "expects_writes"
        case uncopied = "uncopied"
    }
}

/// The offset ranges of a cluster that its mirror never copied.
package struct Uncopied: Hashable, Sendable, Codable {
    package struct Range: Hashable, Sendable, Codable {
        package var topic: String
        package var partition: Int
        package var first: Int64
        package var last: Int64
        package var records: Int64

        private enum CodingKeys: String, CodingKey {
            case topic = "topic"
            case partition = "partition"
            case first = "first"
            case last = "last"
            case records = "records"
        }
    }

    private static let shownLimit = 20

    package var ranges: [Range]
    /// The topics in which the mirror's last position is unknown.
    package var unknown: [String]

    /// Takes the ranges from a measurement against the end offsets of a handover.
    package init(_ measurement: Measurement) {
        let topics = measurement.topics.sorted { $0.key < $1.key }
        self.ranges = topics.flatMap { name, topic in
            topic.partitions.enumerated().filter { $0.element.missing > 0 }.map { index, partition in
                Range(
                    topic: name,
                    partition: index,
                    first: partition.position,
                    last: partition.end - 1,
                    records: partition.missing
                )
            }
        }
        self.unknown = topics.filter { !$0.value.isMeasured }.map(\.key)
    }

    package var isEmpty: Bool { self.ranges.isEmpty && self.unknown.isEmpty }

    package func text(of cluster: String) -> String {
        let count = self.ranges.reduce(0) { $0 + $1.records }
        var shown = self.ranges.prefix(Self.shownLimit).map { "\($0.topic)-\($0.partition) \($0.first)..\($0.last)" }
        if self.ranges.count > Self.shownLimit {
            shown.append("and more, which 'selfheal failover status --format json' lists")
        }
        let unknown = self.unknown.isEmpty ? "" : " It is unknown how much was copied of \(self.unknown.shortList)."
        guard count > 0 else {
            return (self.unknown.isEmpty ? "Every record" : "Every measured record")
                + " of \(cluster) was copied.\(unknown)"
        }
        let records = count == 1 ? "1 record of \(cluster) was" : "\(count) records of \(cluster) were"
        return "\(records) never copied, at these offsets: \(shown.joined(separator: ", ")).\(unknown)"
    }

    private enum CodingKeys: String, CodingKey {
        case ranges = "ranges"
        case unknown = "unknown"
    }
}

/// A source offset of MirrorMaker, in the form that Kafka Connect stores.
package struct MirrorOffset: Hashable, Sendable {
    package let partition: JSON
    package let offset: JSON
}

extension Handover {
    /// Returns the offsets with which a mirror from this cluster copies only the records written since.
    package func mirrorOffsets(alias: String) -> [MirrorOffset] {
        self.ends.sorted { $0.key < $1.key }.flatMap { topic, ends in
            ends.enumerated().filter { $0.element > 0 }.map { index, end in
                // The order of the fields is part of the key, and the offset is that of the last copied record.
                MirrorOffset(
                    partition: ["cluster": .string(alias), "partition": .int(Int64(index)), "topic": .string(topic)],
                    offset: ["offset": .int(end - 1)]
                )
            }
        }
    }
}
