// Selfheal
// SPDX-License-Identifier: Apache-2.0

internal import Foundation

/// The options for building a lab.
package struct LabOptions: Hashable, Sendable {
    /// The ports that each host listens on.
    ///
    /// They are the same on all hosts, because every host has a loopback address of its own. All lie above 1024, so that
    /// an ordinary user may bind them.
    package struct Ports: Hashable, Sendable, Codable {
        package var ssh: UInt16 = 2222
        package var client: UInt16 = 2181
        package var quorum: UInt16 = 2888
        package var election: UInt16 = 3888
        package var admin: UInt16 = 8080
        package var broker: UInt16 = 9092

        /// The listener of a KRaft controller.
        package var controller: UInt16 { self.broker &+ 1 }
        /// A broker's SASL listener.
        package var sasl: UInt16 { self.broker &+ 2 }

        package init() {}
    }

    /// The maximum number of brokers.
    ///
    /// Each adds two processes on this machine.
    package static let brokersLimit = 9

    /// The lab's root directory.
    ///
    /// It must be absolute and contain only letters, digits and `. _ / + @ -`, because it is written into configuration
    /// files with four different syntaxes.
    package var directory: String
    /// The ensemble size, 3 or 5.
    ///
    /// An even ensemble tolerates no more failures than the next smaller odd one.
    package var members = 3
    package var brokers = 3
    /// `nil` gives a lab for the ZooKeeper runbooks: stand-in brokers, and a configuration without Kafka settings.
    package var kafka: KafkaSetup?
    /// The same seed gives the same cluster id and the same znodes.
    package var seed = UInt64.random(in: 0...UInt64.max)
    package var ports = Ports()
    /// Enables ZooKeeper's HTTP admin server, which costs about 7 MiB per member.
    package var hasAdminServer = false
    /// Keeps the transaction logs in a separate directory from the snapshots.
    package var separatesLogs = false
    /// Sets `zookeeper.db.autocreate`, or keeps ZooKeeper's default of `true` if it is `nil`.
    ///
    /// With `true`, a member whose disk was wiped votes as if it had always been empty, which a quorum-loss runbook
    /// must guard against. With `false`, it waits.
    package var createsMissingDatabase: Bool?
    /// The command that starts a stand-in Kafka broker.
    ///
    /// `--listen ADDRESS:PORT` and the arguments that describe the other brokers are appended.
    package var standInCommand: [String]
    package var programs = Programs()
    /// How long the ensemble may take until it serves.
    package var startTimeout: Duration = .seconds(120)

    package init(directory: String = Self.defaultDirectory, standInCommand: [String]) {
        self.directory = directory
        self.standInCommand = standInCommand
    }

    /// `selfheal-lab-USER` in the temporary directory, which gives each user one default lab.
    package static var defaultDirectory: String {
        let temporary = ProcessInfo.processInfo.environment["TMPDIR"] ?? ""
        let base = temporary.hasPrefix("/") ? temporary : "/tmp"
        return (base.hasSuffix("/") ? String(base.dropLast()) : base) + "/selfheal-lab-\(UnixUser.current.name)"
    }

    func validate() throws(LabError) {
        guard self.directory.hasPrefix("/"), self.directory.count > 1, !self.directory.hasSuffix("/") else {
            throw LabError(
                .badOption,
                "'\(self.directory)' must be an absolute path without a trailing slash"
            )
        }
        let plain = self.directory.utf8.allSatisfy { byte in
            switch byte {
            case UInt8(ascii: "a")...UInt8(ascii: "z"), UInt8(ascii: "A")...UInt8(ascii: "Z"),
                UInt8(ascii: "0")...UInt8(ascii: "9"):
                true
            default: "._/+@-".utf8.contains(byte)
            }
        }
        guard plain, !self.directory.split(separator: "/").contains("..") else {
            throw LabError(
                .badOption,
                "the path '\(self.directory)' may contain only letters, digits and . _ / + @ -; choose another "
                    + "directory"
            )
        }
        guard self.members == 3 || self.members == 5 else {
            throw LabError(
                .badOption,
                "the ensemble must have 3 or 5 members, not \(self.members)"
            )
        }
        guard (0...Self.brokersLimit).contains(self.brokers) else {
            throw LabError(
                .badOption,
                "the number of brokers must be 0 to \(Self.brokersLimit), not \(self.brokers)"
            )
        }
        guard self.brokers == 0 || !self.standInCommand.isEmpty else {
            throw LabError(.badOption, "stand-in brokers need a command to run")
        }
        try self.kafka?.validate(members: self.members, brokers: self.brokers)
    }
}
