// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunVocabulary

/// A comparison of the source cluster with its copy, taken while the source was reachable.
package struct Measurement: Hashable, Sendable, Codable {
    /// The most partitions that are compared.
    package static let partitionLimit = 10_000

    package struct Partition: Hashable, Sendable {
        /// The end offset on the source.
        package var end: Int64
        /// The first offset on the source that was not copied.
        package var position: Int64
        /// The records from there to the end, without transaction markers.
        package var missing: Int64
        /// The end offset of the copy; 0 if there is none.
        package var copyEnd: Int64
        /// MirrorMaker's last pair of offsets for one record.
        package var sync: Sync?

        package init(end: Int64, position: Int64, missing: Int64, copyEnd: Int64, sync: Sync? = nil) {
            self.end = end
            self.position = position
            self.missing = missing
            self.copyEnd = copyEnd
            self.sync = sync
        }
    }

    package struct Sync: Hashable, Sendable {
        package var source: Int64
        package var target: Int64

        package init(source: Int64, target: Int64) {
            self.source = source
            self.target = target
        }
    }

    package struct Topic: Hashable, Sendable, Codable {
        package var partitions: [Partition]
        package var replicas: Int
        /// Whether the target had a copy with as many partitions.
        package var isMirrored: Bool
        /// Whether the mirror's position is known in every partition; the others count no record as missing.
        package var isMeasured: Bool
        /// Kafka's id of the topic, which a topic that is created again does not keep.
        package var id: String?
        /// The smoothed records per second, which an outage does not lower.
        package var rate: Double?
        package var passive: PassiveTopic?
        /// Whether its recent writes were not steady, so that none may follow soon; see ``WriteHistory``.
        package var isBursty: Bool?
        /// It is read only if the copies have other names.
        package var isCompacted: Bool?

        package init(partitions: [Partition], replicas: Int, isMirrored: Bool, isMeasured: Bool = true) {
            self.partitions = partitions
            self.replicas = replicas
            self.isMirrored = isMirrored
            self.isMeasured = isMeasured
        }

        private enum CodingKeys: String, CodingKey {
            case partitions = "partitions"
            case replicas = "replicas"
            case isMirrored = "mirrored"
            case isMeasured = "measured"
            case id = "id"
            case rate = "rate"
            case passive = "passive"
            case isBursty = "bursty"
            case isCompacted = "compacted"
        }
    }

    package struct Group: Hashable, Sendable, Codable {
        /// The topics in which it has offsets, without the copies of the other cluster's.
        package var topics: [String]
        /// The sum of its offsets, which changes while it consumes.
        package var progress: Int64
        /// The last time at which it had members or committed an offset.
        package var activeAt: Instant?
        /// Whether every offset that needs a checkpoint has one.
        package var hasCheckpoints: Bool
        package var hasMembers: Bool?
        /// The records after its offsets, which are counted only if it would not read their copies.
        package var unread: Int64?

        package init(topics: [String], progress: Int64, activeAt: Instant?, hasCheckpoints: Bool) {
            self.topics = topics
            self.progress = progress
            self.activeAt = activeAt
            self.hasCheckpoints = hasCheckpoints
        }

        private enum CodingKeys: String, CodingKey {
            case topics = "topics"
            case progress = "progress"
            case activeAt = "active_at"
            case hasCheckpoints = "has_checkpoints"
            case hasMembers = "has_members"
            case unread = "unread"
        }
    }

    /// The period over which ``averageRate`` is smoothed.
    package static let ratePeriod = Milliseconds.seconds(60)

    package var at: Instant
    /// The time until which the daemon has seen, without a gap, that the source could not be measured again.
    package var watchedUntil: Instant
    package var topics: [String: Topic] = [:]
    package var groups: [String: Group] = [:]
    /// The share groups, whose positions no mirror copies.
    package var shareGroups: [String]?
    /// The reason that ``groups`` may be incomplete.
    package var groupProblem: String?
    /// The records per second since the previous measurement.
    package var latestRate = 0.0
    package var averageRate = 0.0
    /// The age of the oldest record of a mirrored topic that was not copied.
    package var lag = Milliseconds.zero
    /// The topic with the offset syncs, and the offset up to which it was read.
    package var syncTopic: String?
    package var syncEnd: Int64 = 0
    package var clusterID: String?
    /// The ports of each broker's listeners for clients, by its id.
    package var listeners: [String: [Int]]?
    /// The users and rights of the source that the target lacks.
    package var missingAccess: [String]?
    /// The topics that need no copy.
    package var ignoredTopics: [String]?
    /// The optional checks for which Selfheal lacks a right.
    package var unchecked: [String]?

    package init(at: Instant) {
        self.at = at
        self.watchedUntil = at
    }

    /// Derives the write rates, and the activity of groups without members, from an earlier measurement.
    package mutating func follow(_ previous: Measurement) {
        let seconds = Double(max(self.at.elapsed(since: previous.at).count, 1)) / 1_000
        let weight = min(1, seconds * 1_000 / Double(Self.ratePeriod.count))
        var written = 0.0
        for (name, topic) in self.topics {
            let before = previous.topics[name]?.partitions ?? []
            let count = topic.partitions.enumerated().reduce(0.0) { sum, each in
                sum
                    + max(
                        Double(each.element.end) - Double(each.offset < before.count ? before[each.offset].end : 0),
                        0
                    )
            }
            let rate = previous.topics[name]?.rate ?? 0
            self.topics[name]?.rate = rate + (count / seconds - rate) * weight
            written += count
        }
        self.latestRate = written / seconds
        self.averageRate = previous.averageRate + (self.latestRate - previous.averageRate) * weight
        for (name, group) in self.groups where group.activeAt == nil {
            let before = previous.groups[name]
            self.groups[name]?.activeAt = before?.progress == group.progress ? before?.activeAt : self.at
        }
    }

    /// Keeps the activity of topics and groups across a time in which their clients could not work.
    package mutating func keepActivity(of previous: Measurement) {
        for (name, topic) in self.topics {
            self.topics[name]?.rate = max(topic.rate ?? 0, previous.topics[name]?.rate ?? 0)
            self.topics[name]?.isBursty = previous.topics[name]?.isBursty ?? topic.isBursty
        }
        let pause = self.at.elapsed(since: previous.at)
        for (name, group) in self.groups where group.activeAt != self.at {
            self.groups[name]?.activeAt = previous.groups[name]?.activeAt.map { $0 + pause }
        }
    }

    /// The records per second from which producers are expected to write soon after a move.
    package static let busyRate = 0.1

    package var busyTopics: [String] {
        self.topics.filter { $0.value.rate ?? 0 >= Self.busyRate && $0.value.isBursty != true }.keys.sorted()
    }

    /// The higher of the two rates, to two decimals.
    package var recordsPerSecond: Double {
        (max(self.latestRate, self.averageRate) * 100).rounded() / 100
    }

    /// Records that the source was seen to be unreachable, unless the daemon has not watched it for too long.
    package mutating func noteOutage(at now: Instant, _ settings: FailoverSettings) {
        if self.isRecent(at: now, settings) {
            self.watchedUntil = now
        }
    }

    /// Whether it is the last thing that could be known about the source.
    package func isRecent(at now: Instant, _ settings: FailoverSettings) -> Bool {
        now.elapsed(since: self.watchedUntil) <= settings.staleAfter
    }

    private enum CodingKeys: String, CodingKey {
        case at = "at"
        case watchedUntil = "watched_until"
        case topics = "topics"
        case groups = "groups"
        case shareGroups = "share_groups"
        case groupProblem = "group_problem"
        case latestRate = "latest_rate"
        case averageRate = "average_rate"
        case lag = "lag"
        case syncTopic = "sync_topic"
        case syncEnd = "sync_end"
        case clusterID = "cluster_id"
        case listeners = "listeners"
        case missingAccess = "missing_access"
        case ignoredTopics = "ignored_topics"
        case unchecked = "unchecked"
    }
}

/// A partition is stored as a list of numbers, because there are thousands.
extension Measurement.Partition: Codable {
    package init(from decoder: any Decoder) throws {
        var numbers = try decoder.unkeyedContainer()
        func next() throws -> Int64 { try numbers.decode(Int64.self) }
        self.init(end: try next(), position: try next(), missing: try next(), copyEnd: try next())
        self.sync = numbers.isAtEnd ? nil : Measurement.Sync(source: try next(), target: try next())
    }

    package func encode(to encoder: any Encoder) throws {
        let sync = self.sync.map { [$0.source, $0.target] } ?? []
        try ([self.end, self.position, self.missing, self.copyEnd] + sync).encode(to: encoder)
    }
}

extension Measurement.Partition {
    /// Returns the first offset on the source that is not copied, or `nil` if that is unknown.
    ///
    /// MirrorMaker writes a sync whenever the source's offsets skip, so both clusters' offsets advance together after
    /// the last one. `floor` is the offset at which the mirror was told to start; earlier syncs are from an earlier turn.
    package static func position(sync: Measurement.Sync?, copyEnd: Int64, floor: Int64?) -> Int64? {
        if let sync, sync.target < copyEnd, sync.source >= floor ?? 0 {
            return sync.source &+ copyEnd &- sync.target
        }
        return copyEnd == 0 ? 0 : floor
    }
}
