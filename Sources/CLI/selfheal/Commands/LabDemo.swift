// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import ControlService
import Glibc
import LabCluster
import ProjectFiles
import RunActions
import RunCore
import RunPlan
import RunReports
import RunVocabulary
import RunbookSource
import SelfhealConfiguration
import SelfhealDaemon
import SelfhealEngine

/// Demonstrates detection and healing from end to end, on real processes.
struct LabDemo: AsyncParsableCommand {
    enum Story: String, ExpressibleByArgument, CaseIterable {
        case quorum
        case data
        case cascade
    }

    static let configuration = CommandConfiguration(
        commandName: "demo",
        abstract: "Start a lab, inject a fault, and watch the daemon heal it.",
        discussion: """
            The daemon detects the fault, asks for approval and runs the runbook. 'quorum' kills a majority of \
            ZooKeeper. 'data' also wipes their disks, and needs two approvals. 'cascade' kills two of three brokers; \
            with --kafka they are real, and the demo checks that no record is lost.
            """
    )

    @Option(help: "The fault to demonstrate.")
    var story = Story.quorum

    @Option(
        help: "The runbook that heals. (default: zookeeper_quorum_loss or cascade_failure, from runbooks/ or built in)"
    )
    var runbook: String?

    @OptionGroup(title: "Kafka, for the story 'cascade'") var kafka: Lab.KafkaOptions

    @OptionGroup var directory: Lab.DirectoryOption

    @Flag(help: "Stop the lab afterwards and delete its journal.")
    var takeDown = false

    private var runbookPath: String {
        let name = self.story == .cascade ? "cascade_failure" : "zookeeper_quorum_loss"
        return self.runbook ?? (TextFile.exists("runbooks/\(name).yaml") ? "runbooks/\(name).yaml" : "builtin:\(name)")
    }

    private var breakMode: BreakMode {
        switch self.story {
        case .quorum: .quorum
        case .data: .data
        case .cascade: .cascade
        }
    }

    func validate() throws {
        guard self.story == .cascade || self.kafka.setup == nil else {
            throw ValidationError("the Kafka options need '--story cascade'")
        }
    }

    func run() async throws {
        let plan = try RunbookFile.loadOrExit(self.runbookPath)
        let cluster = try await self.up()
        let before = try await Lab.reporting { try await cluster.status() }
        Self.title("The cluster before the fault")
        Terminal.printMessage(before.text)
        let configuration = try ConfigurationOption.parse(["--config", cluster.configurationPath]).load()
        Self.title("Starting the daemon")
        let watch = try await DemoDaemon.start(configuration, self.watched(plan, in: cluster))
        try await watch.printSignInLink()
        // The first decision on a runbook comes once all its nodes have been probed.
        _ = try await watch.next("decision")
        let mode = self.breakMode
        Self.title("Injecting a fault that \(mode.summary)")
        let broken = try await Lab.reporting { try await cluster.breakNow(mode) }
        for act in broken.acts {
            Terminal.printMessage(act)
        }
        let clock = WallTime()
        Self.title("The daemon detects the fault, confirms it, requests approval and repairs it")
        _ = try await watch.next("health")
        let noticed = clock.elapsed
        let run = try await self.heal(watch, plan)
        let healed = clock.elapsed
        await watch.end()
        let after = try await Lab.reporting { try await cluster.status() }
        Self.title("The cluster after the repair")
        Terminal.printMessage(after.text)
        try await self.summarize(run, configuration, broken, before, after, noticed: noticed, healed: healed)
        var lost = 0
        if self.kafka.kafka != nil {
            Self.title("Reading the topic back")
            let writes = try await Lab.reporting { try await cluster.auditWrites() }
            Terminal.printText(writes.text)
            lost = writes.lost
        }
        if self.takeDown {
            try await self.down()
            Terminal.printMessage("\nStopping the lab and deleting its journal.")
        } else {
            let place =
                self.directory.directory == LabOptions.defaultDirectory ? "" : " --folder \(self.directory.directory)"
            Terminal.printMessage("\nThe journal:  selfheal show \(run) --config \(cluster.configurationPath)")
            Terminal.printMessage(
                "The lab is still running, so you can explore it. 'selfheal lab down\(place)' stops it and "
                    + "deletes its journal."
            )
        }
        guard after.isHealthy, lost == 0 else {
            throw ExitCode.negativeResult
        }
    }

    // MARK: Stages

    private func up() async throws -> LabCluster {
        let setup = self.story == .cascade ? self.kafka.setup ?? KafkaSetup() : nil
        if let setup {
            Self.title(
                "A lab in \(setup.mode.rawValue) mode: three \(setup.isReal ? "real" : "stand-in") brokers, an sshd for each host"
            )
        } else {
            Self.title("A lab with three ZooKeeper members, three stand-in brokers and an sshd for each host")
        }
        if let setup, let home = setup.home {
            // A wrong path must not cost the user the lab that is running.
            _ = try await Lab.reporting { try KafkaDistribution.check(home, for: setup.mode) }
        }
        try await Lab.requireNoEngine(in: self.directory.directory)
        if access("\(self.directory.directory)/selfheal.yaml", F_OK) == 0 {
            Terminal.printMessage("Removing the existing lab and its journal first.")
        }
        try await self.down()
        var options = LabOptions(
            directory: self.directory.directory,
            standInCommand: [try ExecutablePath.own(), "lab", "stand-in"]
        )
        options.kafka = setup
        return try await Lab.reporting { try await LabCluster.up(options) { Terminal.printMessage($0) } }
    }

    private func down() async throws {
        _ = try await Lab.reporting { try await LabCluster.down(directory: self.directory.directory) { _ in } }
    }

    /// Returns the runbook with shorter waits that suit the lab.
    private func watched(_ plan: Plan, in cluster: LabCluster) throws -> Daemon.Runbook {
        let settings = [
            "settle_time=2s", "broker_pause=500ms", "inter_recovery_delay=2s",
            "backup_folder=\(cluster.directory)/backups",
        ]
        let known = settings.filter { text in plan.parameters.contains { text.hasPrefix($0.name + "=") } }
        if self.story == .cascade {
            Terminal.printMessage("The demo shortens the runbook's waits: \(known.joined(separator: ", ")).")
        }
        return Daemon.Runbook(
            plan: plan,
            parameters: try ParameterValues.read(known, for: plan),
            source: RunbookFile.load(self.runbookPath).file.text
        )
    }

    /// Follows the run that the daemon starts until it ends.
    private func heal(_ watch: DemoDaemon, _ plan: Plan) async throws -> RunID {
        guard let run = try await watch.next("run_began").run else {
            throw ExitCode.weFailed
        }
        // The user at the terminal gives one approval. Demo users give the others, or all if there is no terminal.
        let isInteractive = Terminal.isInteractive
        let demoApprovers = isInteractive ? ["dana"] : ["dana", "lin"]
        Terminal.printMessage(
            isInteractive
                ? "you will be asked to approve; if two approvals are needed, the demo user dana gives the second"
                : "there is no terminal, so the demo users \(demoApprovers.joined(separator: " and ")) approve"
        )
        let voters = watch.control.approve(run, as: demoApprovers, hasInteractiveUser: isInteractive)
        let asking = TerminalApprovals(control: watch.control, run: run).start()
        defer {
            voters.cancel()
            asking?.cancel()
        }
        let end = try await watch.next("run_ended", "run_stopped")
        Terminal.printText(end.message)
        return run
    }

    private func summarize(
        _ run: RunID,
        _ configuration: SelfhealConfiguration,
        _ broken: Break,
        _ before: LabStatus,
        _ after: LabStatus,
        noticed: Milliseconds,
        healed: Milliseconds
    ) async throws {
        let store = try await JournalReader.open(configuration)
        let story = RunReport(try await store.reporting { try await $0.journal(of: run) })
        Self.title("Summary")
        Terminal.printMessage("Fault:         \(broken.acts.joined(separator: "; "))")
        Terminal.printMessage("Detected:      \(noticed.rounded) after the fault; repaired \(healed.rounded) after it")
        Terminal.printMessage("Before:        \(before.sentence)")
        Terminal.printMessage("After:         \(after.sentence)")

        let votes = story.votes
        Terminal.printMessage(
            "Approved by:   \(votes.isEmpty ? "no approval was needed" : votes.joined(separator: ", "))"
        )
        Terminal.printMessage("Sent to hosts:")
        let (commands, limit) = (story.commands, 6)
        for command in commands.prefix(limit) {
            Terminal.printMessage("  \(command)")
        }
        if commands.count > limit {
            Terminal.printMessage("  … and \(commands.count - limit) more")
        }
    }

    private static func title(_ text: String) {
        Terminal.printMessage("\n── \(text) ──")
    }
}

/// Formats the time since a start.
struct WallTime {
    private let start = ContinuousClock.now

    var elapsed: Milliseconds {
        Milliseconds(ContinuousClock.now - self.start)
    }
}

extension RunReport {
    var votes: [String] {
        self.effects.compactMap { effect in
            guard case .note(.voteCounted(let step, let vote, _, _)) = effect else {
                return nil
            }
            return "\(vote.person) (\(self.name(of: step)))"
        }
    }

    var commands: [String] {
        self.effects.compactMap { effect in
            guard case .act(let act) = effect else {
                return nil
            }
            return "\(act.target?.text ?? "this machine"): \(act.summary.shortened(to: 64))"
        }
    }

    private var effects: [RunEffect] {
        self.journal.entries.flatMap(\.effects)
    }
}
