// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import Failover
import Probes
package import RunVocabulary

/// Measures the source cluster against its copy.
///
/// The offset syncs are read first, the ends of the copies next, and the source's ends last. Records that arrive in
/// between can then only make the lag seem larger.
package struct Comparison {
    /// An older measurement says nothing about the current write rate.
    private static let rateMemory = Milliseconds.minutes(5)
    /// The time for telling unread records from transaction markers during a move; after it, each offset counts.
    private static let countingTime = Duration.seconds(2)

    let source: MirroredCluster
    let target: MirroredCluster
    let direction: Direction
    let previous: Measurement?
    /// The source's own handover, if the mirror was told to start from its end offsets.
    private let floors: Handover?
    private var measurement: Measurement
    private var syncs: [TopicPartition: Measurement.Sync] = [:]
    /// The topics in which the mirror has gone back since the previous measurement.
    private(set) var repeated: Set<String> = []

    /// Reads the offset syncs that were written since the previous measurement.
    package init(
        _ source: MirroredCluster,
        with target: MirroredCluster,
        _ direction: Direction,
        after previous: Measurement?,
        sourceHandover: Handover?,
        at now: Instant
    ) async throws(KafkaProblem) {
        (self.source, self.target, self.direction, self.previous) = (source, target, direction, previous)
        // A target that was rebuilt has lost the mirror's offsets with its records.
        let isSameTarget = sourceHandover?.source?.clusterID.map { $0 == target.client.clusterID } ?? true
        self.floors = direction.settings.keepsNames && isSameTarget ? sourceHandover : nil
        self.measurement = Measurement(at: now)
        self.measurement.clusterID = source.client.clusterID
        if let (client, topic) = try await self.syncTopic(since: sourceHandover?.at) {
            try await self.readSyncs(from: topic, client)
        }
    }

    /// Finds the offset syncs, which `offset-syncs.topic.location` puts on either cluster.
    ///
    /// The mirror in the other direction uses the other one of the same two topics. It was stopped before the source's
    /// handover, so only this direction's topic has later records.
    private func syncTopic(since handover: Instant?) async throws(KafkaProblem) -> (KafkaClient, TopicPartition)? {
        let places = [(self.source, self.direction.targetAlias), (self.target, self.direction.sourceAlias)]
        let found = places.flatMap { cluster, alias in
            cluster.partitions(of: MirrorFlow(self.direction).offsetSyncs(with: alias)).map { (cluster.client, $0) }
        }
        guard var newest = handover?.milliseconds else { return found.first }
        var chosen: (KafkaClient, TopicPartition)?
        for (client, topic) in found {
            try await client.readFromEnd(topic) { last in
                if last.timestamp > newest { (newest, chosen) = (last.timestamp, (client, topic)) }
                return true
            }
        }
        return chosen
    }

    private mutating func readSyncs(from topic: TopicPartition, _ client: KafkaClient) async throws(KafkaProblem) {
        var extent = try await client.extent(of: topic)
        var syncs: [TopicPartition: Measurement.Sync] = [:]
        if let previous = self.previous, previous.syncTopic == topic.topic, previous.syncEnd <= extent.upperBound {
            extent = max(previous.syncEnd, extent.lowerBound)..<extent.upperBound
            for (name, known) in previous.topics {
                for (index, partition) in known.partitions.enumerated() {
                    syncs[TopicPartition(topic: name, partition: Int32(index))] = partition.sync
                }
            }
        }
        var repeated: Set<String> = []
        try await client.readAll(topic, extent) { record throws(KafkaWireError) in
            if let sync = try MirrorOffsetSync(record) {
                if let last = syncs[sync.partition], sync.sourceOffset <= last.source, sync.targetOffset != last.target
                {
                    repeated.insert(sync.partition.topic)
                }
                syncs[sync.partition] = Measurement.Sync(source: sync.sourceOffset, target: sync.targetOffset)
            }
        }
        (self.syncs, self.measurement.syncTopic, self.measurement.syncEnd) = (syncs, topic.topic, extent.upperBound)
        self.repeated = repeated
    }

    /// Compares the topics with copies that end at these offsets, by their names on the target.
    ///
    /// Without `counts`, no record is read, and none is reported as missing.
    package func topics(copyEnds: [String: [Int64?]], counts: Bool = true) async throws(KafkaProblem) -> Measurement {
        let client = self.source.client
        let names = self.source.topics.keys.filter(self.direction.isOwnTopic)
        let partitions = self.source.partitions(of: names)
        guard partitions.count <= Measurement.partitionLimit else {
            let text = "there are more than \(Measurement.partitionLimit); list some topics in settings.ignored_topics"
            throw client.problem(.tooLarge(text), "the partitions of \(self.direction.source)")
        }
        let starts = try await client.offsets(of: partitions, at: ListOffsetsRequest.earliest).mapValues(\.offset)
        let ends = try await client.offsets(of: partitions, at: ListOffsetsRequest.latest).mapValues(\.offset)
        var measurement = self.measurement
        var uncopied: [TopicPartition: Range<Int64>] = [:]
        for name in names {
            let (own, copy) = (self.source.partitions(of: [name]), copyEnds[self.direction.copyName(of: name)] ?? [])
            let replicas = Int(self.source.topics[name]?.partitions.first?.replicas ?? 1)
            var topic = Measurement.Topic(partitions: [], replicas: replicas, isMirrored: copy.count >= own.count)
            topic.id = self.source.topics[name]?.id
            for (index, partition) in own.enumerated() {
                let (end, sync) = (max(ends[partition] ?? 0, 0), self.syncs[partition])
                let copyEnd = index < copy.count ? copy[index] : 0
                let position = copyEnd.flatMap {
                    Measurement.Partition.position(sync: sync, copyEnd: $0, floor: self.floors?.end(of: name, index))
                }
                let start = min(max(position ?? end, starts[partition] ?? 0, 0), end)
                uncopied[partition] = start..<end
                topic.isMeasured = topic.isMeasured && (position != nil || starts[partition] == end)
                topic.partitions.append(.init(end: end, position: start, missing: 0, copyEnd: copyEnd ?? 0, sync: sync))
            }
            measurement.topics[name] = topic
        }
        for (partition, count) in await client.countRecords(in: counts ? uncopied : [:]) {
            let index = Int(partition.partition)
            if measurement.topics[partition.topic]?.partitions.indices.contains(index) == true {
                measurement.topics[partition.topic]?.partitions[index].missing = count
            }
        }
        return measurement
    }

    /// Measures the topics, the lag, the write rate and the consumer groups.
    ///
    /// `isInterrupted` if an outage or a move may be keeping the source's clients from working.
    package func measure(against state: TargetState, isInterrupted: Bool) async throws(KafkaProblem) -> Measurement {
        var measurement = try await self.topics(copyEnds: state.topics.mapValues(\.ends))
        let (client, now) = (self.source.client, measurement.at.milliseconds)
        var (ends, behind): ([TopicPartition: Int64], [TopicPartition: Int64]) = ([:], [:])
        for (name, topic) in measurement.topics {
            for (index, partition) in topic.partitions.enumerated() {
                let key = TopicPartition(topic: name, partition: Int32(index))
                ends[key] = partition.end
                behind[key] = topic.isMirrored && partition.missing > 0 ? partition.position : nil
            }
        }
        measurement.lag = Milliseconds(try await client.lag(behind: behind, now: now).1)
        let recent = self.previous.flatMap { measurement.at.elapsed(since: $0.at) <= Self.rateMemory ? $0 : nil }
        if recent == nil {
            let period = Measurement.ratePeriod.count
            let rates = try await client.countOffsets(from: now - period, to: ends).mapValues {
                $0 * 1_000 / Double(period)
            }
            for (name, rate) in rates { measurement.topics[name]?.rate = rate }
            measurement.averageRate = rates.values.reduce(0, +)
            measurement.latestRate = try await client.countOffsets(from: now - 5_000, to: ends).values.reduce(0, +) / 5
        }
        do throws(KafkaProblem) {
            let listed = try await client.consumerGroups().filter {
                !self.direction.settings.ignoredGroups.matches($0.key)
            }
            measurement.shareGroups = listed.filter(\.value.isShareGroup).keys.sorted()
            measurement.groups = try await self.groups(
                listed,
                measurement,
                state,
                ends: ends,
                isFirst: recent == nil,
                isExact: isInterrupted
            )
        } catch {
            measurement.shareGroups = measurement.shareGroups ?? self.previous?.shareGroups
            (measurement.groups, measurement.groupProblem) = (self.previous?.groups ?? [:], "\(error)")
        }
        if let recent { measurement.follow(recent) }
        try await self.markBursts(in: &measurement, ends: ends, isInterrupted: isInterrupted)
        if let previous = self.previous,
            measurement.at.elapsed(since: previous.at) > self.direction.settings.staleAfter
                || isInterrupted && measurement.latestRate == 0
        {
            measurement.keepActivity(of: previous)
        }
        await self.addClientNeeds(to: &measurement)
        return measurement
    }

    private func groups(
        _ listed: [String: KafkaClient.ListedGroup],
        _ measurement: Measurement,
        _ state: TargetState,
        ends: [TopicPartition: Int64],
        isFirst: Bool,
        isExact: Bool
    ) async throws(KafkaProblem) -> [String: Measurement.Group] {
        let client = self.source.client
        let partitions = self.source.partitions(of: measurement.topics.keys)
        let starts = try await client.offsets(of: partitions, at: ListOffsetsRequest.earliest).mapValues(\.offset)
        var groups: [String: Measurement.Group] = [:]
        let countingEnd = ContinuousClock.now + (isExact ? Self.countingTime : .zero)
        for (name, group) in listed where !group.isShareGroup {
            let all = try await client.committedOffsets(of: name, at: group.coordinator)
            let offsets = all.filter { starts[$0.key] != nil }
            guard !offsets.isEmpty else { continue }
            // A group that has read nothing of the copied records needs no checkpoint: it begins at their start.
            let hasCheckpoints = offsets.allSatisfy { partition, offset in
                let floor = self.floors?.end(of: partition.topic, Int(partition.partition)) ?? 0
                let copy = self.direction.copyName(of: partition.topic)
                return offset <= max(floor, starts[partition] ?? 0)
                    || state.checkpoints?[name]?.partitions[copy]?.contains(partition.partition) == true
            }
            let isFollowing =
                isFirst
                && state.checkpoints?[name].map {
                    measurement.at.elapsed(since: $0.newest) <= self.direction.settings.staleAfter
                } == true
            groups[name] = Measurement.Group(
                topics: Set(offsets.keys.map(\.topic)).sorted(),
                progress: all.values.reduce(0, &+),
                activeAt: group.hasMembers || isFollowing ? measurement.at : nil,
                hasCheckpoints: hasCheckpoints
            )
            groups[name]?.hasMembers = group.hasMembers
            guard !self.direction.settings.keepsNames, !self.direction.settings.patternGroups.matches(name) else {
                continue
            }
            var unread: [TopicPartition: Range<Int64>] = [:]
            for partition in self.source.partitions(of: groups[name]?.topics ?? []) {
                let end = ends[partition] ?? 0
                unread[partition] = min(max(offsets[partition] ?? 0, starts[partition] ?? 0), end)..<end
            }
            let counts =
                ContinuousClock.now < countingEnd
                ? await client.countRecords(in: unread) : unread.mapValues { Int64($0.count) }
            groups[name]?.unread = counts.values.reduce(0, +)
        }
        return groups
    }
}
