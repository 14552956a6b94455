// Selfheal
// SPDX-License-Identifier: Apache-2.0

import KafkaAssessment
import RunPlan
import RunVocabulary

/// The true state of a cluster, from which observations are derived.
struct TrueCluster {
    enum State: CaseIterable {
        case up, crashed, stopped, frozen, cut, emptied, full, starting
    }

    struct Partition {
        var replicas: [Int32]
        /// The replicas that have every acknowledged record.
        var complete: [Int32]
        var allowsUncleanElection = false
    }

    /// The state of each broker, whose id is its position.
    var states: [State]
    var partitions: [Partition]
    /// Whether the first three brokers are the voters; otherwise the quorum always holds.
    var isCombined = false
    /// Whether the metadata has dropped the failed brokers yet.
    var isMetadataCurrent = true
    var hasView = true

    init(_ states: [State], partitions: [Partition]? = nil) {
        let count = Int32(states.count)
        self.states = states
        self.partitions =
            partitions
            ?? (0..<count).map { first in
                let replicas = (0..<3).map { (first + $0) % count }
                let alive = replicas.filter { states[Int($0)] == .up }
                return Partition(replicas: replicas, complete: alive.isEmpty ? replicas : alive)
            }
    }

    static func name(_ id: some BinaryInteger) -> NodeName { NodeName("b\(id)") }

    func isUp(_ id: Int32) -> Bool { self.states[Int(id)] == .up }
    func hasLeader(_ partition: Partition) -> Bool { partition.complete.contains(where: self.isUp) }
    var hasQuorum: Bool { !self.isCombined || self.states.prefix(3).count { $0 == .up || $0 == .starting } >= 2 }

    var observations: KafkaObservations {
        let isListed = { (id: Int32) in self.isUp(id) || !self.isMetadataCurrent || !self.hasQuorum }
        let hasView = self.hasView && self.states.contains(.up)
        let servers = self.states.enumerated().map { id, state in
            var server = KafkaObservations.Server(
                Self.name(id),
                id: Int32(id),
                isBroker: true,
                isVoter: self.isCombined && id < 3
            )
            server.port = state == .cut ? .silent : state == .up || state == .frozen ? .open : .refused
            server.isListed = hasView ? isListed(Int32(id)) : nil
            server.isUnresponsive = state == .frozen
            server.isRunning = state == .cut ? nil : [.up, .frozen, .starting].contains(state)
            server.service = server.isRunning.map { $0 ? .running : state == .stopped ? .stopped : .crashed }
            server.hasServed = state == .frozen
            server.storage = state == .emptied ? .empty : .own
            server.usedPercent = state == .full ? 100 : 92
            return server
        }
        var observations = KafkaObservations(servers: servers, hasQuorum: self.hasQuorum)
        let listed = self.partitions.enumerated().map { number, partition in
            KafkaObservations.Partition(
                "t\(number)",
                0,
                leader: partition.complete.first(where: isListed) ?? -1,
                replicas: partition.replicas,
                inSync: partition.complete,
                offline: partition.replicas.filter { !isListed($0) }
            )
        }
        observations.partitions = hasView ? listed : nil
        observations.topics = Dictionary(
            uniqueKeysWithValues: self.partitions.enumerated().map {
                (
                    "t\($0)",
                    KafkaObservations.TopicSettings(minInSync: 2, allowsUncleanElection: $1.allowsUncleanElection)
                )
            }
        )
        return observations
    }

    var assessment: KafkaAssessment { KafkaAssessment(self.observations) }
}
