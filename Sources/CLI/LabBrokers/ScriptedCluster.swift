// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// The state of a simulated Kafka cluster, which can change while its brokers are listening.
package struct ScriptedCluster: Hashable, Sendable {
    package struct Partition: Hashable, Sendable {
        package var leader: Int32
        package var replicas: [Int32]
        package var inSync: [Int32]
        package var error: Int16 = 0
        package var adding: [Int32] = []
        /// The replicas on running brokers whose log directory has failed.
        package var inFailedDirectory: [Int32] = []
        /// The offsets and timestamps of the records.
        package var records: [(offset: Int64, time: Int64)] = []
        /// Whether the records lack timestamps, as in the oldest message format.
        package var hidesTimes = false
        package var start: Int64 = 0
        package var end: Int64 = 0
        package var leaderEpoch: Int32 = 4

        package init(leader: Int32, replicas: [Int32], inSync: [Int32]? = nil) {
            self.leader = leader
            self.replicas = replicas
            self.inSync = inSync ?? replicas
        }

        package static func == (left: Self, right: Self) -> Bool {
            left.leader == right.leader && left.replicas == right.replicas && left.inSync == right.inSync
        }

        package func hash(into hasher: inout Hasher) {
            hasher.combine(self.leader)
            hasher.combine(self.replicas)
        }
    }

    package var clusterID = "c1"
    /// The ids that are alive.
    package var alive: [Int32]
    package var controller: Int32
    /// The KRaft voters, each with the milliseconds since it last caught up, or `nil` in ZooKeeper mode.
    package var voters: [(id: Int32, behind: Int64)]?
    package var topics: [String: [Partition]] = [:]
    package var minInSync: [String: Int] = [:]
    /// The settings that topics inherit from a broker's dynamic ones.
    package var inheritedSettings: [String: String] = [:]
    /// The settings that topics have of their own.
    package var topicSettings: [String: [String: String]] = [:]
    /// The settings that each broker or controller reports as its own.
    package var serverSettings: [Int32: [String: String]] = [:]
    /// The coordinator and committed offsets of each group.
    package var groups: [String: (coordinator: Int32, commits: [String: [Int32: Int64]])] = [:]
    /// The groups that have no members.
    package var emptyGroups: Set<String> = []

    package init(alive: [Int32], controller: Int32) {
        self.alive = alive
        self.controller = controller
    }

    package static func == (left: Self, right: Self) -> Bool {
        left.alive == right.alive && left.controller == right.controller && left.topics == right.topics
    }

    package func hash(into hasher: inout Hasher) {
        hasher.combine(self.alive)
    }
}

/// A broker's advertised address.
package struct KafkaListenerAddress: Hashable, Sendable {
    package var host: String
    package var port: UInt16

    package init(host: String, port: UInt16) {
        self.host = host
        self.port = port
    }
}
