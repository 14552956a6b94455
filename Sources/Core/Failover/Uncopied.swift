// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunVocabulary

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

    /// Takes the ranges from a measurement against the end offsets of a handover; those of rebuilt topics are unknown.
    package init(_ measurement: Measurement, _ rebuilt: RebuiltTopics) {
        let lost = rebuilt.empty.union(rebuilt.different)
        let topics = measurement.topics.filter { !lost.contains($0.key) }.sorted { $0.key < $1.key }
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
        self.unknown = lost.union(topics.filter { !$0.value.isMeasured }.map(\.key)).sorted()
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

    /// Says what to do about these records; `server` is a broker of their cluster.
    package func advice(for cluster: String, at server: String, _ settings: FailoverSettings) -> String {
        let close = "selfheal failover close-uncopied \(cluster)"
        // Under the default policy, groups return to their own offsets in these topics.
        guard settings.keepsNames else {
            return "Consumers read them late, once \(cluster) is active again, so do not produce them again. "
                + "To close this: \(close)"
        }
        return "Consumers may have read some before the move. "
            + "To export the first range: \(self.ranges.first?.export(from: server) ?? ""). "
            + "When they are dealt with: \(close)"
    }

    private enum CodingKeys: String, CodingKey {
        case ranges = "ranges"
        case unknown = "unknown"
    }
}

/// The records that a move has left behind, which the coordinator keeps until an operator closes them.
package struct LeftBehind: Hashable, Sendable, Codable {
    /// The most moves whose records are kept for one cluster.
    package static let limit = 20

    /// The time of the handover.
    package let at: Instant
    package let uncopied: Uncopied

    package init(at: Instant, _ uncopied: Uncopied) {
        (self.at, self.uncopied) = (at, uncopied)
    }

    private enum CodingKeys: String, CodingKey {
        case at = "at"
        case uncopied = "uncopied"
    }
}

extension Uncopied.Range {
    /// Returns the command that prints these records.
    package func export(from server: String) -> String {
        "kafka-console-consumer.sh --bootstrap-server \(server) --topic \(self.topic) --partition \(self.partition) "
            + "--offset \(self.first) --max-messages \(self.records) --isolation-level read_committed --timeout-ms 10000"
    }
}
