// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import LabBrokers

/// The process that stands in for MirrorMaker 2 in a lab; it ends on SIGTERM.
struct LabMirrorCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "mirror",
        abstract: "Copy one cluster of stand-in brokers to another, as MirrorMaker 2 does.",
        shouldDisplay: false
    )

    @Option(help: "A broker of the cluster to copy from, as ALIAS=ADDRESS:PORT.")
    var source: String

    @Option(help: "A broker of the cluster to copy to, as ALIAS=ADDRESS:PORT.")
    var target: String

    @Flag(help: "Keep the names of topics, as IdentityReplicationPolicy does.")
    var identity = false

    @Option(help: "The milliseconds between passes.")
    var interval: UInt16 = 1_000

    @Option(help: "The milliseconds between checkpoints, and before the first one.")
    var checkpointInterval: UInt16 = 0

    func run() throws {
        let mirror = LabMirror(
            source: try Self.cluster(self.source, option: "--source"),
            target: try Self.cluster(self.target, option: "--target"),
            keepsNames: self.identity
        )
        mirror.checkpointInterval = Int64(self.checkpointInterval)
        LabWorkload.loop(everyMilliseconds: Int(self.interval), report: report) {
            try mirror.copy()
        }
    }

    private static func cluster(_ text: String, option: String) throws -> (String, KafkaListenerAddress) {
        let words = text.split(separator: "=", maxSplits: 1)
        guard words.count == 2, let address = KafkaListenerAddress(words[1]) else {
            throw ValidationError("\(option) needs ALIAS=ADDRESS:PORT")
        }
        return (String(words[0]), address)
    }
}

struct LabWorkloadOptions: ParsableArguments {
    @Option(help: "A file with a broker's ADDRESS:PORT, which is read again before each step.")
    var bootstrapFile: String

    @Option(help: "The file to which a line is appended for each record.")
    var log: String

    @Option(help: "The topic.")
    var topic = "orders"

    @Option(help: "The milliseconds between steps.")
    var interval: UInt16 = 50

    func run(_ step: (LabWorkload) throws -> Void) throws {
        let workload = try LabWorkload(bootstrapFile: self.bootstrapFile, log: self.log, topic: self.topic)
        LabWorkload.loop(everyMilliseconds: Int(self.interval), report: report) {
            try step(workload)
        }
    }
}

/// A producer for stand-in brokers; it ends on SIGTERM.
struct LabProduce: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "produce",
        abstract: "Write numbered records, and log those that are acknowledged.",
        shouldDisplay: false
    )

    @OptionGroup var options: LabWorkloadOptions

    @Flag(help: "Write records that are too large for the lab's mirror.")
    var oversized = false

    func run() throws {
        try self.options.run { try $0.produce(padding: self.oversized ? LabMirror.recordLimit : 0) }
    }
}

/// A consumer for stand-in brokers; it ends on SIGTERM.
struct LabConsume: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "consume",
        abstract: "Read a topic and its mirrored copies, and log each record.",
        shouldDisplay: false
    )

    @OptionGroup var options: LabWorkloadOptions

    @Option(help: "The consumer group.")
    var group = "billing"

    @Flag(help: "Read only the topic itself, as a subscription without a pattern does.")
    var byName = false

    @Flag(help: "Begin at the end of a partition without an offset, as Kafka's consumer does by default.")
    var fromEnd = false

    func run() throws {
        try self.options.run { try $0.consume(as: self.group, byName: self.byName, fromEnd: self.fromEnd) }
    }
}

private func report(_ failure: String) {
    Terminal.printMessage(failure)
}
