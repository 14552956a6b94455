// Selfheal
// SPDX-License-Identifier: Apache-2.0

import KafkaAssessment
import ProbeKafka
import RunActions
import RunPlan
import RunVocabulary

/// The partitions that had records when their brokers were last seen running.
struct SeenRecords: Sendable {
    var partitions: [Int32: Set<String>] = [:]
    var readAt: ContinuousClock.Instant?
    /// The brokers whose port is closed; the directories of the others have changed since.
    var closed: Set<Int32> = []
    /// The partitions that the cluster has last assigned to those brokers, if it has named any.
    private var assigned: [Int32: Set<String>] = [:]

    /// The partitions whose ISR those brokers have left, which they cannot rejoin while they are down.
    private(set) var left: [Int32: Set<String>] = [:]

    /// Leaves out the partitions that were deleted or moved away after the sizes were read.
    func expected(on broker: Int32) -> Set<String> {
        let seen = self.closed.contains(broker) ? self.partitions[broker] ?? [] : []
        return self.assigned[broker].map(seen.intersection) ?? seen
    }

    /// Records the cluster's partitions, which are empty if they are not known.
    mutating func take(assignments: [KafkaObservations.Partition]) {
        var latest: [Int32: Set<String>] = [:]
        self.left = self.left.filter { self.closed.contains($0.key) }
        for partition in assignments {
            for broker in partition.replicas where self.closed.contains(broker) {
                latest[broker, default: []].insert(partition.name)
                if !partition.complete.contains(broker) { self.left[broker, default: []].insert(partition.name) }
            }
        }
        self.assigned = self.assigned.filter { self.closed.contains($0.key) }.merging(latest) { $1 }
    }
}

/// Finds out which disks have records.
extension KafkaObserver {
    private static let sizesLifetime = Duration.seconds(60)

    /// Lets a monitor remember which of each broker's partitions have records on any replica.
    ///
    /// If a disk lacks some, the sizes are read at once, because the records may have expired or been deleted since.
    /// Returns whether a broker that is down is now expected to have fewer.
    func rememberRecords(in observations: KafkaObservations) async -> Bool {
        let (memory, now, servers) = (self.runner.kafkaMemory, ContinuousClock.now, observations.servers)
        let running = servers.indices.filter { servers[$0].isBroker && servers[$0].isUp && servers[$0].id != nil }
        let isDue = memory.update(self.key) { $0.records.readAt.map { now - $0 > Self.sizesLifetime } ?? true }
        guard self.isMonitor && isDue || servers.contains(where: \.lacksRecords), !running.isEmpty else {
            return false
        }
        let timeout = Milliseconds(self.timeout.count / 8)
        let sizes: [[String: Int64]?] = await self.each(running.indices) { index in
            let node = self.nodes[running[index]]
            let probe = try? self.runner.probe(of: node, asking: [.metadata], in: self.inventory, timeout)
            return await probe?.partitionSizes(using: self.runner.prober)
        }
        let filled = Set(sizes.compactMap { $0 }.joined().filter { $0.value > 0 }.map(\.key))
        // Another replica may be behind the leader, so it shows that a partition is empty only if it can succeed a dead one.
        let failed = Set(servers.filter { $0.isBroker && !$0.isUp }.compactMap(\.id))
        var emptied: Set<String> = []
        for case (let id?, let own?) in zip(running.map { servers[$0].id }, sizes) {
            let led = (observations.partitions ?? []).filter {
                $0.leader == id || failed.contains($0.leader) && $0.inSync.contains(id)
            }
            emptied.formUnion(led.map(\.name).filter { own[$0] == 0 })
        }
        return memory.update(self.key) { seen in
            let before = seen.records.closed.map(seen.records.expected)
            seen.records.readAt = now
            seen.records.take(assignments: observations.hasQuorum == true ? observations.partitions ?? [] : [])
            seen.records.partitions = seen.records.partitions.mapValues { $0.subtracting(emptied) }
            for case (let id?, let own?) in zip(running.map { servers[$0].id }, sizes) {
                seen.records.partitions[id] = filled.intersection(own.keys)
            }
            return before != seen.records.closed.map(seen.records.expected)
        }
    }

    /// Reads the ends of the logs that a broker which is down could come to lead, on all brokers that have them.
    func readingLogs(in observations: KafkaObservations) async -> [Server] {
        let (servers, leaderless) = (observations.servers, observations.leaderless)
        let closed = Set(servers.filter { $0.isBroker && $0.port == .refused }.compactMap(\.id))
        let contested = leaderless?.filter { $0.replicas.count > 1 && !closed.isDisjoint(with: $0.replicas) }
        let left = self.runner.kafkaMemory.update(self.key) { $0.records.left }
        return await self.each(servers.indices) { index in
            var server = servers[index]
            let wanted = contested.map { Set($0.filter { server.id.map($0.replicas.contains) == true }.map(\.name)) }
            let isReadable = server.port == .refused ? server.storage == .own : server.port == .open && wanted != nil
            guard server.isBroker, isReadable, wanted?.isEmpty != true, servers.count(where: \.isBroker) > 1 else {
                return server
            }
            let timeout = Milliseconds(self.timeout.count / 4)
            var node = self.nodes[index]
            node.labels["log_dirs"] = node.labels["log_dirs"] ?? self.runner.learned.text(.brokerLogs, of: node)
            server.logs = await self.runner.replicaLogs(of: wanted, on: node, in: self.inventory, timeout)
            server.hasUnreadLogs = server.logs == nil && !node.kafkaLogDirectories.isEmpty
            server.leftPartitions = server.id.flatMap { left[$0] } ?? []
            return server
        }
    }

    /// Reads the copies of the voters that run, if the start of another voter depends on them.
    func readingRunningCopies(in observations: KafkaObservations, always: Bool) async -> [Server] {
        await self.each(observations.servers.indices) { index in
            let (server, node) = (observations.servers[index], self.nodes[index])
            guard server.isVoter, server.port == .open, always || observations.needsRunningCopies else {
                return server
            }
            return await self.readingCopy(of: server, node, Milliseconds(self.timeout.count / 4))
        }
    }

    /// Reads a ZooKeeper member's disk, or a KRaft voter's metadata log.
    func readingCopy(of server: Server, _ node: Node, _ timeout: Milliseconds) async -> Server {
        var server = server
        if node.isMemberOnly {
            let facts = await self.runner.ask(.zookeeper([.diskEpoch]), of: node, in: self.inventory, timeout)
            server.take(memberDisk: facts)
        } else if server.isVoter, node.metadataDirectory != nil {
            let facts = await self.runner.askKRaftLog(ProbeCall(.kraftLog, [:]), of: node, in: self.inventory, timeout)
            server.metadataLog = MetadataLog(facts)
        }
        return server
    }
}
