// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import ControlAPI
import Leadership
import RunReports
import RunStorage
import RunVocabulary
import SelfhealEngine

struct ClusterCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "cluster",
        abstract: "Show and change the leader of the daemons that share a store.",
        discussion: "These commands need 'store.postgres', and use the database directly.",
        subcommands: [ClusterStatus.self, ClusterStepDown.self, ClusterTakeOver.self]
    )

    /// Exits with status 1 if the request is refused, and with status 3 if the store fails.
    fileprivate static func perform(
        _ option: ConfigurationOption,
        _ request: (ClusterControl) async throws -> InstanceView
    ) async throws -> InstanceView {
        let configuration = try option.loadForOperator()
        do {
            return try await request(await StoreAccess.clusterControl(configuration))
        } catch {
            Terminal.printMessage(EngineError(describing: error).message)
            throw (error as? StoreError)?.code == .invalid ? ExitCode.negativeResult : ExitCode.weFailed
        }
    }
}

struct ClusterStatus: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "status",
        abstract: "List the instances, their leader, and differences between their files.",
        discussion: "The exit status is 1 if there is no leader."
    )

    @OptionGroup var configuration: ConfigurationOption

    @Option(help: "The output format.")
    var format = OutputFormat.text

    func run() async throws {
        let status = try await ClusterCommand.perform(self.configuration) { try await $0.status() }
        Terminal.output(self.format == .text ? status.table : status.json.prettyText)
        if status.leader == nil {
            throw ExitCode.negativeResult
        }
    }
}

struct ClusterStepDown: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "step-down",
        abstract: "Make the leader hand over to another instance, which continues its runs."
    )

    @OptionGroup var configuration: ConfigurationOption

    func run() async throws {
        Terminal.output(try await ClusterCommand.perform(self.configuration) { try await $0.stepDown() }.headline)
    }
}

struct ClusterTakeOver: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "take-over",
        abstract: "Let a standby instance in another site become the leader."
    )

    @Argument(help: "The id of the standby instance.")
    var instance: String

    @OptionGroup var configuration: ConfigurationOption

    func run() async throws {
        let status = try await ClusterCommand.perform(self.configuration) { try await $0.takeOver(by: self.instance) }
        Terminal.output(status.headline)
    }
}

extension InstanceView {
    fileprivate var headline: String {
        self.leader.map { "\($0.id.printable) is the leader, with term \(self.term)." }
            ?? "There is no leader, so nothing is healed."
    }

    fileprivate var table: String {
        var table = TextTable(["INSTANCE", "STATE", "VERSION", "WEIGHT", "ADDRESS"])
        for instance in self.instances {
            let role = instance.id == self.leader?.id ? "leader" : instance.isStandby ? "standby" : "follower"
            let state = instance.isAlive ? role : "down"
            table.add(
                [instance.id, state, instance.version, "\(instance.weight)", instance.url ?? "-"].map(\.printable)
            )
        }
        let differences = self.differenceTexts.map { "warning: \($0.printable)" }.joined(separator: "\n")
        return [self.headline, self.instances.isEmpty ? "" : table.text, differences].filter { !$0.isEmpty }
            .joined(separator: "\n\n")
    }
}
