// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// The kind of Kafka cluster that a lab runs.
package struct KafkaSetup: Hashable, Sendable, Codable {
    /// The service that stores the cluster's metadata.
    package enum Mode: String, Hashable, Sendable, Codable, CaseIterable {
        case zookeeper
        /// Three dedicated KRaft controllers.
        case kraft
        /// Every broker is also a KRaft controller.
        case combined
    }

    /// The topic that the lab's producer writes to.
    static let topic = "orders"
    static let partitions = 6
    /// The group of the lab's consumer.
    static let group = "billing"
    static let replicas = 3
    static let logDirectoriesLimit = 4
    static let diskSizes = 16...1_024

    package var mode = Mode.zookeeper
    /// The unpacked Kafka distribution, or `nil` for stand-in brokers.
    package var home: String?
    /// The cluster's `min.insync.replicas`.
    ///
    /// The default is Kafka's.
    package var minISR = 1
    /// The number of log directories of each broker.
    package var logDirectories = 1
    /// Adds a SASL listener and an authorizer.
    ///
    /// The generated configuration then uses that listener.
    package var hasSASL = false
    /// The size in MiB of a tmpfs on each log directory, or `nil` for plain directories.
    package var diskSize: Int?

    private enum CodingKeys: String, CodingKey {
        case mode, home, minISR, logDirectories, hasSASL, diskSize
    }

    package init() {}

    package var isReal: Bool { self.home != nil }

    /// The log directories of a broker, relative to its host's directory.
    var logPaths: [String] { (1...self.logDirectories).map { "data/\($0)" } }

    func validate(members: Int, brokers: Int) throws(LabError) {
        func require(_ condition: Bool, _ message: String) throws(LabError) {
            guard condition else {
                throw LabError(.badOption, message)
            }
        }
        try require((1...Self.replicas).contains(self.minISR), "--min-isr must be 1, 2 or 3, not \(self.minISR)")
        try require(
            (1...Self.logDirectoriesLimit).contains(self.logDirectories),
            "--log-dirs must be between 1 and \(Self.logDirectoriesLimit), not \(self.logDirectories)"
        )
        try require(brokers >= Self.replicas, "topics have 3 replicas, so --brokers must be at least 3, not \(brokers)")
        try require(self.mode != .combined || brokers == 3, "--mode combined runs 3 nodes; remove --brokers")
        try require(
            self.mode == .zookeeper || members == 3,
            "--mode \(self.mode.rawValue) runs no ZooKeeper; remove --members"
        )
        try require(self.isReal || !self.hasSASL, "stand-in brokers do not support --sasl; add --kafka DIR")
        if let size = self.diskSize {
            try require(
                Self.diskSizes.contains(size),
                "--disk-size must be between \(Self.diskSizes.lowerBound) and \(Self.diskSizes.upperBound) MiB, not \(size)"
            )
            try require(UnixUser.current.isRoot, "--disk-size mounts a tmpfs, which needs root")
        }
    }
}
