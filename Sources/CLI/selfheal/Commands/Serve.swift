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
import ProjectFiles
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
import WatchSettings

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

    @Option(name: .customLong(CrashReport.option), help: .private)
    var fatalSignal: String?

    /// Warns if the store lies behind a symbolic link that a deployment may point elsewhere, as git-sync does.
    private static func warnOfStore(of configuration: SelfhealConfiguration, behindLink directory: String) {
        var status = stat()
        guard configuration.storePostgres == nil, !configuration.isStoreEphemeral, lstat(directory, &status) == 0,
            status.st_mode & S_IFMT == S_IFLNK,
            [directory, directory.absolutePath].contains(where: { configuration.storeDirectory.hasPrefix("\($0)/") })
        else {
            return
        }
        Terminal.printMessage(
            "warning: the store is inside the link \(directory.printable), so it is lost when that is replaced; "
                + "set 'store: { folder: … }' to a directory outside"
        )
    }

    func run() async throws {
        let inherited = Reexecution.takeState()
        let output = DaemonLog(format: self.format, file: self.logFile)
        let log = output.buffer
        let files = ServiceFiles(loader: self.configuration.loader, runbooks: self.files, log: output)
        if let signal = self.fatalSignal {
            var exit = DaemonExit(because: "it has received a fatal signal (\(signal))", hasStarted: true)
            (exit.process, exit.isCrash) = (getppid(), true)
            return await Self.page(exit, under: files.configurationForPaging(after: nil))
        }
        CrashReport.install()
        let reloader = try await self.load(files, restoring: inherited.flatMap { FileSnapshot(bytes: $0) })
        let first = reloader.current.configuration
        let manager = SystemdNotifier(environment: Environment.all, process: getpid())
        let signals = DaemonSignals(manager: manager, log: log) { files.requestReload() }
        defer { withExtendedLifetime(signals) {} }
        let discovering = Task { await files.keepDiscovering() }
        defer { discovering.cancel() }
        let followerLogger = Logger(clock: SystemWallClock()) { log.add($0) }
        Self.warnOfStore(of: first, behindLink: TextFile.directory(of: self.configuration.resolvedPath))
        let restart: @Sendable (String) -> Void = { reason in
            Reexecution.restart(passing: reloader.current.snapshot.bytes) {
                followerLogger.log(
                    .warning,
                    event: "leadership_lost",
                    "\(reason); restarting as a follower",
                    fields: []
                )
                log.flush(within: .milliseconds(100))
                DaemonSignals.prepareForExec()
            }
        }
        let control: ControlService
        var candidate: Candidate?
        do {
            if first.storePostgres != nil {
                candidate = try Candidate(
                    reloader: reloader,
                    hasRestarted: inherited != nil,
                    version: Selfheal.version,
                    logger: followerLogger,
                    manager: manager
                )
            }
            if let candidate {
                control = try await candidate.becomeLeader(restart: restart)
            } else {
                let upgrade = StoreUpgrade(logger: followerLogger, manager: manager)
                control = try await ControlService.open(first, upgrade: upgrade, exit: restart)
            }
        } catch {
            let (reason, instance) = (EngineError(describing: error).message, candidate?.startedInstance)
            log.flush(within: .seconds(1))
            Terminal.printMessage(reason)
            let exit = DaemonExit(because: reason, hasStarted: instance != nil, instance: instance)
            await Self.page(exit, under: reloader.current.configuration)
            throw ExitCode.weFailed
        }
        let instance = candidate?.startedInstance
        let engine = control.engine
        let (configuration, runbooks) = (reloader.current.configuration, reloader.current.runbooks)
        output.target.follow(engine.debugControls)
        signals.attach(control)
        control.attachLog { request in
            log.entries(last: request.logLines, following: request.isFollowing)?.mapped { $0.json }
        }
        control.attach(self.configuration.setup)
        control.attachDiagnoser { try await Diagnose.inDaemon($0, $1) }
        let daemon = Daemon(
            control: control,
            runbooks: runbooks,
            dependencies: Daemon.Dependencies(
                logger: Logger(clock: engine.clock) { log.add($0) },
                observer: { ServiceObserver(run: $0, log: log) },
                nextRun: { RunNaming.fresh() },
                diagnose: { try await Diagnose.triggeredRun($0, $1, isUp: $2, hasBegunChanges: $3) },
                manager: manager,
                reloader: reloader,
                backups: files.backupInputs,
                discovery: files.discoveryStatus,
                giveUp: { reason in
                    if engine.hasLostSharedStore {
                        restart(reason)
                    }
                    Terminal.printMessage(
                        "\(reason); the daemon is exiting, and the next 'selfheal serve' resumes its runs"
                    )
                    let exit = DaemonExit(
                        because: "it cannot write to the store: \(reason)",
                        hasStarted: true,
                        instance: instance
                    )
                    await Self.page(exit, under: engine.configuration)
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
        } catch let error as StoreError where (error.mayPass || error.isRefusedLogin) && engine.instances != nil {
            restart(error.message)
        } catch {
            let reason = EngineError(describing: error).message
            Terminal.printMessage(reason)
            let exit = DaemonExit(because: reason, hasStarted: inherited != nil, instance: instance)
            await Self.page(exit, under: engine.configuration)
            log.flush(within: .seconds(1))
            await control.close()
            throw ExitCode.weFailed
        }
    }

    /// Pages for an exit that no one has requested; every such exit comes here.
    private static func page(_ exit: DaemonExit, under configuration: SelfhealConfiguration?) async {
        guard let configuration else {
            return
        }
        for failure in await exit.page(under: configuration) {
            Terminal.printMessage(failure)
        }
    }

    /// Loads the files that were in effect before a restart, or else those on disk; exits if these have errors.
    private func load(_ files: ServiceFiles, restoring snapshot: FileSnapshot?) async throws -> Reloader {
        if let restored = snapshot.flatMap(files.restore) {
            return Reloader(files, files: restored)
        }
        do {
            let first = try await files.loadFirst()
            if first.rejectionNotice != nil {
                self.printMissingSections()
            }
            return Reloader(files, files: first)
        } catch let failure as LoadFailure {
            var exit = DaemonExit(because: failure.reason, hasStarted: false)
            exit.command = "selfheal config check"
            await Self.page(exit, under: files.configurationForPaging(after: failure))
            self.printMissingSections()
            switch failure.kind {
            case .invalid: throw ExitCode.negativeResult
            case .unusable: throw ExitCode.askedWrongly
            case .system: throw ExitCode.weFailed
            }
        }
    }

    private func printMissingSections() {
        guard case .success = TextFile.readStored(self.configuration.resolvedPath),
            let loaded = try? self.configuration.loadFiles(needsCurrentNodes: false),
            let sections = MissingSections.text(for: loaded)
        else {
            return
        }
        Terminal.printVerbatim("\n\(sections)")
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
