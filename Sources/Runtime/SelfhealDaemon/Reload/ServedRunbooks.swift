// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Monitoring
import ProjectFiles
import RunPlan
import RunVocabulary
import RunbookLanguage
import RunbookSource
import SelfhealConfiguration
import SelfhealEngine
import WatchSettings

/// Loads the runbooks of one configuration, and checks that the daemon can serve them.
struct ServedRunbooks {
    /// The results of simulating automatic runbooks, keyed by their input.
    typealias Trials = [String: String?]

    private struct Rejection: Error {
        /// The first error, with the line to change and the fix.
        let reason: String
    }

    private struct Entry {
        let version: FileSnapshot.Runbook
        /// The plan as it is written, without any cluster's settings.
        let plan: Plan
        let source: String
        let files: [SourceFile]
    }

    private let configuration: SelfhealConfiguration
    private let report: (String) -> Void
    private let knownTrials: Trials
    private var entries: [Entry] = []
    var revisions: Revisions?
    /// The trials that this load has used.
    private(set) var trials: Trials = [:]
    /// One description for each runbook that keeps its previous version, is left out, or has a trigger that never fires.
    var rejections: [String] = []
    private(set) var hasBrokenCheckout = false

    init(for configuration: SelfhealConfiguration, trials: Trials = [:], report: @escaping (String) -> Void) {
        self.configuration = configuration
        self.knownTrials = trials
        self.report = report
    }

    var versions: [FileSnapshot.Runbook] {
        self.entries.map(\.version)
    }

    /// Each runbook, once for each monitor that watches it, and for each cluster with its own values that only starts it.
    var runbooks: [Daemon.Runbook] {
        self.entries.flatMap { entry -> [Daemon.Runbook] in
            let clusters = self.configuration.clusters(listing: entry.version.path)
            return (self.watchedCopies(of: entry) + self.manualCopies(of: entry)).map { copy in
                var copy = copy
                (copy.revision, copy.clusters) = (entry.version.revision, entry.plan.spansClusters ? nil : clusters)
                copy.files = entry.files
                return copy
            }
        }
    }

    private func watchedCopies(of entry: Entry) -> [Daemon.Runbook] {
        let isSpanning = self.configuration.hasSeveralClusters && entry.plan.spansClusters
        return entry.version.placements.map { placement in
            let plan = WatchRules.effective(entry.plan, in: self.cluster(of: placement))
            var runbook = Daemon.Runbook(plan: plan, parameters: [:], source: entry.source)
            for parameter in plan.parameters {
                runbook.parameters[parameter.name] = parameter.defaultValue
            }
            // The site may have chosen `automatic` while a previous version stays in use.
            let isUntried = plan.autonomy == .automatic && (placement.autonomy ?? entry.plan.autonomy) != .automatic
            runbook.objection = isUntried ? "its file has errors, so it could not be simulated" : placement.objection
            runbook.scope = isSpanning ? .spanning : .cluster(placement.clusterKey)
            return runbook
        }
    }

    private func manualCopies(of entry: Entry) -> [Daemon.Runbook] {
        func copy(in cluster: SelfhealConfiguration, isOwn: Bool) -> Daemon.Runbook {
            var runbook = Daemon.Runbook(
                plan: ResolvedPlan(entry.plan, by: cluster).plan,
                parameters: [:],
                source: entry.source
            )
            (runbook.isManual, runbook.isForOneCluster, runbook.scope) = (true, isOwn, .cluster(cluster.inventory.home))
            return runbook
        }
        guard self.configuration.differsByCluster, !entry.plan.spansClusters else {
            return entry.version.isManual ? [copy(in: self.configuration, isOwn: false)] : []
        }
        let names = self.configuration.clusters(listing: entry.version.path, isWatched: false)
        return self.configuration.perCluster.filter { cluster in
            let isListed =
                names?.contains(cluster.inventory.clusterName)
                ?? (!cluster.isUndeclared || !entry.plan.selectsOwnNodes)
            return isListed && !entry.version.placements.contains { $0.clusterKey == cluster.inventory.home }
        }.map { copy(in: $0, isOwn: true) }
    }

    private func cluster(of placement: FileSnapshot.Placement) -> SelfhealConfiguration {
        self.configuration.seen(by: .cluster(placement.clusterKey))
    }

    /// Loads the configured runbooks and those in `more` from their files, and reports their errors.
    ///
    /// A runbook that has an error keeps its `previous` version or is left out. At a reload, the error is fatal if the
    /// configuration cannot be used with that version either, or if the file is in a git checkout, whose files change
    /// together. `rejected` has the rejections that are in effect, which are not fatal again. It is `nil` at a start,
    /// where an error in a runbook is never fatal, because there is no earlier configuration to keep.
    mutating func load(
        adding more: [String],
        previous: [FileSnapshot.Runbook]?,
        rejected: [String]?,
        willRead: @escaping @Sendable (String) -> Void
    ) throws(LoadFailure) {
        let isStart = rejected == nil
        let watched = Set(self.configuration.watchedRunbooks.map(\.value) + more)
        var seen: Set<String> = []
        let listed = (self.configuration.watchedRunbooks + self.configuration.manualRunbooks).map(\.value)
        let paths = (listed + more).filter { seen.insert($0).inserted }
        var results: [(path: String, result: Result<Entry, Rejection>)] = []
        for path in paths {
            do {
                results.append((path, .success(try self.read(path, isManual: !watched.contains(path), willRead))))
            } catch {
                results.append((path, .failure(error)))
            }
        }
        // A runbook that is in effect keeps its name, so a copy or an edit that takes the name is the one to reject.
        let names = Dictionary(results.map { ($0.path, try? $0.result.get().version.name) }) { first, _ in first }
        let kept = (previous ?? []).filter { old in names[old.path].map { ($0 ?? old.name) == old.name } ?? false }
        var owners = Dictionary(kept.map { ($0.name, $0.path) }) { first, _ in first }
        var errors: [String] = []
        var isComplete = self.rejections.isEmpty
        for (path, result) in results {
            let reason: String
            switch result {
            case .failure(let rejection): reason = rejection.reason
            case .success(let entry):
                let name = entry.version.name
                guard let owner = owners[name], owner != path else {
                    self.entries.append(entry)
                    owners[name] = isStart ? path : owners[name]
                    continue
                }
                reason =
                    self.rejection(of: path, "the runbook in \(owner) is also called '\(name)'; rename one of them")
                    .reason
            }
            let isInCheckout = self.revisions?.checkout(ofRunbook: path) != nil
            let old = previous?.first { $0.path == path && $0.isManual != watched.contains(path) }
            let isKept = old.map { isStart ? self.resume($0) : self.restore($0) } == true
            let rejection = "\(reason) (\(isKept ? "the previous one stays in use" : "it is not loaded"))"
            if rejected?.contains(rejection) == false, isInCheckout || old != nil && !isKept {
                errors.append(reason)
            }
            isComplete = isComplete && isKept && !isStart
            self.hasBrokenCheckout = self.hasBrokenCheckout || isInCheckout
            self.rejections.append(rejection)
        }
        self.reportSilentTriggers()
        for text in self.conflicts(checkingNames: isComplete) {
            self.report(text)
            errors.append(text)
        }
        if let first = errors.first {
            throw LoadFailure(.unusable, first)
        }
    }

    /// Adds a version that was accepted earlier, and returns whether the configuration can be used with it.
    ///
    /// It is not compared with the nodes and approvers again.
    mutating func restore(_ version: FileSnapshot.Runbook) -> Bool {
        let file = InputReader(replaying: version.inputs).runbook(at: version.path).supplied(by: self.configuration)
        guard let plan = file.plan, !WatchRules.valueProblems(of: plan, at: version.path, self.configuration).hasErrors,
            WatchRules.obstacle(toWatching: plan, in: version.placements.map(self.cluster)) == nil
        else {
            return false
        }
        self.entries.append(Entry(version: version, plan: plan, source: file.file.text, files: file.files))
        return true
    }

    /// Adds a version that an earlier daemon has served, if it passes today's checks, in the clusters that there are now.
    private mutating func resume(_ version: FileSnapshot.Runbook) -> Bool {
        var version = version
        if !version.isManual {
            let file = InputReader(replaying: version.inputs).runbook(at: version.path)
            var quiet = ServedRunbooks(for: self.configuration, trials: self.trials) { _ in }
            guard let plan = file.plan, let placements = try? quiet.placements(of: plan, in: file, at: version.path)
            else {
                return false
            }
            // The stored placements have the results of this version's own tests.
            let homes = self.configuration.clusters.map(\.home)
            if !version.placements.allSatisfy({ homes.contains($0.clusterKey) }) {
                version.placements = placements
            }
        }
        return self.restore(version)
    }

    /// A runbook stays loaded despite a trigger that never fires, so that its other triggers still work.
    private mutating func reportSilentTriggers() {
        for entry in self.entries {
            let clusters = entry.version.placements.map(self.cluster)
            if let error = SilentTriggers.error(of: entry.plan, at: entry.version.path, in: clusters) {
                self.report(error.locatedTextWithHelp)
                self.rejections.append(error.locatedTextWithHelp)
            }
        }
    }

    /// Without `checkingNames`, a maintenance window or `watch.autonomy` may name a runbook that is left out.
    private func conflicts(checkingNames: Bool) -> [String] {
        let (names, windows) = (self.entries.map(\.version.name), self.configuration.watch.maintenance)
        let repeated = Dictionary(grouping: names) { $0 }.filter { $0.value.count > 1 }.keys.sorted()
        let duplicates = repeated.map { "two of the watched runbooks are called '\($0)'" }
        guard checkingNames else {
            return duplicates + WatchRules.problems(in: windows, runbooks: windows.flatMap { $0.runbooks ?? [] })
        }
        let watched = self.entries.filter { !$0.version.isManual }.map(\.plan)
        return duplicates + WatchRules.problems(in: windows, runbooks: names)
            + WatchRules.ineffectiveAutonomy(self.configuration, among: watched).map(\.locatedTextWithHelp)
    }

    private mutating func read(
        _ path: String,
        isManual: Bool,
        _ willRead: @escaping @Sendable (String) -> Void
    ) throws(Rejection) -> Entry {
        // A runbook's tests determine whether it may start without approval.
        TestFiles.beside(path).map(willRead)
        (self.revisions?.directory(ofRunbook: path)).map { willRead(ChangeMark.checkout(containing: $0)) }
        let reader = InputReader(willRead: willRead)
        let file = reader.runbook(at: path).supplied(by: self.configuration)
        guard let written = file.plan else {
            try self.requireNoErrors(file.diagnostics, in: file.files, of: path)
            throw self.rejection(of: path, "it is not a runbook")
        }
        file.warningSummary.map(self.report)
        let problems = WatchRules.valueProblems(of: written, at: path, self.configuration)
        let sources = Set(problems.map(\.span.path)).map {
            SourceFile(path: $0, text: TextFile.text(of: $0))
        }
        try self.requireNoErrors(problems, in: sources, of: path)
        let version = FileSnapshot.Runbook(
            path: path,
            name: written.runbook,
            isManual: isManual,
            inputs: reader.inputs,
            placements: isManual ? [] : try self.placements(of: written, in: file, at: path),
            revision: self.revisions?.revision(ofRunbook: path, texts: reader.inputs.files)
        )
        return Entry(version: version, plan: written, source: file.file.text, files: file.files)
    }

    private mutating func placements(
        of plan: Plan,
        in file: RunbookFile,
        at path: String
    ) throws(Rejection) -> [FileSnapshot.Placement] {
        let served = ServedClusters(of: plan, in: file, self.configuration)
        if let obstacle = WatchRules.obstacle(toWatching: plan, in: served.configurations) {
            throw self.rejection(of: path, obstacle)
        }
        for omission in served.omissions {
            self.report("\(path): \(omission)")
        }
        var placements: [FileSnapshot.Placement] = []
        for cluster in served.configurations {
            let (plan, asked) = (WatchRules.effective(plan, in: cluster), WatchRules.asked(plan, in: cluster))
            let mismatches = RunbookFit.mismatches(of: asked, in: file, requestedBy: Engine.daemonName, cluster)
            try self.requireNoErrors(mismatches, in: file.files, of: path)
            let usesEvidence = cluster.watch.repairsUnattended && plan.triggers.contains { $0.objection != nil }
            let objection =
                plan.autonomy == .automatic || usesEvidence ? self.objection(to: plan, at: path, cluster) : nil
            placements.append(
                FileSnapshot.Placement(
                    clusterKey: cluster.inventory.home,
                    objection: objection,
                    autonomy: plan.autonomy
                )
            )
        }
        return placements
    }

    /// Returns the reason why an automatic runbook needs approval, if any.
    ///
    /// The runbook is simulated whenever it or its tests change.
    private mutating func objection(to plan: Plan, at path: String, _ cluster: SelfhealConfiguration) -> String? {
        let tests = TestFiles.beside(path).flatMap { TextFile.exists($0) ? $0 : nil }
        let inventory = cluster.inventory(for: plan)
        let key = "\(plan.digest) \(tests.map(TextFile.changeMark) ?? "") \(inventory.nodes.map(\.name.text))"
        if let known = self.knownTrials[key] {
            self.trials[key] = .some(known)
            return known
        }
        let objection = UnattendedStart.objection(to: plan, tests: tests, in: inventory)
        if let objection {
            self.report(
                "\(path): starts need approval despite \(plan.autonomy == .automatic ? "'autonomy: automatic'" : "'unattended_repairs'"), because \(objection)"
            )
        }
        self.trials[key] = .some(objection)
        return objection
    }

    private func rejection(of path: String, _ problem: String) -> Rejection {
        self.report("\(path): \(problem)")
        return Rejection(reason: "\(self.listing(of: path))\(path): \(problem)")
    }

    /// Returns the line that lists a runbook, as a prefix for an error that has no line which the user can change.
    private func listing(of path: String) -> String {
        self.configuration.listing(of: path).map { "\($0.fileAndLine): " } ?? ""
    }

    /// Reports the diagnostics of the runbook at `path`, and throws if one is an error.
    private func requireNoErrors(_ diagnostics: [Diagnostic], in files: [SourceFile], of path: String) throws(Rejection)
    {
        if !diagnostics.isEmpty {
            self.report(DiagnosticRenderer(files: files).render(diagnostics))
        }
        if let error = diagnostics.first(where: { $0.severity == .error }) {
            let hasLine = !error.span.isWholeFile && BuiltinPath.name(in: error.span.path) == nil
            let runbook = error.span.path == path ? "" : "\(path): "
            throw Rejection(reason: (hasLine ? "" : self.listing(of: path)) + runbook + error.locatedTextWithHelp)
        }
    }
}
