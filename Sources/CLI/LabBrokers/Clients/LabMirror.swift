// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// A stand-in for MirrorMaker 2, which copies one cluster to another and writes MirrorMaker's internal topics.
package final class LabMirror {
    private struct Partition: Hashable {
        var topic: String
        var index: Int32
    }

    /// The client id, which a fenced stand-in cluster still allows to write.
    static let clientID = "lab-mirror"
    /// The most offset syncs that are kept for one partition.
    private static let syncLimit = 4_096
    /// The most fetches from one partition in one pass.
    private static let fetchLimit = 100
    /// A larger record fails the task of its topic, as one above the producer's `max.request.size` does.
    package static let recordLimit = 100_000

    private let source: LabClient
    private let target: LabClient
    private let sourceAlias: String
    private let targetAlias: String
    private let keepsNames: Bool
    /// Pairs of offsets on the source and the target, oldest first; `nil` until those of earlier runs have been read.
    private var syncs: [Partition: [(source: Int64, target: Int64)]]?
    /// The source offset in the last checkpoint and its translation, by the checkpoint's key.
    private var checkpoints: [[UInt8]: [Int64]] = [:]

    /// The first offset to copy, for the partitions that have one in the topic of Connect's source offsets.
    private var starts: [Partition: Int64] = [:]
    /// The topics that are not copied until the mirror is started again.
    private var failedTopics: Set<String> = []
    private var lastCheckpoint: Int64?
    /// The milliseconds between checkpoints, and before the first one.
    package var checkpointInterval: Int64 = 0

    private var statusTopic: String { "mm2-status.\(self.sourceAlias).internal" }
    private var syncTopic: String { "mm2-offset-syncs.\(self.targetAlias).internal" }
    private var checkpointTopic: String { "\(self.sourceAlias).checkpoints.internal" }

    /// Creates a mirror; with `keepsNames` it behaves like `IdentityReplicationPolicy`.
    package init(
        source: (alias: String, address: KafkaListenerAddress),
        target: (alias: String, address: KafkaListenerAddress),
        keepsNames: Bool = false,
        timeoutSeconds: Int = 2
    ) {
        self.source = LabClient(source.address, name: Self.clientID, timeoutSeconds: timeoutSeconds)
        self.target = LabClient(target.address, name: Self.clientID, timeoutSeconds: timeoutSeconds)
        (self.sourceAlias, self.targetAlias, self.keepsNames) = (source.alias, target.alias, keepsNames)
    }

    /// Makes one pass: writes heartbeats to both clusters, copies the new records, and writes checkpoints.
    package func copy(now: Int64 = LabClient.now) throws(LabClient.Failure) {
        try self.heartbeat(on: self.target, key: [self.sourceAlias, self.targetAlias], now)
        try self.heartbeat(on: self.source, key: [self.targetAlias, self.sourceAlias], now)
        try self.source.ensureTopic(self.syncTopic)
        try self.target.ensureTopic(self.checkpointTopic)
        if self.syncs == nil { try self.start(now) }
        let topics = self.source.leaders.keys.sorted().filter { topic in
            !topic.hasSuffix(".internal") && !topic.hasSuffix("heartbeats") && !topic.hasPrefix("\(self.targetAlias).")
        }
        // Each topic has its own task, so heartbeats say nothing about the others.
        for topic in ["heartbeats"] + topics {
            let indices = self.source.leaders[topic]?.keys.sorted() ?? []
            try self.target.ensureTopic(self.nameOnTarget(topic), partitions: indices.count)
            for index in indices where !self.failedTopics.contains(topic) {
                try self.copy(Partition(topic: topic, index: index))
            }
        }
        guard now - (self.lastCheckpoint ?? now) >= self.checkpointInterval || self.checkpointInterval == 0 else {
            return
        }
        self.lastCheckpoint = now
        for group in try self.source.groups() { try self.checkpoint(group, now) }
    }

    private func nameOnTarget(_ topic: String) -> String {
        self.keepsNames && topic != "heartbeats" ? topic : "\(self.sourceAlias).\(topic)"
    }

    private func heartbeat(on cluster: LabClient, key aliases: [String], _ now: Int64) throws(LabClient.Failure) {
        var (key, value) = (KafkaBytes(), KafkaBytes())
        for alias in aliases { key.add(text: alias) }
        value.add(Int16(0))
        value.add(now)
        try cluster.refresh()
        try cluster.ensureTopic("heartbeats")
        try cluster.produce([StoredRecord(time: now, key: key.bytes, value: value.bytes)], to: "heartbeats")
    }

    private func start(_ now: Int64) throws(LabClient.Failure) {
        let offsetTopic = "mm2-offsets.\(self.sourceAlias).internal"
        for index in self.target.leaders[offsetTopic]?.keys.sorted() ?? [] {
            for record in try self.target.records(of: offsetTopic, index) {
                // ["MirrorSourceConnector",{"cluster":"east","partition":0,"topic":"orders"}] and {"offset":41}
                let words = String(decoding: record.key + record.value, as: UTF8.self).split { "[]{}:,\"".contains($0) }
                guard words.count == 9, let partition = Int32(words[4]), let offset = Int64(words[8]) else { continue }
                self.starts[Partition(topic: String(words[6]), index: partition)] = offset + 1
            }
        }
        var syncs: [Partition: [(source: Int64, target: Int64)]] = [:]
        for record in try self.source.records(of: self.syncTopic) {
            var fields = KafkaRequestReader(record.key + record.value, isFlexible: false)
            let partition = Partition(topic: fields.text() ?? "", index: fields.number(Int32.self))
            syncs[partition, default: []].append((fields.number(Int64.self), fields.number(Int64.self)))
        }
        try self.report("RUNNING")
        (self.syncs, self.lastCheckpoint) = (syncs, now)
    }

    private func report(_ state: String) throws(LabClient.Failure) {
        let status = #"{"state":"\#(state)"\#(state == "FAILED" ? #","trace":"RecordTooLargeException""# : "")}"#
        let record = StoredRecord(
            time: LabClient.now,
            key: Array("status-task-MirrorSourceConnector-0".utf8),
            value: Array(status.utf8)
        )
        try self.target.ensureTopic(self.statusTopic)
        try self.target.produce([record], to: self.statusTopic)
    }

    private func copy(_ partition: Partition) throws(LabClient.Failure) {
        for _ in 0..<Self.fetchLimit {
            let history = self.syncs?[partition] ?? []
            let records = try self.source.fetch(
                partition.topic,
                partition.index,
                from: max((history.last?.source ?? -1) + 1, self.starts[partition] ?? 0)
            )
            guard let first = records.first, let last = records.last else { return }
            guard records.allSatisfy({ $0.key.count + $0.value.count <= Self.recordLimit }) else {
                self.failedTopics.insert(partition.topic)
                return try self.report("FAILED")
            }
            let base = try self.target.produce(records, to: self.nameOnTarget(partition.topic), partition.index)
            let added = [
                (source: first.offset, target: base), (source: last.offset, target: base + Int64(records.count) - 1),
            ]
            .prefix(records.count)
            self.syncs?[partition] = Array((history + added).suffix(Self.syncLimit))
            let written = added.map { sync in
                var (key, value) = (KafkaBytes(), KafkaBytes())
                key.add(text: partition.topic)
                key.add(partition.index)
                value.add(sync.source, sync.target)
                return StoredRecord(time: LabClient.now, key: key.bytes, value: value.bytes)
            }
            try self.source.produce(written, to: self.syncTopic)
        }
    }

    /// Translates as MirrorMaker does: to at most one record after the last sync before the committed offset.
    private func checkpoint(_ group: String, _ now: Int64) throws(LabClient.Failure) {
        for (topic, offsets) in try self.source.committed(by: group) {
            for (index, offset) in offsets {
                let history = self.syncs?[Partition(topic: topic, index: index)]
                guard let sync = history?.last(where: { $0.source <= offset }) else { continue }
                let pair = [offset, sync.target + (sync.source == offset ? 0 : 1)]
                var (key, value) = (KafkaBytes(), KafkaBytes())
                key.add(text: group)
                key.add(text: self.nameOnTarget(topic))
                key.add(index)
                guard self.checkpoints[key.bytes] != pair else { continue }
                value.add(Int16(0))
                value.add(pair[0], pair[1])
                value.add(text: "")
                try self.target.produce(
                    [StoredRecord(time: now, key: key.bytes, value: value.bytes)],
                    to: self.checkpointTopic
                )
                self.checkpoints[key.bytes] = pair
            }
        }
    }
}
