// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// The state of each broker's replicas, gathered in one pass over the partitions.
struct ReplicaSurvey {
    struct Broker {
        /// The number of its partitions that refuse writes.
        var refusing = 0
        var refusingAsLeader = 0
        var offlineReplicas = 0
        /// The leaders under which one of its replicas is out of sync.
        var lagsUnder: Set<Int32> = []
        /// The leaders under which one of its replicas is in sync.
        var follows: Set<Int32> = []
        /// The lagging live followers of its partitions, where there are several and no follower is in sync.
        var dropped: Set<Int32> = []
        /// One of its partitions that has no live leader.
        var leaderless: String?
        /// Whether it is in sync or eligible in such a partition.
        var hasLastCopy = false
        /// Whether no live replica is in sync in such a partition, so that none takes over when its session ends.
        var hasNoSuccessor = false
        /// A partition that it could come to lead although it may lack records.
        var staleIn: String?
        /// Those of such partitions that have no live replica with all records.
        var endangered: [String] = []
    }

    private var brokers: [Int32: Broker] = [:]
    /// Whether the metadata has a partition without a leader.
    private(set) var hasOfflinePartition = false
    /// A partition without a live leader that may allow an unclean election.
    private(set) var exposed: String?

    /// The partitions that the start of any broker endangers.
    var endangered: [String] { self.brokers.values.flatMap(\.endangered) }

    init(_ observations: KafkaObservations) {
        // The metadata lists a dead broker until its session ends.
        let failed = Set(observations.servers.filter { $0.isBroker && !$0.isUp }.compactMap(\.id))
        for partition in observations.partitions ?? [] {
            let live = partition.replicas.filter { !failed.contains($0) && !partition.offline.contains($0) }
            let inSync = partition.inSync.filter(live.contains)
            let lagging = partition.lagging.filter(live.contains)
            let hasLeader = live.contains(partition.leader)
            let settings = observations.topics?[partition.topic]
            let refuses = inSync.count < max(1, min(settings?.minInSync ?? 1, partition.replicas.count))
            let isExposed = !hasLeader && settings?.allowsUncleanElection != false
            self.hasOfflinePartition = self.hasOfflinePartition || partition.leader < 0
            self.exposed = self.exposed ?? (isExposed ? partition.name : nil)
            for id in partition.replicas {
                var broker = self.brokers.removeValue(forKey: id) ?? Broker()
                broker.refusing += refuses ? 1 : 0
                broker.offlineReplicas += partition.offline.contains(id) ? 1 : 0
                if !hasLeader {
                    let isComplete = partition.complete.contains(id)
                    broker.leaderless = broker.leaderless ?? partition.name
                    broker.hasLastCopy = broker.hasLastCopy || isComplete
                    broker.hasNoSuccessor = broker.hasNoSuccessor || isComplete && inSync.isEmpty
                    broker.staleIn = broker.staleIn ?? (isExposed && !isComplete ? partition.name : nil)
                    if isExposed, !isComplete, !partition.complete.contains(where: live.contains) {
                        broker.endangered.append(partition.name)
                    }
                } else if id == partition.leader {
                    broker.refusingAsLeader += refuses ? 1 : 0
                    broker.dropped.formUnion(inSync == [id] && lagging.count > 1 ? lagging : [])
                } else if inSync.contains(id) {
                    broker.follows.insert(partition.leader)
                } else if lagging.contains(id) {
                    broker.lagsUnder.insert(partition.leader)
                }
                self.brokers[id] = broker
            }
        }
    }

    subscript(id: Int32?) -> Broker {
        id.flatMap { self.brokers[$0] } ?? Broker()
    }

    /// Whether a leader has dropped followers that keep up with every other leader, so that the fault is its own.
    func isSickLeader(_ id: Int32) -> Bool {
        let dropped = self[id].dropped
        return !dropped.isEmpty
            && dropped.allSatisfy { self[$0].lagsUnder == [id] && self[$0].follows.contains { $0 != id } }
    }
}
