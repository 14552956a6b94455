// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import ControlAPI
import ControlService
import Dispatch
import Glibc
import Leadership
import Logging
import Monitoring
import NodeDiscovery
import RunCore
import RunPlan
import RunPorts
import RunStorage
import RunVocabulary
import RunbookSource
import SelfhealConfiguration
import SelfhealDaemon
import SelfhealEngine
import SocketAPI
import SystemIO

struct Serve: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "serve",
        abstract: "Run the daemon, which monitors the cluster and starts runbooks when their triggers fire.",
        discussion: """
            It is configured under 'monitoring:' and 'watch:', resumes unfinished runs, and logs to standard output. \
            Ctrl-C or SIGTERM stops it at once, and the next daemon continues its runs. Changes to the configuration \
            and the runbooks are loaded within a second, and SIGHUP reloads everything.
            """
    )

    @Argument(help: "Runbooks to watch in addition to those in the configuration.")
    var files: [String] = []

    @OptionGroup var configuration: ConfigurationOption

    @Option(help: "The log format. Overrides 'logging:'.")
    var format: LogSettings.Format?

    @Option(
        name: .customLong("log"),
        help: "Log to this file instead of standard output. A new file is created if it is moved."
    )
    var logFile: String?

    func run() async throws {
        let files = ServiceFiles(configuration: self.configuration, runbooks: self.files)
        let firstState = await files.firstState()
        let first = try files.loadConfiguration()
        var loaded = LoadedFiles(state: firstState, configuration: first, runbooks: try files.runbooks(of: first))
        files.adoptSecrets(of: first)
        try self.prepareLog(first)
        let target = LogTarget()
        let log = LogBuffer { target.write($0) }
        let adopt: @Sendable (SelfhealConfiguration) -> Void = { configuration in
            target.adopt(self.logging(configuration))
            log.limitEntries(to: configuration.logging.entryBytes)
        }
        adopt(first)
        let manager = SystemdNotifier(environment: Environment.all, process: getpid())
        let signals = DaemonSignals(manager: manager, log: log) { files.requestReload() }
        defer { withExtendedLifetime(signals) {} }
        let discovering = Task { await files.keepDiscovering() }
        defer { discovering.cancel() }
        let followerLogger = Logger(clock: SystemWallClock()) { log.add($0) }
        let control: ControlService
        do {
            control =
                first.storePostgres == nil
                ? try ControlService(Engine.open(first))
                : try await self.waitForElection(
                    &loaded,
                    from: files,
                    logger: followerLogger,
                    log: log,
                    manager: manager
                )
        } catch {
            log.flush(within: .seconds(1))
            Terminal.printMessage(EngineError(describing: error).message)
            throw ExitCode.weFailed
        }
        let engine = control.engine
        let (configuration, runbooks) = (loaded.configuration, loaded.runbooks)
        adopt(configuration)
        target.follow(engine.debugControls)
        signals.attach(control)
        control.attachLog { request in
            log.entries(last: request.logLines, following: request.isFollowing)?.mapped { $0.json }
        }
        let daemon = Daemon(
            control: control,
            runbooks: runbooks,
            dependencies: Daemon.Dependencies(
                logger: Logger(clock: engine.clock) { log.add($0) },
                observer: { ServiceObserver(run: $0, log: log) },
                nextRun: { RunNaming.fresh() },
                diagnose: { try await Diagnose.triggeredRun($0, $1, isUp: $2) },
                manager: manager,
                source: Daemon.Source(
                    loaded: loaded.state,
                    state: { files.state },
                    load: {
                        let loaded = try files.load()
                        try self.prepareLog(loaded.0)
                        return loaded
                    },
                    adopted: { configuration in
                        files.adoptSecrets(of: configuration)
                        adopt(configuration)
                    },
                    backups: files.backupInputs,
                    discovery: Daemon.DiscoveryStatus(
                        problems: { files.discoveryProblems },
                        missingVoters: { files.missingVoters },
                        takeDropped: { ConfigurationOption.discovery.takeDropped() }
                    ),
                    access: { files.access }
                ),
                giveUp: { reason in
                    if engine.hasLostSharedStore {
                        Self.restartAsFollower(because: reason, logger: followerLogger, log: log)
                    }
                    Terminal.printMessage(
                        "\(reason); the daemon is exiting, and the next 'selfheal serve' resumes its runs"
                    )
                    log.flush(within: .seconds(1))
                    _exit(ExitCode.weFailed.rawValue)
                },
                instances: engine.instances,
                version: Selfheal.version,
                shedLog: { log.shed() }
            )
        )
        self.logMonitoredRunbooks(configuration, runbooks)
        do {
            try await daemon.run()
        } catch let error as StoreError where error.mayPass && engine.instances != nil {
            Self.restartAsFollower(because: error.message, logger: followerLogger, log: log)
        } catch {
            Terminal.printMessage(EngineError(describing: error).message)
            log.flush(within: .seconds(1))
            await control.close()
            throw ExitCode.weFailed
        }
    }

    /// Returns the log settings, with options overriding the configuration.
    private func logging(_ configuration: SelfhealConfiguration) -> LogSettings {
        var settings = configuration.logging
        settings.format = self.format ?? settings.format
        settings.file = self.logFile ?? settings.file
        return settings
    }

    private func prepareLog(_ configuration: SelfhealConfiguration) throws {
        do throws(LogTarget.Failure) {
            try LogTarget.prepare(self.logging(configuration))
        } catch {
            Terminal.printMessage(error.text)
            throw ExitCode.weFailed
        }
    }

    private func logMonitoredRunbooks(_ configuration: SelfhealConfiguration, _ runbooks: [Daemon.Runbook]) {
        func names(_ scope: MonitorScope) -> String {
            runbooks.filter { $0.scope == scope && !$0.isManual }.map(\.plan.runbook).joined(separator: ", ")
        }
        for cluster in configuration.clusters {
            let (nodes, own) = (cluster.nodes.count { $0.monitor != nil }, names(.cluster(cluster.home)))
            guard !configuration.hasSeveralClusters || !cluster.nodes.isEmpty || !own.isEmpty else {
                continue
            }
            Terminal.printMessage(
                "monitoring \(nodes.counted("node")) of \(cluster.clusterName) every "
                    + "\(configuration.watch.every); watched runbooks: \(own.isEmpty ? "none" : own)"
            )
        }
        if !names(.spanning).isEmpty {
            Terminal.printMessage("watched runbooks across clusters: \(names(.spanning))")
        }
    }
}
