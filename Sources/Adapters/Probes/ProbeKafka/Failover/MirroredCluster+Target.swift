// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import Failover
import Probes
package import RunVocabulary

/// Reads the cluster that the mirror copies to.
extension MirroredCluster {
    /// Reads the topics and the mirror's heartbeats and tasks; a part that cannot be read is listed as unknown.
    package func state(asTargetOf direction: Direction) async throws(KafkaProblem) -> TargetState {
        var state = TargetState()
        (state.liveBrokers, state.configuredBrokers) = (self.client.brokers.count, self.configuredBrokers)
        let names = self.topics.keys.filter { name in
            direction.originalName(of: name) != nil || direction.reversed.isOwnTopic(name)
        }
        let ends = try await self.offsets(of: self.partitions(of: names), at: ListOffsetsRequest.latest)
        for name in names {
            let partitions = self.topics[name]?.partitions ?? []
            state.topics[name] = TargetState.Topic(
                ends: self.partitions(of: [name]).map { ends[$0] },
                replicas: Int(partitions.map(\.replicas).min() ?? 0),
                inSync: Int(partitions.map(\.inSync).min() ?? 0)
            )
        }
        if let doubt = self.client.software?.distribution.replicaDoubt {
            state.unknown.append("the replicas in \(direction.target) (\(doubt))")
        }
        do throws(KafkaProblem) {
            state.heartbeat = try await self.newestHeartbeat(direction)
            try await self.addTasks(to: &state, direction)
            state.isMirrorRead = true
        } catch {
            state.unknown.append("whether the mirror runs (\(error))")
        }
        return state
    }

    /// Adds the checkpoints, the groups that have members, and the lag of the groups that are `consuming` on the source.
    package func addGroups(to state: inout TargetState, _ direction: Direction, consuming: Set<String>) async {
        do throws(KafkaProblem) {
            state.activeGroups = try await self.groupsWithMembers()
            var found: [String: TargetState.Checkpoints] = [:]
            var oldest: [TopicPartition: Int64] = [:]
            let checkpoints = try await self.checkpoints(direction)
            for (group, entries) in checkpoints?.groups ?? [:] where !direction.settings.ignoredGroups.matches(group) {
                let current = entries.filter { state.topics[$0.key.topic]?.end(of: Int($0.key.partition)) != nil }
                found[group] = TargetState.Checkpoints(
                    partitions: Dictionary(grouping: current.keys, by: \.topic).mapValues { Set($0.map(\.partition)) },
                    newest: Instant(milliseconds: checkpoints?.newestByGroup[group] ?? 0)
                )
                // The checkpoint of a group that has stopped consuming stays forever.
                if consuming.contains(group),
                    (checkpoints?.newest ?? 0) - (checkpoints?.newestByGroup[group] ?? 0) <= Self.recentCheckpoint
                {
                    oldest.merge(current.mapValues(\.targetOffset), uniquingKeysWith: min)
                }
            }
            state.checkpoints = found
            state.consumerLag = Milliseconds(try await self.client.lag(behind: oldest, now: self.client.probe.now).1)
        } catch {
            state.unknown.append("the consumer groups in \(direction.target) (\(error))")
        }
    }

    package func groupsWithMembers() async throws(KafkaProblem) -> Set<String> {
        Set(try await self.client.consumerGroups().filter(\.value.hasMembers).keys)
    }

    /// Whether a copy of an application's topic has a record from this period.
    package func hasCopies(within period: Milliseconds, _ direction: Direction) async throws(KafkaProblem) -> Bool {
        let copies = self.partitions(of: self.topics.keys.filter { direction.originalName(of: $0) != nil })
        let ends = try await self.offsets(of: copies, at: ListOffsetsRequest.latest)
        return try await self.client.countOffsets(from: self.client.probe.now - period.count, to: ends).values.contains
        { $0 > 0 }
    }

    /// The milliseconds by which a consuming group's checkpoint may be older than the newest one.
    private static let recentCheckpoint: Int64 = 600_000

    /// Returns `nil` if MirrorMaker has not created the topic.
    func checkpoints(_ direction: Direction) async throws(KafkaProblem) -> MirrorCheckpoints? {
        let flow = MirrorFlow(direction)
        return flow.checkpoints.contains { self.topics[$0] != nil }
            ? try await MirrorCheckpoints(of: flow, self.client) : nil
    }

    /// Returns the newer one of the heartbeats that the mirror wrote here and that it copied from the source.
    private func newestHeartbeat(_ direction: Direction) async throws(KafkaProblem) -> Instant? {
        let copied = try await self.client.newestHeartbeat(in: MirrorFlow(direction).copiedHeartbeats) { _ in true }
        // Another mirror may write to the same topic, so the search ends at the first heartbeat that is too old.
        let oldest = self.client.probe.now - direction.settings.staleAfter.count
        let direct = try await self.client.newestHeartbeat(in: MirrorFlow.heartbeats) {
            $0.source == direction.sourceAlias || $0.timestamp < oldest
        }
        return [copied, direct].compactMap { $0?.timestamp }.max().map(Instant.init)
    }

    /// Reads the status topic of a dedicated MirrorMaker, which has no REST API.
    private func addTasks(to state: inout TargetState, _ direction: Direction) async throws(KafkaProblem) {
        var statuses: [String: (status: JSON?, at: Int64)] = [:]
        for partition in self.partitions(of: ["mm2-status.\(direction.sourceAlias).internal"]) {
            try await self.client.readAll(partition) { record in
                let key = String(decoding: record.key ?? [], as: UTF8.self)
                if let prefix = ["status-task-", "status-connector-"].first(where: key.hasPrefix) {
                    let name = String(key.dropFirst(prefix.count)).printable
                    statuses[name] = (record.value.flatMap { try? JSON(parsing: $0) }, record.timestamp)
                }
            }
        }
        state.failedTasks = statuses.compactMapValues { $0.status.flatMap(TargetState.error) }
        let copying = statuses.filter {
            $0.key.hasPrefix("MirrorSourceConnector-") && $0.value.status?["state"] == "RUNNING"
        }
        state.copyingSince = copying.values.map(\.at).max().map(Instant.init)
    }

    /// Compares the applications with a handover.
    package func takeover(since handover: Handover, _ state: TargetState) async throws(KafkaProblem) -> Takeover {
        let listed = try await self.client.consumerGroups()
        var groups: [String: Takeover.Group] = [:]
        for (name, group) in listed where handover.groups[name] != nil {
            let offsets = try await self.client.committedOffsets(of: name, at: group.coordinator)
            groups[name] = Takeover.Group(
                progress: offsets.values.reduce(0, &+),
                hasMembers: group.hasMembers,
                // The last offset of a partition may be a transaction marker.
                hasUnreadRecords: offsets.contains {
                    state.topics[$0.key.topic]?.end(of: Int($0.key.partition)) ?? 0 > $0.value + 1
                }
            )
        }
        let isCapped = self.client.software?.capsMinimumISR == true
        let reduced = handover.topics.filter { state.topics[$0].map { $0.inSync < $0.replicas || !isCapped } ?? false }
        let minimums = try await self.settings(["min.insync.replicas"], of: reduced)
        let blocked = reduced.filter {
            state.topics[$0]?.inSync ?? 0 < minimums[$0]?.values.first.flatMap { Int($0) } ?? 1
        }
        return Takeover(since: handover, state, blocked: Set(blocked), groups: groups)
    }

    func settings(_ keys: [String], of topics: [String]) async throws(KafkaProblem) -> [String: [String: String]] {
        guard !topics.isEmpty else { return [:] }
        let request = DescribeConfigsRequest(resources: topics.map { .topic($0) }, keys: keys)
        let answers = try await self.client.ask(request, at: self.client.probe.endpoint)
        for answer in answers { try self.client.check(answer.error, "the settings of '\(answer.name)'") }
        return Dictionary(answers.map { ($0.name, $0.values) }) { first, _ in first }
    }
}
