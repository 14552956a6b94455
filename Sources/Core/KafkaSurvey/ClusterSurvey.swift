// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunPlan
package import RunVocabulary

/// The servers of a Kafka cluster and their settings, as the cluster itself reports them.
///
/// All text in it comes from the servers and is untrusted.
package struct ClusterSurvey: Sendable {
    /// The most brokers of a cluster that is surveyed.
    package static let brokerLimit = 1_000
    /// The most controllers or ZooKeeper servers.
    package static let quorumLimit = 32

    /// A broker or a KRaft controller.
    package struct Server: Sendable {
        package var id: Int
        package var address: HostAndPort
        package var rack: String?
        /// `nil` if they could not be read.
        package var settings: ServerSettings?
        /// The reason that there are no settings.
        package var problem: String?

        package init(id: Int, address: HostAndPort, rack: String? = nil, settings: ServerSettings? = nil) {
            self.id = id
            self.address = address
            self.rack = rack
            self.settings = settings
        }
    }

    /// A ZooKeeper server, with its answer to `conf`.
    package struct Member: Sendable {
        package var address: HostAndPort
        package var id: Int?
        package var dataDirectory: String?
        package var logDirectory: String?
        package var isVoter = true
        /// The ids of all members of its ensemble.
        package var ensemble: [Int] = []
        /// The reason that it did not answer.
        package var problem: String?
        /// Whether it refused the connection, or said that it is not serving.
        package var isDown = false

        package init(address: HostAndPort) {
            self.address = address
        }
    }

    /// Whether the project gets the monitor `kafka_canary`.
    package enum Canary: Hashable, Sendable {
        case on(topic: String, createsTopic: Bool)
        /// The user does not want it, so it was not checked.
        case declined
        /// It would fail, or that could not be ruled out.
        case off(reason: String)
    }

    package var clusterID: String?
    package var isKRaft: Bool
    /// The distribution and release, such as `Kafka 3.9`.
    package var product: String?
    /// The reason for each query of the `kafka` probe that the brokers cannot answer fully.
    package var unsupported: [String: String] = [:]
    /// The brokers that are alive, by id.
    package var brokers: [Server]
    /// The ids of brokers that hold replicas and are not alive, so that their addresses are unknown.
    package var absentBrokers: [Int] = []
    /// The KRaft voters, including those that are brokers too.
    package var controllers: [Server] = []
    package var members: [Member] = []
    /// The reason that the controllers or the ZooKeeper servers are unknown.
    package var quorumProblem: String?
    package var canary = Canary.declined
    /// The settings with which the brokers were asked.
    private let givenAccess: KafkaAccess

    package init(clusterID: String?, isKRaft: Bool, brokers: [Server], access: KafkaAccess = KafkaAccess()) {
        self.clusterID = clusterID
        self.isKRaft = isKRaft
        self.brokers = brokers.sorted { $0.id < $1.id }
        self.givenAccess = access
    }

    /// The settings of the first broker that told them, which stand for the cluster.
    package var settings: ServerSettings? { self.brokers.lazy.compactMap(\.settings).first }

    /// The access settings for brokers and controllers.
    package var access: KafkaAccess {
        self.isKRaft ? self.settings?.addingControllers(to: self.givenAccess) ?? self.givenAccess : self.givenAccess
    }

    /// The TLS settings for ZooKeeper, which are assumed to be those of the brokers.
    package var zooKeeperEncryption: TLSOptions? {
        !self.isKRaft && self.settings?.zooKeeperUsesTLS == true
            ? self.givenAccess.encryption ?? TLSOptions() : nil
    }

    /// Whether a voter is a broker too, because a broker has its id.
    package func isCombined(_ controller: Server) -> Bool {
        self.absentBrokers.contains(controller.id) || self.brokers.contains { $0.id == controller.id }
    }

    package var hasCombinedNodes: Bool { self.controllers.contains(where: self.isCombined) }
    package var dedicatedControllers: [Server] { self.controllers.filter { !self.isCombined($0) } }

    /// The metadata directory of the dedicated controllers, if all of them reported the same.
    package var sharedMetadataDirectory: String? {
        let directories = Set(self.dedicatedControllers.map { $0.settings?.metadataDirectory })
        return directories.count == 1 ? directories.first ?? nil : nil
    }
}
