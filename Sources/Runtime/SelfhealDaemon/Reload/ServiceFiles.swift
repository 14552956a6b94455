// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ExternalSources
import Glibc
import NodeDiscovery
import PostgresClient
package import ProjectFiles
import RunPlan
import RunVocabulary
import RunbookSource
package import SelfhealConfiguration
import Synchronization
import WatchSettings

/// The daemon's input files: the configuration and the runbooks that it may start.
package final class ServiceFiles: ReloadSource {
    private struct State {
        /// The change mark of each watched path, taken before the file was read; missing files are watched too.
        var marks: [String: String] = [:]
        var requests = 0
        /// The requests and the generation of external values when the last load began, or `nil` before the first.
        var loadedCounts: [Int]?
        /// The configuration that was last loaded without errors, and the files that it was read from.
        var loaded: (configuration: SelfhealConfiguration, sources: [String])?
        var discovery: Discovery?
        var trials: ServedRunbooks.Trials = [:]
        /// The time since which git has been changing a checkout, or `nil`.
        var busySince: ContinuousClock.Instant?

        var counts: [Int] { [self.requests, ExternalSources.generation] }
    }

    /// The loads that fill the cache: for the layers in Consul, the values that they refer to, and the other secrets.
    private static let externalRounds = 4
    /// The time for which a reload waits for git, before it reports that it cannot apply a change.
    private static let gitPatience = Duration.seconds(60)
    /// The seconds for which a starting daemon waits for git.
    private static let startingPatience = 10

    private let loader: ConfigurationLoader
    private let runbooks: [String]
    private let log: any LogDestination
    private let state = Mutex(State())

    /// `runbooks` are watched in addition to those in the configuration.
    package init(loader: ConfigurationLoader, runbooks: [String], log: any LogDestination) {
        self.loader = loader
        self.runbooks = runbooks
        self.log = log
    }

    package var path: String {
        self.loader.path
    }

    // MARK: Changes

    package var pendingChange: String? {
        let (marks, counts, loadedCounts) = self.state.withLock { ($0.marks, $0.counts, $0.loadedCounts) }
        let changed = marks.compactMap { path, old -> String? in
            let new = ChangeMark.of(path)
            return new == old ? nil : "\(path) \(new)"
        }
        return changed.isEmpty && counts == loadedCounts ? nil : "\(changed.sorted()) \(counts)"
    }

    /// Requests a reload of all files.
    package func requestReload() {
        self.state.withLock { $0.requests += 1 }
    }

    /// Keeps asking the sources of discovered nodes, and requests a reload when their answers change.
    package func keepDiscovering() async {
        while (try? await Task.sleep(for: .seconds(1), clock: .continuous)) != nil {
            if let discovery = self.discovery, await self.loader.discovery.refresh(discovery) {
                self.requestReload()
            }
        }
    }

    private var discovery: Discovery? {
        self.state.withLock { $0.discovery }
    }

    package var discoveryStatus: Daemon.DiscoveryStatus {
        Daemon.DiscoveryStatus(
            problems: { self.discovery.map(self.loader.discovery.problems) ?? [] },
            missingVoters: { self.discovery.map(self.loader.discovery.missingVoters) ?? [] },
            takeDropped: { self.loader.discovery.takeDropped() }
        )
    }

    package var backupInputs: Daemon.BackupInputs {
        Daemon.BackupInputs(environment: self.loader.sources.environment) {
            guard let (configuration, sources) = self.state.withLock({ $0.loaded }) else {
                return []
            }
            return BackupFiles.paths(of: configuration, readFrom: sources, runbooks: self.runbooks)
        }
    }

    // MARK: Loading

    /// Loads the files of a starting daemon, which waits for Vault and Consul.
    ///
    /// - Throws: ``LoadFailure``, after the errors have been reported.
    package func loadFirst() async throws -> LoadedFiles {
        let checkout = Checkout(containing: TextFile.directory(of: self.loader.path))
        for _ in 0..<Self.startingPatience where checkout?.busyMark != nil {
            try await Task.sleep(for: .seconds(1), clock: .continuous)
        }
        var status = stat()
        // A pipe can be read only once.
        let isRegular = stat(self.loader.path, &status) == 0 && status.st_mode & S_IFMT == S_IFREG
        for _ in 0..<Self.externalRounds where isRegular {
            var loader = self.loader
            let external = ExternalLoad(waits: false)
            loader.sources.readExternal = external.reader
            loader.load(leavingOutIncompleteChannels: true).flatMap { $0.configuration ?? $0.partial }.map(
                external.prefetch
            )
            guard external.isPostponed else {
                break
            }
            await external.finish()
        }
        return try self.load(after: nil)
    }

    /// Loads everything, and postpones a reload that may have seen half of a change.
    package func load(after previous: LoadedFiles?) throws -> LoadedFiles {
        guard previous != nil else {
            return try self.read(after: nil)
        }
        try self.waitForGit()
        let result = Result { try self.read(after: previous) }
        let marks = self.state.withLock { $0.marks }
        guard marks.allSatisfy({ ChangeMark.of($0.key) == $0.value }) else {
            throw ExternalLoad.Postponed()
        }
        if self.busyMark != nil {
            self.requestReload()
            throw ExternalLoad.Postponed()
        }
        return try result.get()
    }

    private var busyMark: String? {
        self.state.withLock { $0.marks }.keys.compactMap { ChangeMark.checkout(of: $0)?.busyMark }.first
    }

    /// Postpones a reload while git changes a checkout, and refuses it if that takes too long.
    private func waitForGit() throws {
        let mark = self.busyMark
        let since = self.state.withLock { state in
            state.busySince = mark == nil ? nil : state.busySince ?? .now
            return state.busySince
        }
        guard let mark, let since else {
            return
        }
        guard ContinuousClock.now - since >= Self.gitPatience else {
            throw ExternalLoad.Postponed()
        }
        self.renewMarks()
        var failure = LoadFailure(
            .unusable,
            "git has not finished a change of the checkout; finish it, or remove \(mark)"
        )
        // A person who was removed must lose access all the same.
        let reader = InputReader { _ in }
        failure.access = reader.configuration(from: self.loader)?.access
        failure.inputs = reader.inputs
        throw failure
    }

    private func renewMarks() {
        self.state.withLock { state in
            state.loadedCounts = state.counts
            for path in state.marks.keys {
                state.marks[path] = ChangeMark.of(path)
            }
        }
    }

    private func read(after previous: LoadedFiles?) throws -> LoadedFiles {
        // Whatever fails, the files that were watched stay watched, and a change during the load causes another one.
        let read = Mutex<Set<String>>([])
        self.renewMarks()
        let watch: @Sendable (String) -> Void = { path in
            if read.withLock({ $0.insert(path).inserted }) {
                self.state.withLock { $0.marks[path] = ChangeMark.of(path) }
            }
        }
        watch(ChangeMark.checkout(containing: TextFile.directory(of: self.loader.path)))
        let reader = InputReader(willRead: watch)
        var loader = self.loader
        // A running daemon never waits for Vault or Consul.
        let external = ExternalLoad(waits: previous == nil)
        loader.sources.readExternal = external.reader
        guard let loaded = reader.configuration(from: loader) else {
            throw LoadFailure(.unusable, "\(self.loader.path) cannot be read")
        }
        let configuration = loaded.configuration ?? loaded.partial
        configuration.map(external.prefetch)
        guard !external.isPostponed else {
            throw ExternalLoad.Postponed()
        }
        for path in configuration?.http?.tls?.files ?? [] {
            _ = reader.read(path)
        }
        do {
            var files = try self.files(of: loaded, after: previous, willRead: watch)
            files.access = loaded.access
            files.snapshot.configuration = reader.inputs
            let paths = read.withLock { $0 }
            self.state.withLock { $0.marks = $0.marks.filter { paths.contains($0.key) } }
            return files
        } catch {
            var failure = error
            failure.access = loaded.access
            failure.inputs = reader.inputs
            throw failure
        }
    }

    private func files(
        of loaded: LoadedConfiguration,
        after previous: LoadedFiles?,
        willRead: @escaping @Sendable (String) -> Void
    ) throws(LoadFailure) -> LoadedFiles {
        self.report(loaded.diagnostics, in: loaded.files)
        let usable = try UsableConfiguration(loaded, after: previous, from: self.loader)
        let configuration = usable.configuration
        self.remember(loaded, configuration)
        if configuration.backup.refusal != nil {
            (loaded.configuration ?? loaded.partial)?.backup.keyFile.map(willRead)
        }
        var served = ServedRunbooks(
            for: configuration,
            trials: self.state.withLock { $0.trials },
            report: self.loader.report
        )
        served.revisions = Revisions(configuration: loaded.files, at: self.loader.path)
        served.rejections = usable.rejections
        do {
            let versions = previous?.snapshot.runbooks ?? LastServed(of: configuration).read()
            try served.load(
                adding: self.runbooks,
                previous: versions,
                rejected: previous?.snapshot.rejections,
                willRead: willRead
            )
        } catch {
            if previous == nil {
                self.loader.report("the daemon cannot start until this is fixed")
            }
            throw error
        }
        self.state.withLock { [trials = served.trials] in $0.trials = trials }
        var files = LoadedFiles(configuration: configuration, runbooks: served.runbooks)
        self.report(WatchRules.unknownFixedRunbooks(configuration, among: files.runbooks.map(\.plan)), in: loaded.files)
        if let problem = self.log.prepare(configuration) {
            self.loader.report(problem)
            throw LoadFailure(.system, "\(self.loader.path): \(problem)")
        }
        files.snapshot.runbooks = served.versions
        files.snapshot.rejections = served.rejections
        files.snapshot.hasBrokenCheckout = served.hasBrokenCheckout ? true : nil
        return files
    }

    /// Loads the files that were in effect before the daemon restarted itself, without reading any.
    ///
    /// Returns `nil` if the program has been upgraded and no longer accepts them.
    package func restore(_ snapshot: FileSnapshot) -> LoadedFiles? {
        let withdrawals = snapshot.withdrawals.map {
            InputReader(replaying: $0).configuration(from: self.loader)?.access
        }
        guard let loaded = InputReader(replaying: snapshot.configuration).configuration(from: self.loader),
            var configuration = try? UsableConfiguration(loaded, after: nil, from: self.loader).configuration
        else {
            return nil
        }
        self.remember(loaded, configuration)
        var served = ServedRunbooks(for: configuration, report: self.loader.report)
        for version in snapshot.runbooks {
            guard served.restore(version) else {
                return nil
            }
        }
        for rules in withdrawals {
            guard let rules else {
                return nil
            }
            configuration = configuration.withdrawingAccess(notIn: rules)
        }
        // The TLS libraries take paths, and the files on disk may be the ones that were refused.
        func copy(_ path: String) -> String {
            snapshot.configuration.files[path].flatMap { MemoryFile(Array($0.utf8))?.path } ?? path
        }
        if var tls = configuration.http?.tls {
            (tls.certificate, tls.key) = (copy(tls.certificate), copy(tls.key))
            tls.clientAuthorities = tls.clientAuthorities.map(copy)
            configuration.http?.tls = tls
        }
        var files = LoadedFiles(configuration: configuration, runbooks: served.runbooks)
        files.snapshot = snapshot
        return files
    }

    package func adopt(_ files: LoadedFiles) {
        self.log.adopt(files.configuration)
        ExternalSources.adopt(files.configuration, servingPlans: files.runbooks.map(\.plan))
        files.configuration.storePostgres.flatMap { try? PostgresURL($0) }?.adoptPassword()
    }

    package func keepForNextStart(_ files: LoadedFiles) {
        if let problem = LastServed(of: files.configuration).write(files.snapshot.runbooks) {
            self.loader.report("warning: \(problem)")
        }
    }

    /// Returns as much of the configuration as has no errors, from the files of a failed load or else from the disk.
    package func configurationForPaging(after failure: LoadFailure?) -> SelfhealConfiguration? {
        let loader = ConfigurationLoader(
            path: self.loader.path,
            sources: self.loader.sources,
            discovery: self.loader.discovery
        ) { _ in }
        let reader = failure.map { InputReader(replaying: $0.inputs) } ?? InputReader { _ in }
        func usable(_ loaded: LoadedConfiguration?) -> SelfhealConfiguration? {
            (loaded?.configuration ?? loaded?.partial).flatMap { $0.daemonChannels.isEmpty ? nil : $0 }
        }
        let whole = reader.configuration(from: loader, isForPaging: true)
        guard whole?.configuration == nil, usable(whole) == nil else {
            return usable(whole)
        }
        // A mistake in the YAML hides the whole file, so each section is left out in turn.
        for rest in reader.inputs.files[loader.path]?.withoutEachSection ?? [] {
            let loaded = InputReader { _ in }.configuration(from: loader, isForPaging: true, mainText: rest)
            if let configuration = usable(loaded) { return configuration }
        }
        return nil
    }

    private func remember(_ loaded: LoadedConfiguration, _ configuration: SelfhealConfiguration) {
        self.state.withLock { state in
            state.discovery = loaded.discovery
            state.loaded = (configuration, loaded.files.map(\.path))
        }
    }

    private func report(_ diagnostics: [Diagnostic], in files: [SourceFile]) {
        if !diagnostics.isEmpty {
            self.loader.report(DiagnosticRenderer(files: files).render(diagnostics))
        }
    }
}

extension String {
    /// A YAML text once without each of its top-level keys.
    fileprivate var withoutEachSection: [String] {
        let lines = self.split(omittingEmptySubsequences: false, whereSeparator: \.isNewline)
        let starts = lines.indices.filter { lines[$0].first?.isLetter == true }
        return zip(starts, starts.dropFirst() + [lines.count]).map {
            (lines[..<$0] + lines[$1...]).joined(separator: "\n")
        }
    }
}
