// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import ControlAPI
import Monitoring
import RunCore
import RunPlan
import RunReports
import RunStorage
import RunVocabulary
import SelfhealConfiguration
import SelfhealEngine
import SystemIO

/// Lists, plans and starts the daemon's runbooks by name.
extension ControlService {
    private static let parameterLimit = 4_096

    /// The loaded runbooks; one that serves several clusters is listed once for each.
    var loadedRunbooks: [LoadedRunbook] {
        self.engine.daemon?.loadedRunbooks ?? []
    }

    package func runbooks(
        _ query: CatalogueQuery,
        as principal: Principal
    ) async throws(ControlFailure) -> [RunbookEntry] {
        try principal.require(.read, on: nil)
        let byName = Dictionary(
            grouping: self.loadedRunbooks.filter { self.allows(principal, to: .read, $0) },
            by: \.plan.runbook
        )
        let groups = RunbookEntry.groups(ofFiles: self.loadedRunbooks.map(\.plan.source))
        let entries = byName.values.map { copies in
            let here = copies.filter { copy in query.cluster.map(self.clusters(servedBy: [copy]).contains) ?? true }
            var entry = self.entry(of: here.isEmpty ? copies : here, for: principal)
            entry.group = groups[copies[0].plan.source]
            return entry
        }
        return try await ControlFailure.describing {
            try await self.history(for: principal).catalogue(of: entries, query)
        }
    }

    package func clusters(as principal: Principal) async -> [String] {
        let names = self.configuration.clusters.filter { !$0.nodes.isEmpty }.map(\.clusterName)
        return names.filter { principal.may(.read, on: nil, in: .cluster($0)) }
    }

    package func runbook(_ name: String, as principal: Principal) async throws(ControlFailure) -> RunbookDetail {
        try principal.require(.read, on: name, in: .anyCluster)
        let copies = try self.copies(of: name, for: principal)
        let plan = copies[0].plan
        var detail = RunbookDetail(
            summary: self.entry(of: copies, for: principal),
            digest: plan.digest,
            source: copies[0].source,
            parameters: plan.parameters.map(ValueField.init)
        )
        detail.description = plan.description
        // A form sends back the defaults that it shows.
        let direction = await self.engine.failoverDefaults(of: plan)
        for (index, field) in detail.parameters.enumerated() {
            detail.parameters[index].defaultText = direction[field.name]?.text ?? field.defaultText
        }
        return detail
    }

    package func plan(
        _ runbook: String,
        _ options: RunOptions,
        as principal: Principal
    ) async throws(ControlFailure) -> PlanOutline {
        await PlanOutline(of: try self.binding(toRead: runbook, options, as: principal))
    }

    package func outline(of runbook: String, as principal: Principal) async throws(ControlFailure) -> [OutlineItem] {
        try principal.require(.read, on: runbook, in: .anyCluster)
        return try self.copies(of: runbook, for: principal)[0].plan.outline
    }

    /// Binds a runbook for a preview, if the caller may read it in each cluster that it selects from.
    func binding(
        toRead runbook: String,
        _ options: RunOptions,
        as principal: Principal
    ) async throws(ControlFailure) -> RunBinding {
        try principal.require(.read, on: runbook, in: .anyCluster)
        let (order, configuration) = (try await self.order(runbook, options, for: principal), self.configuration)
        let binding = order.preview(in: try configuration.cluster(named: order.cluster), for: principal)
        try principal.require(.read, on: runbook, inEach: configuration.clusterNames(of: binding))
        if let problem = binding.plan.problem(withNodesIn: binding.parameters, binding.inventory) {
            throw ControlFailure(.invalid, problem)
        }
        return binding
    }

    package func start(
        _ runbook: String,
        _ options: RunOptions,
        idempotencyKey: String?,
        as principal: Principal
    ) async throws(ControlFailure) -> RunEntry {
        try principal.require(.start, on: runbook, in: .anyCluster)
        let order = try await self.order(runbook, options, for: principal)
        if let secret = order.plan.parameters.first(where: { $0.kind == .secret }) {
            throw ControlFailure(
                .invalid,
                "'\(runbook)' has the secret parameter '\(secret.name)', so only the daemon's user can start it, on its machine"
            )
        }
        return try await self.launch(order, for: options, key: idempotencyKey, as: principal)
    }

    package func run(startedWith key: String, as principal: Principal) async throws(ControlFailure) -> RunEntry? {
        try await ControlFailure.describing { () -> RunEntry? in
            let digest = KeyedStarts.digest(of: key, from: principal)
            guard let run = try await self.keyedStarts.run(startedWith: digest, at: self.engine.clock.now) else {
                return nil
            }
            return try await self.entry(of: self.findRun(run.text, for: principal))
        }
    }

    /// Starts a run that the daemon has planned for a request, or returns the one that an earlier use of the key started.
    func launch(
        _ order: ManualRunOrder,
        for request: some Encodable,
        key idempotencyKey: String?,
        as principal: Principal
    ) async throws(ControlFailure) -> RunEntry {
        guard (1...KeyedStarts.keyLimit).contains(idempotencyKey?.utf8.count ?? 1) else {
            throw ControlFailure(.invalid, "an idempotency key has 1 to \(KeyedStarts.keyLimit) bytes")
        }
        guard let fresh = self.engine.daemon?.nextRun() else {
            throw .noDaemon
        }
        return try await ControlFailure.describing {
            var run = fresh
            if let idempotencyKey {
                let start = KeyedStart(
                    key: KeyedStarts.digest(of: idempotencyKey, from: principal),
                    request: ContentDigest(ofCanonical: [.string(order.plan.runbook), try JSONEncoding.encode(request)])
                        .description,
                    run: fresh,
                    at: self.engine.clock.now
                )
                run = try await self.keyedStarts.run(for: start) {
                    try await self.launch(order, named: $0, as: principal)
                }
            } else {
                try await self.launch(order, named: run, as: principal)
            }
            return try await self.entry(of: self.store.findRun(run.text))
        }
    }

    /// Returns once the run is stored; it continues without the caller.
    func launch(_ order: ManualRunOrder, named id: RunID, as principal: Principal) async throws(ControlFailure) {
        let progress = await self.start(order, named: id, isOwn: true, isWatched: false, as: principal)
        switch await progress.first(where: { _ in true }) {
        case .began: return
        case .refused(let failure) where failure.help == ControlFailure.anyway:
            throw ControlFailure(.conflict, failure.text, help: "force the start (--force) to begin another run anyway")
        case .refused(let failure) where failure.help == ControlFailure.settleFirst:
            throw ControlFailure(.conflict, failure.text, help: failure.help)
        case .refused(let failure): throw failure
        default: throw ControlFailure(.unavailable, "the daemon did not confirm the start; check the list of runs")
        }
    }

    /// Returns whether the caller has a permission on a runbook in one of the clusters that it is meant for.
    private func allows(_ principal: Principal, to action: Permission.Action, _ copy: LoadedRunbook) -> Bool {
        let clusters =
            copy.plan.spansClusters
            ? self.configuration.clusters(listing: copy.plan.source) : self.clusters(servedBy: [copy])
        let scopes: [Permission.Scope] = clusters?.map { .cluster($0) } ?? [.anyCluster]
        return (scopes + [.allClusters]).contains { principal.may(action, on: copy.plan.runbook, in: $0) }
    }

    /// Returns the copies in the caller's clusters; another cluster's runbook is reported like one that does not exist.
    func copies(
        of name: String,
        for principal: Principal,
        to actions: [Permission.Action] = [.read]
    ) throws(ControlFailure) -> [LoadedRunbook] {
        let copies = self.loadedRunbooks.filter { copy in
            copy.plan.runbook == name && actions.contains { self.allows(principal, to: $0, copy) }
        }
        guard !copies.isEmpty else {
            throw ControlFailure(
                .notFound,
                "the daemon has no runbook '\(name.printable)'; add it to 'watch: { runbooks: […] }' or 'watch: { manual: […] }'"
            )
        }
        return copies
    }

    func entry(of copies: [LoadedRunbook], for principal: Principal) -> RunbookEntry {
        let plan = copies[0].plan
        let clusters = self.clusters(servedBy: copies).filter {
            plan.spansClusters || principal.may(.read, on: plan.runbook, in: .cluster($0))
        }
        var entry = RunbookEntry(
            name: plan.runbook,
            title: plan.title,
            severity: plan.severity.rawValue,
            autonomy: copies[0].scope == nil ? "manual" : self.autonomy(of: copies, in: clusters),
            clusters: clusters,
            mayStart: principal.may(.start, on: plan.runbook, in: .anyCluster)
                && !plan.parameters.contains { $0.kind == .secret }
        )
        entry.addSchedules(of: plan, isWatched: copies.contains { $0.scope != nil }, at: self.engine.clock.now)
        return entry
    }

    /// Returns the autonomy of a watched runbook, with the cluster's name if it differs between these clusters.
    private func autonomy(of copies: [LoadedRunbook], in clusters: [String]) -> String {
        let values = copies.map { copy in
            (
                cluster: self.configuration.seen(by: copy.scope ?? copy.manualScope ?? .main).inventory.clusterName,
                word: copy.scope == nil ? "manual" : copy.plan.autonomy.rawValue
            )
        }.filter { clusters.contains($0.cluster) }
        guard Set(values.map(\.word)).count > 1 else {
            return values.first?.word ?? copies[0].plan.autonomy.rawValue
        }
        return values.map { "\($0.word) in \($0.cluster)" }.joined(separator: ", ")
    }

    func clusters(servedBy copies: [LoadedRunbook]) -> [String] {
        let all = self.configuration.clusters
        guard !copies[0].plan.spansClusters else {
            let needsCluster = self.configuration.isUndeclared && copies[0].plan.selectsOwnNodes
            return needsCluster ? self.configuration.declaredClusters : all.prefix(1).map(\.clusterName)
        }
        return all.filter { cluster in
            copies.contains {
                ($0.scope ?? $0.manualScope).map { $0 == .cluster(cluster.home) }
                    ?? (all.count == 1 || !cluster.nodes.isEmpty)
            }
        }.map(\.clusterName)
    }

    /// Resolves a remote request to the daemon's own plan and typed parameters.
    func order(
        _ name: String,
        _ options: RunOptions,
        for principal: Principal
    ) async throws(ControlFailure) -> ManualRunOrder {
        _ = try self.copies(of: name, for: principal, to: [.read, .start])
        let copies = self.loadedRunbooks.filter { $0.plan.runbook == name }
        // The copies differ in their clusters' values, and in their autonomy, which a simulation applies.
        let clusters = self.clusters(servedBy: copies)
        let needsNoCluster =
            self.configuration.isUndeclared && !copies[0].plan.selectsOwnNodes && copies[0].clusters == nil
        let cluster = options.cluster ?? (clusters.count == 1 ? clusters[0] : nil)
        let selected = try? self.configuration.selecting(cluster)
        let plan = copies.copy(in: selected?.inventory.home)?.plan ?? copies[0].plan
        try selected?.requireDeclaredCluster(for: plan)
        guard cluster != nil || needsNoCluster else {
            throw ControlFailure(.invalid, "name the cluster: one of \(clusters.joined(separator: ", "))")
        }
        let given = options.parameters ?? [:]
        if let unknown = given.keys.sorted().first(where: { key in !plan.parameters.contains { $0.name == key } }) {
            let known =
                plan.parameters.isEmpty
                ? "it has none" : "available: \(plan.parameters.map(\.name).joined(separator: ", "))"
            throw ControlFailure(.invalid, "'\(name)' has no parameter '\(unknown.printable)'; \(known)")
        }
        var values: [String: Fact] = [:]
        for parameter in plan.parameters where parameter.kind != .secret {
            let text = given[parameter.name]
            guard text.map({ $0.utf8.count <= Self.parameterLimit && $0.printable == $0 }) ?? true else {
                throw ControlFailure(
                    .invalid,
                    "the parameter '\(parameter.name)' must be one line of at most \(Self.parameterLimit) bytes"
                )
            }
            guard let value = text.map({ ParameterText.fact($0, of: parameter.kind) }) ?? parameter.defaultValue else {
                throw ControlFailure(
                    .invalid,
                    "the parameter '\(parameter.name)' \(text == nil ? "is required, and " : "")must be \(parameter.kind.example)"
                )
            }
            values[parameter.name] = value
        }
        let chosen = values.filter { given[$0.key] != nil }
        values.merge(await self.engine.failoverDefaults(of: plan, beside: chosen)) { $1 }
        if let refusal = plan.refusal(of: values) {
            throw ControlFailure(.invalid, refusal)
        }
        var order = ManualRunOrder(
            plan: plan,
            parameters: values,
            secrets: nil,
            source: copies[0].source,
            isAnyway: options.force ?? false
        )
        order.cluster = cluster
        order.isStepwise = options.step ?? false
        order.holds = HoldChoices(
            overrides: order.isAnyway,
            skipsHeld: options.skipHeld ?? false,
            excluded: options.exclude ?? []
        )
        order.confirmation = options.confirmation
        order.revision = copies[0].revision
        return order
    }
}

extension ManualRunOrder {
    /// Binds the order for a preview in one cluster.
    func preview(in configuration: SelfhealConfiguration, for principal: Principal) -> RunBinding {
        RunBinding(
            run: "plan",
            plan: self.plan,
            parameters: self.parameters,
            inventory: configuration.inventory(for: self.plan),
            requestedBy: principal.name
        )
    }
}

extension [LoadedRunbook] {
    /// Returns the copy that has the values of a cluster.
    func copy(in home: String?) -> LoadedRunbook? {
        self.first { ($0.scope ?? $0.manualScope) == .cluster(home) } ?? self.first
    }
}
