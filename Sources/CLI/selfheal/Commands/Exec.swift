// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import ControlAPI
import ControlService
import Monitoring
import RunCore
import RunPlan
import RunVocabulary
import RunbookSource
import SelfhealConfiguration
import SelfhealEngine
import SocketAPI

struct Exec: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "exec",
        abstract: "Run one command on chosen nodes, with receipts, guard rails and audit.",
        discussion: """
            selfheal exec --role web --effect reads -- df -h /var
            selfheal exec --node zk2 --effect restarts -- sudo -n systemctl restart zookeeper
            It selects the nodes that match all of --node, --role and --label. The words after -- are sent literally, \
            without a shell, and are recorded: they must not contain secrets.
            Exit status: 0 if the run succeeded, 1 for another outcome or a refusal, 2 for wrong usage, 3 for an \
            internal failure.
            """
    )

    @Option(name: .customLong("node"), help: ArgumentHelp("A node. Repeatable.", valueName: "name"))
    var nodes: [String] = []

    @Option(help: "The role of the nodes.")
    var role: String?

    @Option(
        name: .customLong("label"),
        help: ArgumentHelp("A label of the nodes. Repeatable.", valueName: "name=value")
    )
    var labels: [String] = []

    @Option(
        help: """
            The command's effect: \(EffectClass.allCases.map(\.rawValue).joined(separator: ", ")). A command that is \
            known to have a stronger one counts as the stronger.
            """
    )
    var effect: String

    @Option(
        help: ArgumentHelp(
            "The number of nodes at once, such as 2 or 25%. Defaults to all for a command that reads, and otherwise to 1.",
            valueName: "size"
        )
    )
    var batch: String?

    @Option(help: ArgumentHelp("The time between batches.", valueName: "duration"))
    var pause: String?

    @Option(
        help: ArgumentHelp(
            "The number of failed nodes to tolerate, such as 1 or 10%. Defaults to 0.",
            valueName: "count"
        )
    )
    var maxFailures: String?

    @Option(
        help: ArgumentHelp(
            "The time limit on each node. Defaults to 1m for a read, and 1h for a change.",
            valueName: "duration"
        )
    )
    var timeout: String?

    @Flag(help: "Start even if another ad-hoc command is unfinished or in doubt, and override the present holds.")
    var force = false

    @OptionGroup var leftOut: LeftOutOptions

    @OptionGroup var configuration: ConfigurationOption

    @OptionGroup var remote: ServerOption

    @OptionGroup var cluster: ClusterOption

    @Argument(parsing: .postTerminator, help: "The program and its arguments, after --.")
    var command: [String] = []

    func validate() throws {
        guard !self.command.isEmpty else {
            throw ValidationError("give the command after --, as in: selfheal exec --role web --effect reads -- uptime")
        }
    }

    func run() async throws {
        var order = AdHocOrder(command: self.command, effect: self.effect)
        (order.nodes, order.role, order.cluster) = (self.nodes, self.role, self.cluster.name)
        order.labels = try self.labels.namedValues(of: "--label")
        (order.batch, order.pause, order.maxFailures) = (self.batch, self.pause, self.maxFailures)
        (order.timeout, order.force) = (self.timeout, self.force)
        (order.skipHeld, order.exclude) = (self.leftOut.skipHeld, self.leftOut.exclude)
        if let client = try self.remote.client() {
            try self.configuration.refuseSiteForServer()
            return try await client.exec(order)
        }
        if let configuration = self.configuration.loadForOtherUsersEngine(), !self.configuration.inheritsNodes {
            try await self.submit(order, configuration)
        }
        let (all, isComplete) = try await self.configuration.loadForRun()
        let configuration = isComplete ? try all.selectingOrExit(self.cluster.name) : all
        try await self.submit(order, configuration)
        guard isComplete else {
            try ControlFailure.daemonStopped.exit()
        }
        // No daemon holds the store, so this process becomes its engine.
        let (binding, run) = try Self.bind(order, in: configuration)
        let session = try await LiveSession.open(all, isQuiet: false) { try await self.submit(order, configuration) }
        let duties = self.configuration.accompany(session.control)
        defer { duties.cancel() }
        if !run.isAnyway {
            try await session.refuseIfInterrupted(of: binding.plan.runbook, inCluster: binding.inventory.home)
        }
        try await session.begin(binding, text: run.source, holds: run.holds)
        try await session.finish(binding.run, despiteDoubt: run.isAnyway)
    }

    /// Lets the store's daemon execute the command, and returns only if there is none.
    private func submit(_ order: AdHocOrder, _ configuration: SelfhealConfiguration) async throws {
        let session = RemoteSession(configuration, isQuiet: false)
        try await self.configuration.refuseOtherSite(ofDaemonOf: configuration)
        try await self.configuration.refuseSettings(ignoredBy: session)
        try await session.submit(.exec(order))
    }

    private static func bind(
        _ order: AdHocOrder,
        in configuration: SelfhealConfiguration
    ) throws -> (RunBinding, ManualRunOrder) {
        let run: ManualRunOrder
        do {
            run = try ManualRunOrder(order, in: configuration)
        } catch {
            try error.exit()
        }
        let binding = RunBinding(
            run: RunNaming.fresh(),
            plan: run.plan,
            parameters: run.parameters,
            inventory: configuration.inventory(for: run.plan),
            requestedBy: configuration.localPrincipal.name,
            requesterMayApprove: configuration.requesterMayApprove
        )
        let fit = Preflight(PlanPreview(of: binding), of: binding, people: [], channels: [])
        let mismatches = fit.mismatches.filter { !$0.isWarning }.map(\.message)
        guard mismatches.isEmpty else {
            try ControlFailure(.invalid, mismatches.joined(separator: "; ")).exit()
        }
        return (binding, run)
    }
}
