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
        let output = DaemonLog(format: self.format, file: self.logFile)
        let log = output.buffer
        let files = ServiceFiles(loader: self.configuration.loader, runbooks: self.files, log: output)
        let reloader = try await Self.load(files)
        let first = reloader.current.configuration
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
                : try await Candidate(
                    reloader: reloader,
                    version: Selfheal.version,
                    logger: followerLogger,
                    manager: manager
                )
                .becomeLeader { Self.restartAsFollower(because: $0, logger: followerLogger, log: log) }
        } catch {
            log.flush(within: .seconds(1))
            Terminal.printMessage(EngineError(describing: error).message)
            throw ExitCode.weFailed
        }
        let engine = control.engine
        let (configuration, runbooks) = (reloader.current.configuration, reloader.current.runbooks)
        output.target.follow(engine.debugControls)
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
                reloader: reloader,
                backups: files.backupInputs,
                discovery: files.discoveryStatus,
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

    /// Loads the files for the first time, or exits after their errors have been printed.
    private static func load(_ files: ServiceFiles) async throws -> Reloader {
        let state = await files.firstState()
        do {
            let loaded = try files.load()
            files.adopt(loaded.configuration)
            return Reloader(files, files: loaded, state: state)
        } catch let failure as LoadFailure {
            switch failure {
            case .invalid: throw ExitCode.negativeResult
            case .unusable: throw ExitCode.askedWrongly
            case .system: throw ExitCode.weFailed
            }
        }
    }

    private static func restartAsFollower(because reason: String, logger: Logger, log: LogBuffer) -> Never {
        Reexecution.restart {
            logger.log(.warning, event: "leadership_lost", "\(reason); restarting as a follower", fields: [])
            log.flush(within: .milliseconds(100))
            DaemonSignals.prepareForExec()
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
