// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import Probes

/// A consumer group's offsets on the target, compared with MirrorMaker's checkpoints.
package struct GroupTranslation: Hashable, Sendable {
    package enum Outcome: String, CaseIterable, Hashable, Sendable {
        case applied
        /// No offset is behind its checkpoint.
        case unchanged
        /// The offsets would be applied, but this is a preview.
        case pending
        /// An offset is behind its checkpoint, but the group has members.
        case refused
        case failed
    }

    package struct Partition: Hashable, Sendable {
        package var topic: String
        package var partition: Int32
        /// The committed offset before; `nil` if there was none.
        package var old: Int64?
        /// The offset in the checkpoint.
        package var translated: Int64
        /// The committed offset afterwards, or the planned one in a preview; `nil` if there is none or it is unknown.
        package var new: Int64?
    }

    package var group: String
    package var outcome: Outcome
    package var isActive: Bool?
    package var partitions: [Partition] = []
    package var problem: String?
    /// Whether it failed because a checkpoint is beyond the end of its partition, which no further attempt changes.
    var isBeyondEnd = false
}

extension KafkaProbe {
    /// Compares the groups' offsets with their checkpoints, and with `applying` moves forward those that are behind.
    package func translateOffsets(
        of flow: MirrorFlow,
        brokers: [KafkaEndpoint],
        applying: Bool,
        using prober: SocketProber
    ) async throws(KafkaProblem) -> [GroupTranslation] {
        let deadline = ContinuousClock.now + self.timeout
        let contact = await self.contact(brokers, all: false, using: prober).first
        if let problem = contact?.problem { throw problem }
        let client = self.client(at: contact?.broker ?? self.endpoint, by: deadline, using: prober)
        let checkpoints = try await MirrorCheckpoints(of: flow, client)
        return try await GroupTranslator(checkpoints, client).translate(applying: applying)
    }
}

/// Applies checkpoints to the groups of the target cluster.
final class GroupTranslator {
    private let checkpoints: MirrorCheckpoints
    private let client: KafkaClient
    private var starts: [TopicPartition: Int64] = [:]
    private var ends: [TopicPartition: Int64] = [:]
    private var listings: [KafkaEndpoint: ListGroupsRequest.Reply] = [:]

    init(_ checkpoints: MirrorCheckpoints, _ client: KafkaClient) {
        self.checkpoints = checkpoints
        self.client = client
    }

    /// Handles each group separately, so that one failure does not stop the others.
    func translate(applying: Bool) async throws(KafkaProblem) -> [GroupTranslation] {
        let named = Set(self.checkpoints.groups.values.flatMap(\.keys))
        let partitions = try await self.client.partitions(of: Set(named.map(\.topic)).sorted()).filter(named.contains)
        self.starts = try await self.client.offsets(of: partitions, at: ListOffsetsRequest.earliest).mapValues(\.offset)
        self.ends = try await self.client.offsets(of: partitions, at: ListOffsetsRequest.latest).mapValues(\.offset)
        var results: [GroupTranslation] = []
        for (group, checkpoints) in self.checkpoints.groups.sorted(by: { $0.key < $1.key }) {
            var result = GroupTranslation(group: group, outcome: .failed)
            if checkpoints.isEmpty {
                result.problem = "it has no checkpoint; check its name, and MirrorMaker's 'groups' setting"
            } else {
                // A checkpoint outlives its topic.
                let current = checkpoints.values.filter { self.ends[$0.partition] != nil }
                do throws(KafkaProblem) {
                    try await self.translate(current.sorted { $0.partition < $1.partition }, applying, into: &result)
                } catch {
                    result.problem = error.description
                }
            }
            results.append(result)
        }
        return results
    }

    private func translate(
        _ checkpoints: [MirrorCheckpoint],
        _ applying: Bool,
        into result: inout GroupTranslation
    ) async throws(KafkaProblem) {
        let (coordinator, old) = try await self.client.committedOffsets(of: result.group)
        func rows(_ new: [TopicPartition: Int64]) -> [GroupTranslation.Partition] {
            checkpoints.map {
                GroupTranslation.Partition(
                    topic: $0.partition.topic,
                    partition: $0.partition.partition,
                    old: old[$0.partition],
                    translated: $0.targetOffset,
                    new: new[$0.partition]
                )
            }
        }
        result.partitions = rows(old)
        result.isActive = try await self.isActive(result.group, at: coordinator)
        // A consumer whose offset is before the start of the log might skip to the end, so it gets the start.
        let commits = checkpoints.filter { old[$0.partition] ?? -1 < $0.targetOffset }.map {
            let offset = max($0.targetOffset, self.starts[$0.partition] ?? 0)
            return OffsetCommitRequest.Commit(partition: $0.partition, offset: offset, metadata: $0.metadata)
        }
        if commits.isEmpty {
            result.outcome = .unchanged
        } else if result.isActive == true {
            result.refuse()
        } else if let beyond = commits.first(where: { $0.offset > self.ends[$0.partition] ?? 0 }) {
            result.isBeyondEnd = true
            result.problem =
                "its checkpoint \(beyond.offset) is beyond the end of \(beyond.partition.text); "
                + "the topic may have been recreated, so set this group's offsets manually"
        } else if !applying {
            result.outcome = .pending
            result.partitions = rows(old.merging(commits.map { ($0.partition, $0.offset) }) { _, new in new })
        } else {
            result.partitions = rows([:])
            let request = OffsetCommitRequest(group: result.group, commits: commits)
            let error = try await self.client.ask(request, at: coordinator)
            let new = try await self.client.committedOffsets(of: result.group).offsets
            result.partitions = rows(new)
            // The coordinator refuses the commit if a member has joined since the check.
            guard error != .unknownMemberID else { return result.refuse() }
            try self.client.check(error, KafkaAPI.offsetCommit.name, at: coordinator)
            if let lost = commits.first(where: { new[$0.partition] ?? -1 < $0.offset }) {
                result.problem = "the offset of \(lost.partition.text) was committed, but a lower one was read back"
            } else {
                result.outcome = .applied
            }
        }
    }

    private func isActive(_ group: String, at coordinator: KafkaEndpoint) async throws(KafkaProblem) -> Bool {
        if self.listings[coordinator] == nil {
            self.listings[coordinator] = try await self.client.groups(at: coordinator)
        }
        guard let listing = self.listings[coordinator], listing.groups.contains(where: { $0.id == group }) else {
            return false
        }
        guard let hasMembers = listing.hasMembers(group) else {
            let text = "the broker does not report the state of groups; this needs Kafka 2.6 or later"
            throw self.client.problem(.unexpected(text), KafkaAPI.listGroups.name, at: coordinator)
        }
        return hasMembers
    }
}

extension GroupTranslation {
    fileprivate mutating func refuse() {
        (self.outcome, self.isActive) = (.refused, true)
        self.problem = "it has members on this cluster; stop its consumers first"
    }
}
