// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import Foundation

/// The description of a lab, stored in `lab.json`.
///
/// Every `selfheal lab` command is a separate process and reads it again.
package struct LabRecord: Hashable, Sendable, Codable {
    /// The file format version.
    ///
    /// Other versions are refused.
    package static let currentFormat = 1

    package struct Host: Hashable, Sendable, Codable {
        package var name: String
        /// The ZooKeeper server id or the broker id.
        package var number: Int
        package var address: String
        /// The public host key, in the format that follows the address in a known_hosts file.
        package var hostKey = ""
    }

    package var format = Self.currentFormat
    package var createdAt: Date
    package var clusterID: String
    package var seed: UInt64
    /// The A of 127.0.A.x.
    package var network: Int
    package var ports: LabOptions.Ports
    package var loginUser: String
    package var separatesLogs: Bool
    /// See ``LabOptions/createsMissingDatabase``.
    package var createsMissingDatabase: Bool?
    package var members: [Host]
    package var brokers: [Host]
    package var znodeCount: Int
    /// See ``ZnodeTree/digest``.
    package var treeDigest: String
    package var breaks: [Break] = []
    /// See ``LabOptions/kafka``.
    package var kafka: KafkaSetup?
    /// The hosts of dedicated KRaft controllers; `nil` in the other modes.
    package var controllerHosts: [Host]?
    /// The host of the producer and the consumer; `nil` with stand-in brokers.
    package var client: Host?

    private enum CodingKeys: String, CodingKey {
        case format, createdAt, clusterID, seed, network, ports, loginUser, separatesLogs, createsMissingDatabase
        case members, brokers, znodeCount, treeDigest, breaks, kafka, controllerHosts, client
    }

    package var hosts: [Host] {
        self.members + self.dedicatedControllers + self.brokers + (self.client.map { [$0] } ?? [])
    }

    package var majority: Int { self.members.count / 2 + 1 }

    /// The znodes that were written, regenerated from the random seed.
    var expectedTree: ZnodeTree {
        if self.members.isEmpty {
            return ZnodeTree()
        }
        if self.setup.isReal {
            return ZnodeTree.identity(clusterID: self.clusterID)
        }
        return ZnodeTree.seeded(self.seed, clusterID: self.clusterID, brokers: self.brokers, port: self.ports.broker)
    }
}

/// One service on one host.
struct HostService: Hashable, Sendable {
    let service: Service
    let host: String
}

extension LabRecord {
    static let clientName = "client1"

    var setup: KafkaSetup { self.kafka ?? KafkaSetup() }
    var dedicatedControllers: [Host] { self.controllerHosts ?? [] }
    /// The KRaft controllers, dedicated or combined.
    var controllers: [Host] { self.setup.mode == .combined ? self.brokers : self.dedicatedControllers }
    /// The hosts that form the quorum: ZooKeeper members or KRaft controllers.
    var voters: [Host] { self.members + self.controllers }

    var voterService: Service {
        switch self.setup.mode {
        case .zookeeper: .zookeeper
        case .kraft: .kafkaController
        case .combined: .kafka
        }
    }

    var serverServices: [HostService] {
        self.dedicatedControllers.map { HostService(service: .kafkaController, host: $0.name) }
            + self.brokers.map { HostService(service: .kafka, host: $0.name) }
    }

    var clientServices: [HostService] {
        self.client.map { host in [Service.producer, .consumer].map { HostService(service: $0, host: host.name) } }
            ?? []
    }

    /// Controllers, brokers and clients, in the order in which they start.
    var kafkaServices: [HostService] { self.serverServices + self.clientServices }

    func bootstrap(_ port: UInt16) -> String {
        self.brokers.map { "\($0.address):\(port)" }.joined(separator: ",")
    }
}

/// A record of an injected fault or of a heal.
package struct Break: Hashable, Sendable, Codable {
    package var at: Date
    /// The mode's name, or `heal`.
    package var mode: String
    package var hosts: [String]
    /// One sentence for each action, for the summary that a demo prints.
    package var acts: [String]
}
