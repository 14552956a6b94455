// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary

/// A snapshot of the KRaft controllers, dedicated or combined, and their leader.
///
/// They have a leader as long as a majority votes. A returning controller catches up at once if another has the log.
struct ControllerQuorum: Sendable {
    static let role = RoleTraits.kraftController.name

    struct Voter: Sendable {
        let place: SimulatedCluster.Place
        /// Its `node.id`.
        let id: Int
        let process: SimulatedProcess

        /// The controller of a combined node runs as soon as the process does, long before the broker opens its port.
        var isRunning: Bool {
            if case .broker = self.place { self.process.phase != .down } else { self.process.phase == .up }
        }

        var votes: Bool {
            self.isRunning && !self.process.isFrozen && !self.process.isCut && !self.process.isIsolated
        }
    }

    let voters: [Voter]

    /// The places and ids of a cluster's controllers.
    ///
    /// A combined node has the id of its broker.
    static func seats(in cluster: Scenario.Cluster) -> [(place: SimulatedCluster.Place, id: Int)] {
        let combined = cluster.brokers.indices.filter { cluster.brokers[$0].isController }
        let dedicated = cluster.hosts.indices.filter { cluster.hosts[$0].roles.contains(Self.role) }
        let first = combined.isEmpty ? 1 : cluster.brokers.count + 1
        return combined.map { (.broker($0), $0 + 1) } + dedicated.enumerated().map { (.host($1), first + $0) }
    }

    var isEmpty: Bool {
        self.voters.isEmpty
    }

    func voter(at place: SimulatedCluster.Place) -> Voter? {
        self.voters.first { $0.place == place }
    }

    var leader: Voter? {
        let voting = self.voters.filter(\.votes)
        let leader = voting.first(where: \.process.isPreferredController) ?? voting.first
        return voting.count >= Inventory.quorum(voters: self.voters.count) ? leader : nil
    }

    /// Whether the log is on no disk any more.
    var hasLostLog: Bool {
        !self.isEmpty && self.voters.allSatisfy(\.process.hasLostLog)
    }

    /// The controllers that run with an empty disk while another has the log.
    var catchingUp: [SimulatedCluster.Place] {
        let voting = self.voters.filter(\.votes)
        return voting.allSatisfy(\.process.hasLostLog) ? [] : voting.filter(\.process.hasLostLog).map(\.place)
    }

    /// The quorum's facts, which a quorum without a leader does not report.
    var facts: [String: Fact] {
        guard let leader = self.leader else {
            return [:]
        }
        return [
            "quorum_leader": .int(Int64(leader.id)),
            "quorum_size": .int(Int64(self.voters.count)),
            "synced_voters": .int(Int64(self.voters.count(where: \.votes))),
        ]
    }
}

extension SimulatedCluster {
    var controllers: ControllerQuorum {
        ControllerQuorum(
            voters: self.controllerSeats.map { .init(place: $0.place, id: $0.id, process: self.process(at: $0.place)) }
        )
    }

    /// Lets empty controllers catch up, or elect each other if no voting one has the log.
    mutating func settleControllers() {
        let controllers = self.controllers
        let holders = controllers.voters.filter { !$0.process.hasLostLog }
        if !self.isMetadataForked, controllers.leader != nil, !holders.isEmpty, !holders.contains(where: \.votes) {
            self.isMetadataForked = true
            self.record([], ["controllers without the metadata log elect a leader, who truncates the other logs"])
        }
        for place in self.isMetadataForked ? holders.filter(\.votes).map(\.place) : controllers.catchingUp {
            self.change(place) { [isForked = self.isMetadataForked] in $0.hasLostLog = isForked }
        }
    }
}

extension SimulatedProcess {
    /// The facts of the `kraft_log` probe; a restored log lacks the last record.
    var metadataLogFacts: [String: Fact] {
        let log: MetadataLog = self.hasLostLog ? .empty : .copy(epoch: 1, offset: self.lacksCommitted ? 0 : 1)
        return log.facts.merging(["answered": .bool(true), "problem": .string("")]) { $1 }
    }
}
