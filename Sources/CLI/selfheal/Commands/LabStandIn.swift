// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import LabBrokers

/// The process that stands in for a Kafka server in a lab; it ends on SIGTERM.
struct LabStandIn: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "stand-in",
        abstract: "Run a stand-in broker.",
        shouldDisplay: false
    )

    @Option(help: "The address and port to listen on.")
    var listen: String

    @Option(help: "The broker id.")
    var id: Int32

    @Option(help: "The id of the cluster.")
    var cluster: String

    @Option(help: "The directory in which the stand-ins share their state.")
    var hall: String

    @Option(help: "A broker of the cluster, as ID=ADDRESS:PORT; repeat it for each.")
    var broker: [String] = []

    @Option(help: "A KRaft controller of the cluster, as ID=ADDRESS:PORT; repeat it for each.")
    var voter: [String] = []

    @Option(help: "A ZooKeeper member, as ADDRESS:PORT; repeat it for each.")
    var zookeeper: [String] = []

    @Option(name: .customLong("min-isr"), help: "min.insync.replicas.")
    var minISR = 1

    @Option(help: "A log directory; repeat it for each.")
    var logDir: [String] = []

    @Option(help: "The metadata directory of a controller.")
    var metadataDir: String?

    func run() throws {
        var setting = StandInSetting(
            id: self.id,
            clusterID: self.cluster,
            directory: self.hall,
            places: try Self.places(self.broker, option: "--broker")
        )
        setting.voters = try Self.places(self.voter, option: "--voter")
        let own = try Self.place(self.listen[...], option: "--listen")
        // A dedicated controller listens as a voter only.
        if setting.voters[self.id] != own {
            setting.places[self.id] = own
        }
        setting.zooKeepers = try self.zookeeper.map { try Self.place($0[...], option: "--zookeeper") }
        setting.minISR = self.minISR
        setting.logDirectories = self.logDir
        setting.metadataDirectory = self.metadataDir
        do throws(BrokerRegistry.Refusal) {
            try StandInProcess.run(setting)
        } catch {
            Terminal.printMessage(error.description)
            throw ExitCode.weFailed
        }
    }

    private static func places(_ texts: [String], option: String) throws -> [Int32: KafkaListenerAddress] {
        var places: [Int32: KafkaListenerAddress] = [:]
        for text in texts {
            let words = text.split(separator: "=", maxSplits: 1)
            guard words.count == 2, let id = Int32(words[0]) else {
                throw ValidationError("\(option) needs ID=ADDRESS:PORT")
            }
            places[id] = try Self.place(words[1], option: option)
        }
        return places
    }

    private static func place(_ text: Substring, option: String) throws -> KafkaListenerAddress {
        guard let address = KafkaListenerAddress(text) else {
            throw ValidationError("\(option) needs ADDRESS:PORT")
        }
        return address
    }
}
