// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import ControlAPI
import ControlService
import RunVocabulary
import SelfhealConfiguration
import SelfhealEngine
import SocketAPI
import WebAPI

struct FreezeCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "freeze",
        abstract: "Block all triggers and all commands that change something, until 'unfreeze'.",
        discussion: """
            The freeze applies to every run of this store, or with --cluster to one cluster, and survives restarts. \
            A run pauses before its next change, and continues after 'unfreeze'. \
            Probes continue. Commands that are already running are not stopped; use 'selfheal \
            cancel' for that.
            """
    )

    @Option(
        name: [.customLong("reason"), .customLong("because"), .customLong("comment")],
        help: "The reason, which is shown wherever the freeze blocks something."
    )
    var because: String

    @Flag(help: "Pause runs at their next change, as every freeze does.")
    var pause = false

    @OptionGroup var configuration: ConfigurationOption

    @OptionGroup var remote: ServerOption

    @OptionGroup var cluster: ClusterFilter

    func validate() throws {
        guard self.because.contains(where: { !$0.isWhitespace }) else {
            throw ValidationError("give a reason with --reason; it is shown to everyone whom the freeze blocks")
        }
    }

    func run() async throws {
        if let client = try self.remote.client() {
            return try await client.confirm(
                ["freeze"],
                FreezeBody(reason: self.because, cluster: self.cluster.name)
            )
        }
        try await OperatorOptions.send(
            .freeze(because: self.because, cluster: self.cluster.name),
            self.configuration,
            evenIfWrong: true
        )
        if let name = self.cluster.name,
            (try? self.configuration.loadForSocket()?.selecting(name))?.isUndeclared == true
        {
            Terminal.printMessage(
                "warning: the cluster '\(name)' has no nodes; to freeze every cluster, omit --cluster"
            )
        }
    }
}

struct Unfreeze: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "unfreeze",
        abstract: "Lift the freeze.",
        discussion: "This lifts the freezes of operators and of the daemon. The runs that they have paused continue."
    )

    @OptionGroup var configuration: ConfigurationOption

    @OptionGroup var remote: ServerOption

    @OptionGroup var cluster: ClusterFilter

    func run() async throws {
        if let client = try self.remote.client() {
            return try await client.confirm(["unfreeze"], UnfreezeBody(cluster: self.cluster.name))
        }
        try await OperatorOptions.send(self.cluster.name.map { .unfreezeCluster($0) } ?? .unfreeze, self.configuration)
    }
}

struct Why: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "why",
        abstract: "Explain why a runbook did or did not start, or what is being done about a node.",
        discussion: "Needs a running daemon. Without a name, it explains every watched runbook."
    )

    @Argument(help: "The name of a runbook or of a node.")
    var runbook: String?

    @OptionGroup var configuration: ConfigurationOption

    @OptionGroup var remote: ServerOption

    @OptionGroup var cluster: ClusterFilter

    func run() async throws {
        if let client = try self.remote.client() {
            let answer: Confirmation = try await client.get(
                ["why"],
                query: ["runbook": self.runbook, "cluster": self.cluster.name]
            )
            return Terminal.report(answer.message)
        }
        let request = DaemonRequest.why(runbook: self.runbook, cluster: self.cluster.name)
        let answer = try await OperatorOptions.answer(try self.configuration.loadForStore()) {
            client throws(EngineError) in
            try await client.send(request)
        }
        Terminal.report(answer.text)
    }
}
