// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import Doctor
import Escalations
import Monitoring
package import RunPlan
import RunVocabulary
import RunbookCompiler
package import RunbookSource
package import SelfhealConfiguration
import SelfhealEngine
package import WatchSettings

/// Checks whether runbooks can be monitored.
///
/// `serve` monitors nothing if a check fails, and other commands run the same checks in advance.
package enum WatchRules {
    /// Returns the plan with the settings, names and autonomy that apply in the selected cluster.
    package static func effective(_ plan: Plan, in cluster: SelfhealConfiguration) -> Plan {
        var plan = ResolvedPlan(plan, by: cluster).plan
        plan.autonomy =
            cluster.watch.chosenAutonomy(of: plan.runbook, in: cluster.inventory.clusterName) ?? plan.autonomy
        return plan
    }

    /// Returns the problems of the settings and parameters that the configuration gives a runbook, in each of its clusters.
    package static func valueProblems(
        of plan: Plan,
        at path: String,
        _ configuration: SelfhealConfiguration
    ) -> [Diagnostic] {
        let listing = configuration.listing(of: path) ?? .wholeFile(path)
        if let error = SupersededFailover.problem(of: plan, in: configuration, at: listing) {
            return [error]
        }
        let names = configuration.clusters(listing: path)
        let clusters = configuration.differsByCluster ? configuration.perCluster : [configuration]
        var seen: Set<Diagnostic> = []
        return clusters.filter { names?.contains($0.inventory.clusterName) ?? true }
            .flatMap { ResolvedPlan(plan, by: $0).diagnostics }.filter { seen.insert($0).inserted }
    }

    /// Returns the first reason that the plan cannot be watched in one of these clusters.
    package static func obstacle(toWatching plan: Plan, in clusters: [SelfhealConfiguration]) -> String? {
        clusters.compactMap { self.obstacle(toWatching: self.effective(plan, in: $0), $0) }.first
    }

    private static func obstacle(toWatching plan: Plan, _ configuration: SelfhealConfiguration) -> String? {
        if let obstacle = plan.monitoringObstacle(configuration.watch) {
            return obstacle
        }
        if configuration.isUndeclared, let own = plan.allSelections.first(where: { $0.cluster == nil }) {
            return
                "'\(own.name)' selects from the default cluster, and there is none; select its nodes under 'targets' "
                + "with 'cluster': \"*\", or one of \(configuration.declaredClusters.joined(separator: ", "))"
        }
        // A refused listener is reported on its own, and the runbook's other triggers still work.
        guard configuration.listenerRefusal == nil,
            let deaf = plan.alerts?.first(where: { !self.hears($0, configuration) })
        else {
            return nil
        }
        return deaf.kind == .alert
            ? "'\(deaf.text)' cannot be received; add 'http: { listen: \"127.0.0.1:9480\", alertmanager: { token: … } }'"
            : "'\(deaf.text)' cannot be received; add 'http: { webhooks: { \(deaf.name): { token: … } } }'"
    }

    private static func hears(_ alert: PlanAlert, _ configuration: SelfhealConfiguration) -> Bool {
        switch alert.kind {
        case .cron: true
        case .alert: configuration.http?.alertmanager != nil
        case .webhook: configuration.http?.webhooks.contains { $0.name == alert.name } ?? false
        }
    }

    /// Returns the plan with its entry gate, so that the approvers and channels under `watch:` are validated like the
    /// runbook's own.
    package static func asked(_ plan: Plan, in cluster: SelfhealConfiguration) -> Plan {
        let (plan, watch) = (self.effective(plan, in: cluster), cluster.watch)
        return plan.autonomy == .observe || watch.entryApprovers.isEmpty
            ? plan
            : plan.asking(
                watch.entryApprovers,
                for: watch.approvalTimeout,
                notifying: watch.channels,
                because: "May it start?"
            )
    }

    /// Returns an error for each name under `watch.autonomy` that would have no effect.
    ///
    /// `plans` are those of the watched runbooks, if the caller has them. A runbook that cannot be read is reported by its
    /// own check, and may be the one that is named.
    package static func ineffectiveAutonomy(
        _ configuration: SelfhealConfiguration,
        among plans: [Plan]? = nil
    ) -> [Diagnostic] {
        guard !configuration.autonomyNames.isEmpty else {
            return []
        }
        let watched =
            plans
            ?? configuration.watchedRunbooks.compactMap {
                RunbookFile.load($0.value).plan
            }
        let isComplete = plans != nil || watched.count == configuration.watchedRunbooks.count
        return configuration.autonomyNames.flatMap { names -> [Diagnostic] in
            guard let plan = watched.first(where: { $0.runbook == names.runbook.value }) else {
                return isComplete ? [.autonomyOfUnwatchedRunbook(names.runbook, known: watched.map(\.runbook))] : []
            }
            return names.clusters
                .filter {
                    !plan.isWatchedInEachCluster && !configuration.differsByCluster
                        && $0.value != configuration.clusters[0].clusterName
                }
                .map { .autonomyOfSiteWideRunbook(plan.runbook, in: $0) }
        }
    }

    /// Returns a problem for each unknown name in a maintenance window.
    ///
    /// Such a window would silently suppress nothing.
    package static func problems(in windows: [MaintenanceWindow], runbooks: [String]) -> [String] {
        windows.flatMap { window -> [String] in
            let zone = SystemZones.knows(window.timezone) ? [] : ["unknown time zone '\(window.timezone)'"]
            let unexpectedOnes = (window.runbooks ?? []).filter { !runbooks.contains($0) }
            return (zone + unexpectedOnes.map { "no runbook '\($0)' is watched" }).map {
                "'watch: { maintenance: … }': \($0)"
            }
        }
    }

    /// Adds diagnostics for unknown names in maintenance windows, as far as this machine and the runbook files can
    /// determine.
    ///
    /// A runbook that cannot be read is reported by its own check, and may be the one that a window names.
    package static func withMaintenanceChecked(_ loaded: LoadedConfiguration) -> LoadedConfiguration {
        var loaded = loaded
        for zone in loaded.windowNames.zones where !SystemZones.knows(zone.value) {
            loaded.diagnostics.append(.unknownConfiguredZone(zone.value, at: zone.span))
        }
        if let configuration = loaded.configuration, !loaded.windowNames.runbooks.isEmpty {
            let plans = configuration.watchedRunbooks.map { RunbookFile.load($0.value).plan }
            let names = plans.compactMap { $0?.runbook }.sorted()
            for runbook in loaded.windowNames.runbooks where !names.contains(runbook.value) && !plans.contains(nil) {
                loaded.diagnostics.append(.unwatchedWindowRunbook(runbook.value, known: names, at: runbook.span))
            }
        }
        loaded.diagnostics = loaded.diagnostics.inSourceOrder()
        if loaded.diagnostics.hasErrors {
            loaded.configuration = nil
        }
        return loaded
    }

    /// Adds a diagnostic for every configured runbook that `serve` would refuse to monitor, and for a refused store.
    package static func withRunbooksChecked(_ loaded: LoadedConfiguration) -> LoadedConfiguration {
        guard let configuration = loaded.configuration else {
            return loaded
        }
        var loaded = loaded
        for path in configuration.watchedRunbooks {
            let found = self.diagnostics(ofWatching: path, configuration, loaded.incomplete)
            loaded.diagnostics += found.filter { !loaded.diagnostics.contains($0) }
        }
        var owners: [String: String] = [:]
        for (index, path) in (configuration.watchedRunbooks + configuration.manualRunbooks).enumerated() {
            let file = RunbookFile.load(path.value).supplied(by: configuration)
            if let name = file.plan?.runbook, let owner = owners.updateValue(path.value, forKey: name) {
                let problem = "the runbook in \(owner) is also called '\(name)'"
                loaded.diagnostics.append(.unwatchableRunbook(path, problem, remedy: "rename one of them"))
            }
            guard index >= configuration.watchedRunbooks.count else {
                continue
            }
            loaded.diagnostics += self.firstError(of: file.diagnostics, in: path)
            let values = file.plan.map { self.valueProblems(of: $0, at: path.value, configuration) } ?? []
            loaded.diagnostics += values.filter { [known = loaded.diagnostics] in
                $0.severity == .error && !known.contains($0)
            }
            let late = file.plan.map { RunbookFit.lateEscalations(of: $0, in: file, configuration.escalation) } ?? []
            loaded.diagnostics += Suppressions.applyAgain(to: late, in: file.file, file.root).map { $0.moved(to: path) }
        }
        loaded.diagnostics += self.unknownEscalatedRunbooks(configuration) + self.unknownFixedRunbooks(configuration)
        loaded.diagnostics += self.ineffectiveAutonomy(configuration)
        if let refusal = StorePlace.refusal(in: configuration), let path = loaded.files.first?.path {
            loaded.diagnostics.append(
                Diagnostic(
                    code: Diagnostic.Code(538),
                    severity: .error,
                    message: refusal,
                    span: .wholeFile(path),
                    help: StorePlace.remedy
                )
            )
        }
        loaded.diagnostics = loaded.diagnostics.inSourceOrder()
        if loaded.diagnostics.hasErrors {
            loaded.configuration = nil
        }
        return loaded
    }

    /// Returns a warning for each unknown runbook in an escalation policy, which might otherwise never page.
    private static func unknownEscalatedRunbooks(_ configuration: SelfhealConfiguration) -> [Diagnostic] {
        guard !configuration.escalatedRunbooks.isEmpty else {
            return []
        }
        let listed = (configuration.watchedRunbooks + configuration.manualRunbooks)
            .compactMap { RunbookFile.load($0.value).plan?.runbook }
        return configuration.escalatedRunbooks
            .filter { !listed.contains($0.value) && (try? RunbookLibrary.bytes(of: $0.value)) == nil }
            .map { .unknownEscalatedRunbook($0, known: listed + RunbookLibrary.entries.map(\.name)) }
    }

    /// Returns a warning for each unknown runbook under `fixed_parameters`, which would leave a parameter open.
    ///
    /// `plans` are those of the configured runbooks, if the caller has them.
    package static func unknownFixedRunbooks(
        _ configuration: SelfhealConfiguration,
        among plans: [Plan]? = nil
    ) -> [Diagnostic] {
        guard !configuration.fixedParameters.isEmpty else {
            return []
        }
        var known = RunbookLibrary.entries.map(\.name)
        let paths = configuration.watchedRunbooks + configuration.manualRunbooks
        for plan in plans ?? paths.compactMap({ RunbookFile.load($0.value).plan }) {
            known.append(plan.runbook)
            for case .call(let action) in plan.states.map(\.state.action) {
                known.append(action.runbook)
            }
        }
        let unknown = Set(configuration.fixedParameters.map(\.runbook).filter { !known.contains($0.value) })
        return unknown.map { .unknownFixedRunbook($0, known: known) }
    }

    /// Returns the reasons why watched or manual runbooks cannot work with this configuration, for `doctor`.
    package static func findings(
        ofWatching configuration: SelfhealConfiguration,
        _ incomplete: [IncompleteChannel]
    ) -> [Finding] {
        let watched = configuration.watchedRunbooks.flatMap {
            self.diagnostics(ofWatching: $0, configuration, incomplete)
        }
        let manual = configuration.manualRunbooks.flatMap { path in
            let file = RunbookFile.load(path.value).supplied(by: configuration)
            return file.plan.map { self.valueProblems(of: $0, at: path.value, configuration) }
                ?? self.firstError(of: file.diagnostics, in: path)
        }
        let problems = (watched + manual + self.ineffectiveAutonomy(configuration)).filter {
            $0.severity == .error || $0.code == .unmetNeed
        }
        var findings = problems.map { Finding("runbook", .wrong, $0.message, remedy: $0.help) }
        findings += self.omissions(configuration, incomplete).map { Finding("runbook", .note, $0) }
        return findings + ApproverCheck.findings(in: configuration, incomplete)
    }

    /// Returns a message for each cluster that has nodes for a watched runbook but does not fit it.
    private static func omissions(_ configuration: SelfhealConfiguration, _ incomplete: [IncompleteChannel]) -> [String]
    {
        (configuration.hasSeveralClusters ? configuration.watchedRunbooks : []).flatMap { path -> [String] in
            let file = RunbookFile.load(path.value)
            guard let written = file.plan else {
                return []
            }
            return ServedClusters(of: written, in: file, configuration, incomplete: incomplete).omissions
        }
    }

    private static func diagnostics(
        ofWatching path: Spanned<String>,
        _ configuration: SelfhealConfiguration,
        _ incomplete: [IncompleteChannel]
    ) -> [Diagnostic] {
        let file = RunbookFile.load(path.value).supplied(by: configuration)
        guard let written = file.plan else {
            return self.firstError(of: file.diagnostics, in: path)
        }
        let settled = (
            plan: ResolvedPlan(written, by: configuration).plan,
            diagnostics: self.valueProblems(of: written, at: path.value, configuration)
        )
        guard !settled.diagnostics.hasErrors else {
            return settled.diagnostics
        }
        let served = ServedClusters(of: written, in: file, configuration, incomplete: incomplete)
        if let obstacle = self.obstacle(toWatching: written, in: served.configurations) {
            return settled.diagnostics + [.unwatchableRunbook(path, obstacle)]
        }
        let mismatches = served.configurations.flatMap { cluster in
            let asked = self.asked(written, in: cluster)
            return RunbookFit.mismatches(
                of: asked,
                in: file,
                requestedBy: Engine.daemonName,
                cluster,
                incomplete: incomplete
            )
            .map { mismatch in
                var mismatch = mismatch
                if cluster.hasSeveralClusters, !asked.spansClusters {
                    mismatch.message = "in cluster \(cluster.inventory.clusterName), \(mismatch.message)"
                }
                return mismatch
            }
        }
        let needs = mismatches.filter { mismatch in
            let lacksApprovers = mismatch.cause == .missingApprovers && mismatch.severity == .warning
            return lacksApprovers || mismatch.code == .unmetNeed || mismatch.code == .lateEscalation
        }
        .map { $0.moved(to: path) }
        let silent = SilentTriggers.error(of: written, at: path.value, in: served.configurations)
        return settled.diagnostics + self.firstError(of: mismatches, in: path) + needs
            + [silent, SupersededFailover.ignoredThreshold(of: settled.plan, at: path.span)].compactMap { $0 }
            + Diagnostic.misspelledSymptoms(of: settled.plan, in: configuration.spanningInventory, at: path.span)
    }

    private static func firstError(of diagnostics: [Diagnostic], in path: Spanned<String>) -> [Diagnostic] {
        diagnostics.filter { $0.severity == .error }.prefix(1).map { error in
            let line = error.span.isWholeFile ? "" : "line \(error.span.start.line): "
            return .unwatchableRunbook(path, line + error.message, remedy: error.help)
        }
    }
}

extension Diagnostic {
    /// Returns a runbook's diagnostic at the place where the configuration names that runbook.
    fileprivate func moved(to path: Spanned<String>) -> Diagnostic {
        var moved = self
        moved.message = "'\(path.value)', line \(self.span.start.line): \(self.message)"
        moved.span = path.span
        return moved
    }
}
