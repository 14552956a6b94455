// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// The configuration of one stand-in server: a broker, a KRaft controller, or both.
package struct StandInSetting: Sendable {
    /// Kafka's durations; most are shortened so that a lab stays quick.
    package struct Timing: Sendable {
        /// How long a killed broker stays registered (Kafka: 18 s with ZooKeeper, 9 s with KRaft).
        package var session: Duration = .seconds(3)
        /// How long a starting broker waits for a quorum before it exits (Kafka: 18 s with ZooKeeper, 60 s with KRaft).
        package var start: Duration = .seconds(15)
        /// How long a broker without a quorum takes to stop (Kafka: about 105 s).
        package var slowStop: Duration = .seconds(15)
        /// How long a KRaft broker holds a request for the leader while there is none.
        package var forwarding: Duration = .seconds(60)
        /// The interval of heartbeats, and of every check while waiting.
        package var tick: Duration = .milliseconds(250)

        package init() {}
    }

    package var id: Int32
    package var clusterID: String
    /// The directory that the cluster's servers share; see ``BrokerRegistry``.
    package var directory: String
    /// All brokers of the cluster.
    package var places: [Int32: KafkaListenerAddress]
    /// The listeners of all KRaft controllers; empty in ZooKeeper mode.
    package var voters: [Int32: KafkaListenerAddress] = [:]
    /// The client ports of the ZooKeeper ensemble.
    ///
    /// Without these and without voters, there is always a quorum.
    package var zooKeepers: [KafkaListenerAddress] = []
    package var minISR = 1
    /// Every broker has the same number of them.
    ///
    /// A broker without any never has a disk failure.
    package var logDirectories: [String] = []
    /// A controller's `metadata.log.dir`.
    package var metadataDirectory: String?
    package var timing = Timing()

    package init(id: Int32, clusterID: String, directory: String, places: [Int32: KafkaListenerAddress]) {
        self.id = id
        self.clusterID = clusterID
        self.directory = directory
        self.places = places
    }

    var hall: BrokerRegistry { BrokerRegistry(directory: self.directory, brokers: self.places.keys) }
    var isKRaft: Bool { !self.voters.isEmpty }

    var hasQuorum: Bool {
        if self.isKRaft {
            return self.hall.leader(of: self.voters.keys) != nil
        }
        return self.zooKeepers.isEmpty
            || self.zooKeepers.count(where: ZooKeeperCheck.serves) > self.zooKeepers.count / 2
    }
}
