// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Backups
import ExternalSources
import Glibc
import Monitoring
import NodeDiscovery
import PostgresClient
package import ProjectFiles
import RunPlan
import RunVocabulary
import RunbookSource
package import SelfhealConfiguration
import SelfhealEngine
import Synchronization

/// The daemon's input files: the configuration and the runbooks that it may start.
package final class ServiceFiles: ReloadSource {
    private struct Found {
        /// The files that make up the configuration, including those that would be read if they existed.
        var configuration: [String]
        var runbooks: [String] = []
        /// The configuration that was last loaded without errors, and the files that it was read from.
        var loaded: (configuration: SelfhealConfiguration, sources: [String])?
        var discovery: Discovery?
        /// The access that the files granted when they were last read, even if they were refused.
        var access: AccessRules?
        /// The plans of the runbooks that were last loaded without errors.
        var plans: [Plan] = []
        var requests = 0
        /// Whether monitoring has started.
        ///
        /// It continues with the old files if a change is invalid.
        var isWatching = false
        /// Cached simulation results, keyed by their input.
        var trials: [String: String?] = [:]
    }

    private let loader: ConfigurationLoader
    private let runbooks: [String]
    private let log: any LogDestination
    private let found: Mutex<Found>

    /// `runbooks` are watched in addition to those in the configuration.
    package init(loader: ConfigurationLoader, runbooks: [String], log: any LogDestination) {
        self.loader = loader
        self.runbooks = runbooks
        self.log = log
        self.found = Mutex(Found(configuration: [loader.path]))
    }

    /// Finds the files to watch and records their state before they are loaded, so that a change during loading is
    /// noticed and causes a reload.
    ///
    /// A pipe can be read only once and does not change.
    package func firstState() async -> String {
        var status = stat()
        guard stat(self.loader.path, &status) == 0, status.st_mode & S_IFMT == S_IFREG else {
            return self.state
        }
        for _ in 0..<Self.externalRounds {
            let external = ExternalLoad(waits: false)
            guard let loaded = try? self.loadFiles(external, leavingOutIncompleteChannels: true) else {
                break
            }
            self.found.withLock { found in
                found.configuration = loaded.watchedFiles
                found.runbooks = (loaded.configuration?.runbookPaths ?? []) + self.runbooks
            }
            guard external.isPostponed else {
                break
            }
            await external.finish()
        }
        return self.state
    }

    /// The loads that fill the cache: for the layers in Consul, the values that they refer to, and the other secrets.
    private static let externalRounds = 4

    private func loadFiles(_ external: ExternalLoad, leavingOutIncompleteChannels: Bool) throws -> LoadedConfiguration {
        var loader = self.loader
        loader.sources.readExternal = external.reader
        guard let loaded = loader.load(leavingOutIncompleteChannels: leavingOutIncompleteChannels) else {
            throw LoadFailure.unusable
        }
        if let configuration = loaded.configuration {
            external.prefetch(for: configuration)
        }
        return loaded
    }

    package func adopt(_ configuration: SelfhealConfiguration) {
        self.log.adopt(configuration)
        ExternalSources.adopt(configuration, servingPlans: self.found.withLock { $0.plans })
        configuration.storePostgres.flatMap { try? PostgresURL($0) }?.adoptPassword()
    }

    /// Requests a reload of all files.
    package func requestReload() {
        self.found.withLock { $0.requests += 1 }
    }

    /// Keeps asking the sources of discovered nodes, and requests a reload when their answers change.
    package func keepDiscovering() async {
        while (try? await Task.sleep(for: .seconds(1), clock: .continuous)) != nil {
            if let discovery = self.found.withLock({ $0.discovery }),
                await self.loader.discovery.refresh(discovery)
            {
                self.requestReload()
            }
        }
    }

    private var discoveryProblems: [String] {
        self.found.withLock { $0.discovery }.map(self.loader.discovery.problems) ?? []
    }

    private var missingVoters: [String] {
        self.found.withLock { $0.discovery }.map(self.loader.discovery.missingVoters) ?? []
    }

    package var discoveryStatus: Daemon.DiscoveryStatus {
        Daemon.DiscoveryStatus(
            problems: { self.discoveryProblems },
            missingVoters: { self.missingVoters },
            takeDropped: { self.loader.discovery.takeDropped() }
        )
    }

    package var access: AccessRules? {
        self.found.withLock { $0.access }
    }

    /// A fingerprint that changes when a file or an external value changes, or a reload is requested.
    package var state: String {
        let found = self.found.withLock { $0 }
        // A runbook's tests determine whether it may start without approval.
        let files = found.configuration + found.runbooks + found.runbooks.compactMap(TestFiles.beside)
        return files.map { "\($0)\t\(TextFile.changeMark(of: $0))" }.joined(separator: "\n")
            + "\n\t\(found.requests) \(ExternalSources.generation)"
    }

    package func load() throws -> LoadedFiles {
        let configuration = try self.loadConfiguration()
        let runbooks = try self.runbooks(of: configuration)
        if let problem = self.log.prepare(configuration) {
            self.loader.report(problem)
            throw LoadFailure.system
        }
        return LoadedFiles(configuration: configuration, runbooks: runbooks)
    }

    /// Loads the configuration or reports its errors.
    ///
    /// In both cases, the files that it names become the watched files.
    private func loadConfiguration() throws -> SelfhealConfiguration {
        self.found.withLock { $0.access = nil }
        // A running daemon never waits for Vault or Consul.
        let external = ExternalLoad(waits: !self.found.withLock { $0.isWatching })
        let loaded = try self.loadFiles(external, leavingOutIncompleteChannels: false)
        guard !external.isPostponed else {
            throw ExternalLoad.Postponed()
        }
        self.found.withLock { found in
            found.configuration = loaded.watchedFiles
            found.access = loaded.access
            // An invalid file leaves the previous configuration in use.
            found.discovery = loaded.configuration == nil ? found.discovery : loaded.discovery
        }
        self.report(loaded.diagnostics, in: loaded.files)
        guard let configuration = loaded.configuration else {
            throw LoadFailure.invalid
        }
        try self.checkSchedule(configuration.backup)
        self.found.withLock { $0.loaded = (configuration, loaded.files.map(\.path)) }
        return configuration
    }

    /// Refuses a schedule whose key or credentials are missing, which would otherwise fail only when it is due.
    private func checkSchedule(_ settings: BackupSettings) throws {
        guard settings.schedule != nil else {
            return
        }
        do throws(BackupError) {
            _ = try settings.keys()
            _ = try BackupLocation(nil, settings: settings, environment: self.loader.sources.environment)
        } catch {
            self.loader.report("'disaster_recovery.backup' cannot be used: \(error)")
            throw LoadFailure.unusable
        }
    }

    private func report(_ diagnostics: [Diagnostic], in files: [SourceFile]) {
        if !diagnostics.isEmpty {
            self.loader.report(DiagnosticRenderer(files: files).render(diagnostics))
        }
    }

    /// Reports the diagnostics, and throws if one is an error.
    private func requireNoErrors(_ diagnostics: [Diagnostic], in files: [SourceFile]) throws {
        self.report(diagnostics, in: files)
        if diagnostics.hasErrors {
            throw LoadFailure.unusable
        }
    }

    package var backupInputs: Daemon.BackupInputs {
        Daemon.BackupInputs(environment: self.loader.sources.environment) {
            guard let (configuration, sources) = self.found.withLock({ $0.loaded }) else {
                return []
            }
            return BackupFiles.paths(of: configuration, readFrom: sources, runbooks: self.runbooks)
        }
    }

    // MARK: Runbooks

    /// Loads the configured runbooks.
    ///
    /// If any cannot be started automatically, reports all reasons and throws.
    private func runbooks(of configuration: SelfhealConfiguration) throws -> [Daemon.Runbook] {
        var loaded: [Daemon.Runbook] = []
        var names: [String] = []
        var isWrong = false
        let watched = configuration.watchedRunbooks.map(\.value) + self.runbooks
        for path in configuration.runbookPaths + self.runbooks {
            do {
                let served = try self.runbooks(at: path, isManual: !watched.contains(path), configuration)
                loaded += served
                names += served.prefix(1).map(\.plan.runbook)
            } catch let refusal as Refusal {
                self.loader.report("\(path): \(refusal.text)")
                isWrong = true
            } catch is LoadFailure {
                isWrong = true
            }
        }
        self.found.withLock { $0.runbooks = configuration.runbookPaths + self.runbooks }
        for name in Set(names) where names.count(where: { $0 == name }) > 1 {
            self.loader.report("two of the watched runbooks are called '\(name)'")
            isWrong = true
        }
        for text in WatchRules.problems(in: configuration.watch.maintenance, runbooks: names) {
            self.loader.report(text)
            isWrong = true
        }
        guard !isWrong else {
            if !self.found.withLock({ $0.isWatching }) {
                self.loader.report("the daemon cannot start until this is fixed")
            }
            throw LoadFailure.unusable
        }
        self.found.withLock { [plans = loaded.map(\.plan)] found in
            found.isWatching = true
            found.plans = plans
        }
        return loaded
    }

    private struct Refusal: Error {
        let text: String
    }

    /// Returns a runbook once for each monitor that watches it.
    private func runbooks(
        at path: String,
        isManual: Bool,
        _ configuration: SelfhealConfiguration
    ) throws -> [Daemon.Runbook] {
        let file = RunbookFile.load(path).variant(for: configuration)
        guard let written = file.plan else {
            self.report(file.diagnostics, in: file.files)
            throw LoadFailure.unusable
        }
        let settled = ResolvedPlan(written, by: configuration)
        let sources = Set(settled.diagnostics.map(\.span.path)).map {
            SourceFile(path: $0, text: TextFile.text(of: $0))
        }
        try self.requireNoErrors(settled.diagnostics, in: sources)
        let plan = settled.plan
        guard !isManual else {
            var runbook = Daemon.Runbook(plan: plan, parameters: [:], source: file.file.text)
            runbook.isManual = true
            return [runbook]
        }
        if let obstacle = WatchRules.obstacle(toWatching: plan, configuration) {
            throw Refusal(text: obstacle)
        }
        let asked = WatchRules.asked(plan, configuration.watch)
        let served = ServedClusters(of: asked, in: file, configuration)
        for omission in served.omissions {
            self.loader.report("\(path): \(omission)")
        }
        let values = plan.parameters.compactMap { parameter in parameter.defaultValue.map { (parameter.name, $0) } }
        return try served.configurations.map { configuration in
            let mismatches = RunbookFit.mismatches(of: asked, in: file, requestedBy: Engine.daemonName, configuration)
            try self.requireNoErrors(mismatches, in: file.files)
            var runbook = Daemon.Runbook(
                plan: plan,
                parameters: Dictionary(uniqueKeysWithValues: values),
                source: file.file.text,
                objection: plan.autonomy == .automatic ? self.objection(to: plan, at: path, configuration) : nil
            )
            let isSpanning = configuration.hasSeveralClusters && plan.spansClusters
            runbook.scope = isSpanning ? .spanning : .cluster(configuration.inventory.home)
            return runbook
        }
    }

    /// Returns the reason why an automatic runbook needs approval, if any.
    ///
    /// The runbook is simulated whenever it or its tests change.
    private func objection(to plan: Plan, at path: String, _ configuration: SelfhealConfiguration) -> String? {
        let tests = TestFiles.beside(path).flatMap { TextFile.exists($0) ? $0 : nil }
        let inventory = configuration.inventory(for: plan)
        let key = "\(plan.digest) \(tests.map(TextFile.changeMark) ?? "") \(inventory.nodes.map(\.name.text))"
        if let known = self.found.withLock({ $0.trials[key] }) {
            return known
        }
        let objection = UnattendedStart.objection(to: plan, tests: tests, in: inventory)
        if let objection {
            self.loader.report(
                "\(path): starts need approval despite 'autonomy: automatic', because \(objection)"
            )
        }
        self.found.withLock { $0.trials[key] = .some(objection) }
        return objection
    }

}

extension LoadedConfiguration {
    /// The files whose change causes a reload, which include the listener's certificates.
    fileprivate var watchedFiles: [String] {
        self.sought + (self.configuration?.http?.tls?.files ?? [])
    }
}

extension SelfhealConfiguration {
    fileprivate var runbookPaths: [String] {
        (self.watchedRunbooks + self.manualRunbooks).map(\.value)
    }
}
