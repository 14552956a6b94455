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
    /// The other cluster as it was last seen; `nil` if it was never measured, or a released version wrote this.
    package var source: Contents?
    /// Whether ``source`` was read behind its fence, so that no record may follow.
    package var isSourceFinal: Bool?
    /// The topics that producers were writing to, and that are expected to get records here.
    package var busyTopics: [String]?
    /// Whether the move has gone on to mirror this cluster; `nil` if a released version wrote this.
    package var isMirrored: Bool?
    /// Whether the mirror's heartbeats had ended earlier, as they do when its host is lost.
    package var wasMirrorSilent: Bool?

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
        case source = "source"
        case isSourceFinal = "source_final"
        case busyTopics = "busy_topics"
        case isMirrored = "mirrored"
        case wasMirrorSilent = "mirror_silent"
    }
}

/// A source offset of MirrorMaker, in the form that Kafka Connect stores.
package struct MirrorOffset: Hashable, Sendable {
    package let partition: JSON
    package let offset: JSON
}

extension Handover {
    /// Returns the offsets with which a mirror from this cluster copies the records written since, and some topics whole.
    package func mirrorOffsets(alias: String, whole: Set<String>) -> [MirrorOffset] {
        self.ends.sorted { $0.key < $1.key }.flatMap { topic, ends in
            ends.enumerated().filter { $0.element > 0 }.map { index, end in
                // The order of the fields is part of the key, and the offset is that of the last copied record.
                MirrorOffset(
                    partition: ["cluster": .string(alias), "partition": .int(Int64(index)), "topic": .string(topic)],
                    offset: ["offset": .int(whole.contains(topic) ? -1 : end - 1)]
                )
            }
        }
    }
}
