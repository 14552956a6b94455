// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import LiveProbes
import Probes
import RunPlan
import RunVocabulary
import SSHClient
import SelfhealConfiguration
import SelfhealEngine

/// The Kafka operations of a failover, for operators and for the local commands of runbooks.
struct KafkaCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "kafka",
        abstract: "Apply mirrored group offsets, and test whether a cluster accepts writes.",
        subcommands: [KafkaOffsets.self, KafkaCanaryCommand.self]
    )

    struct Options: ParsableArguments {
        @Argument(help: "A broker of the configuration. The other brokers of its cluster are used too.")
        var broker: String

        @OptionGroup var configuration: ConfigurationOption

        @Flag(name: .customLong(KafkaCommandHandover.flag), help: .private)
        var readsInventory = false

        @Option(parsing: .unconditional, help: "The time limit: a duration such as 30s, or seconds.")
        var timeout = TimeoutArgument(argument: "30s")

        @Option(help: "The output format.")
        var format = OutputFormat.text

        func validate() throws {
            try self.timeout.validate(atMost: .minutes(10))
        }

        /// Runs an action on the broker's cluster, prints its result, and exits with status 1 unless it succeeded.
        func perform(_ action: (LiveProbeRunner, Node, Inventory) async -> KafkaActionResult) async throws {
            let inventory = try self.inventory()
            let brokers = inventory.nodes.filter { $0.has(.kafkaBroker) }
            guard let node = brokers.first(where: { $0.name.text == self.broker }) else {
                Terminal.printMessage("the configuration has no Kafka broker '\(self.broker)'")
                Terminal.printMessage("help: available: \(brokers.map(\.name.text).joined(separator: ", "))")
                throw ExitCode.askedWrongly
            }
            let prober: SocketProber
            let client: SSHClient
            do {
                try DescriptorLimit.raise(forNodes: brokers.count)
                prober = try SocketProber()
                client = try SSHClient()
            } catch {
                Terminal.printMessage("\(error)")
                throw ExitCode.weFailed
            }
            let runner = LiveProbeRunner(prober: prober, client: client, observationTimeout: self.timeout.length)
            let result = await action(runner, node, inventory)
            await client.shutDown()
            await prober.shutdown()
            for line in self.format == .json ? [result.json.text] : result.lines {
                Terminal.output(line)
            }
            guard result.isOK else {
                Terminal.printMessage(result.problem)
                throw ExitCode.negativeResult
            }
        }

        private func inventory() throws -> Inventory {
            guard self.readsInventory else {
                return try self.configuration.loadForReading().spanningInventory
            }
            guard !self.configuration.isGiven else {
                throw ValidationError("a run passes its own inventory; remove --config, --environment and --set")
            }
            return try JSONDecoding.decode(from: JSON(parsing: readLine() ?? ""))
        }
    }
}

extension ConfigurationOption {
    fileprivate var isGiven: Bool {
        self.path != nil || self.layers.overlay != nil || !self.layers.settings.isEmpty
    }
}

struct KafkaOffsets: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "offsets",
        abstract: "Preview or apply the group offsets that MirrorMaker 2 has translated.",
        discussion: """
            selfheal kafka offsets west1 --source-alias east
            selfheal kafka offsets west1 --source-alias east --groups billing,search --apply
            Offsets only move forward, and a group that has members is refused.
            Exit status: 0 on success, 1 if a group is refused or fails (with --check: or is pending), 2 for wrong usage.
            """
    )

    @OptionGroup var options: KafkaCommand.Options

    @Option(help: "MirrorMaker's alias of the cluster that the groups come from.")
    var sourceAlias: String

    @Option(help: "The consumer groups, separated by commas. Defaults to all that have checkpoints.")
    var groups: String?

    @Option(help: "MirrorMaker's replication.policy.separator.")
    var separator = "."

    @Flag(help: "Commit the offsets.")
    var apply = false

    @Flag(help: "Change nothing, and fail if --apply would change an offset.")
    var check = false

    func validate() throws {
        if self.apply, self.check {
            throw ValidationError("give either --apply or --check")
        }
        if self.sourceAlias.isEmpty || self.separator.isEmpty {
            throw ValidationError("--source-alias and --separator must not be empty")
        }
    }

    func run() async throws {
        try await self.options.perform { runner, node, inventory in
            await runner.translateOffsets(
                self.apply ? .apply : self.check ? .check : .preview,
                from: self.sourceAlias,
                separator: self.separator,
                groups: self.groups,
                on: node,
                in: inventory
            )
        }
    }
}

struct KafkaCanaryCommand: AsyncParsableCommand {
    enum Expectation: String, CaseIterable, ExpressibleByArgument {
        case accepted, refused
    }

    private static let topicLengthLimit = 249

    static let configuration = CommandConfiguration(
        commandName: "canary",
        abstract: "Write a test record and read it back, or confirm that a fenced cluster refuses it.",
        discussion: """
            selfheal kafka canary west1
            selfheal kafka canary east1 --expect refused
            A cluster that does not answer is unreachable, not refused.
            Exit status: 0 if the outcome is the expected one, 1 if not, 2 for wrong usage.
            """
    )

    @OptionGroup var options: KafkaCommand.Options

    @Option(help: "The topic to write to. It is created if it does not exist.")
    var topic = LiveProbeRunner.defaultCanaryTopic

    @Option(help: "The outcome that counts as success.")
    var expect = Expectation.accepted

    func validate() throws {
        guard (1...Self.topicLengthLimit).contains(self.topic.count),
            self.topic.allSatisfy({ $0.isASCII && ($0.isLetter || $0.isNumber || "._-".contains($0)) })
        else {
            throw ValidationError("--topic must have 1 to \(Self.topicLengthLimit) letters, digits, '.', '_' or '-'")
        }
    }

    func run() async throws {
        try await self.options.perform { runner, node, inventory in
            await runner.writeCanary(to: self.topic, expectsRefusal: self.expect == .refused, on: node, in: inventory)
        }
    }
}
