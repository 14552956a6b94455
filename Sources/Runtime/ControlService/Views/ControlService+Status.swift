// Selfheal
// SPDX-License-Identifier: Apache-2.0

import AuditLog
package import ControlAPI
import Monitoring
import ProblemTracking
import RunActions
import RunCore
import RunExecutor
import RunPlan
import RunStorage
import RunVocabulary
import SelfhealConfiguration
import SelfhealEngine
import SystemIO

/// Lists the open problems, and closes them for operators.
extension ControlService {
    private static let problemLimit = 500
    /// The number of problems whose pending pages are looked up, and of runs whose questions are.
    private static let pagingLimit = 20
    private static let reasonLimit = 1_000
    private static let waitingStates = [
        RunState.waitingForApproval, .waitingForAnswer, .paused, .inDoubt, .endedInDoubt,
    ].map(\.rawValue)

    /// Returns what the caller may read of one cluster, or of all.
    package func status(of name: String?, as principal: Principal) async throws(ControlFailure) -> StatusReport {
        try principal.require(.read, on: nil)
        guard let daemon = self.engine.daemon else {
            throw ControlFailure.noDaemon
        }
        let cluster = name == nil ? nil : try self.configuration.cluster(named: name).inventory
        let monitors = daemon.attachedMonitors.filter { monitor in
            cluster.map { monitor.clusterKeys.contains($0.home) } ?? true
        }
        let isSelected = { (other: String?) in other == nil || cluster == nil || other == cluster?.clusterName }
        let found = self.problems(for: principal).filter { isSelected($0.entry.cluster) }
        var problems = found.map(\.entry)
        for index in found.indices.filter({ found[$0].status.isEscalated || found[$0].status.isClosable })
            .prefix(Self.pagingLimit)
        {
            problems[index].isPaging = try? await self.engine.pendingPages.exist(under: found[index].status.incident)
        }
        let runs = try await self.openRuns(in: name, as: principal)
        let freezes = try await self.freezes(as: principal).filter { isSelected($0.cluster) }
        let mayReadNodes = principal.may(.read, on: Self.nodesResource, in: .anyCluster)
        let nodes = mayReadNodes ? try await self.nodes(as: principal).filter { isSelected($0.cluster) } : []
        return StatusReport(
            at: self.engine.clock.now.milliseconds,
            needsOperator: problems.contains { $0.state == ProblemStatus.State.needsOperator.rawValue }
                || runs.contains { Self.waitingStates.contains($0.state) && $0.commands != nil }
                || freezes.contains { $0.by == Engine.daemonName.text },
            problems: Array(problems.prefix(Self.problemLimit)),
            omittedProblems: max(0, problems.count - Self.problemLimit),
            runs: runs,
            waitingAlerts: monitors.reduce(0) { $0 + $1.waitingAlerts },
            nodes: Self.summaries(of: nodes),
            freezes: freezes,
            holds: try await ControlFailure.describing { try await self.maintenance.entries(in: name, for: principal) },
            instances: principal.may(.read, on: Permission.everything) ? self.instanceEntries : []
        )
    }

    /// Returns the monitors' explanation, in which each waiting run has the commands that answer it.
    func explanation(
        of name: String?,
        in cluster: String?,
        as principal: Principal
    ) async throws(ControlFailure) -> String {
        let text = try await self.engine.explain(name, inCluster: cluster)
        var lines = text.split(separator: "\n", omittingEmptySubsequences: false).map(String.init)
        // The explanation is most needed when the store fails.
        for run in (try? await self.openRuns(in: cluster, as: principal)) ?? [] {
            if let commands = run.commands, let place = lines.firstIndex(where: { $0.contains(run.run) }) {
                lines.insert(contentsOf: commands.map { "    \($0)" }, at: place + 1)
            }
        }
        return lines.joined(separator: "\n")
    }

    /// Returns the runs that are unfinished or in doubt, with the commands that answer those that wait.
    private func openRuns(in name: String?, as principal: Principal) async throws(ControlFailure) -> [RunEntry] {
        var runs: [RunEntry] = []
        for state in ["unfinished", RunState.endedInDoubt.rawValue] {
            runs += try await self.runs(RunQuery(state: state, cluster: name, limit: Self.problemLimit), as: principal)
                .runs
        }
        let waiting = runs.indices.filter { Self.waitingStates.contains(runs[$0].state) || runs[$0].state == "stopped" }
        for (place, index) in waiting.enumerated() {
            let detail =
                place < Self.pagingLimit ? try? await self.run(runs[index].run, from: .max, as: principal) : nil
            if let pause = detail?.pause, pause.causes.contains(PauseCause.hold.rawValue),
                await self.engine.continuesAfterHold(RunID(runs[index].run))
            {
                runs[index].waitsFor = pause.reason
                continue
            }
            let answers = detail?.answeringCommands ?? []
            guard !answers.isEmpty || detail?.pause?.isRoutine != true else { continue }
            runs[index].commands = answers.isEmpty ? ["For the details: selfheal show \(runs[index].run)"] : answers
        }
        return runs
    }

    func close(
        problem id: String,
        because reason: String,
        as principal: Principal
    ) async throws(ControlFailure) -> ControlResult {
        try principal.requireOperator()
        try principal.require(.cancel, on: nil)
        guard self.engine.daemon != nil else {
            throw ControlFailure.noDaemon
        }
        guard let (monitor, status, problem) = self.problems(for: principal).first(where: { $0.entry.id == id }) else {
            throw ControlFailure(
                .notFound,
                "there is no open problem '\(id.prefix(100))'; 'selfheal status' lists them"
            )
        }
        try principal.require(
            .cancel,
            on: problem.runbook ?? Permission.everything,
            in: Self.scope(of: problem.cluster)
        )
        let reason = reason.prefix(Self.reasonLimit).printable
        if let refusal = await monitor.close(problem: id, by: principal.name, because: reason) {
            throw ControlFailure(.conflict, "problem \(id) cannot be closed: \(refusal)")
        }
        let details: KeyValuePairs<String, String?> = ["problem": id, "summary": problem.summary, "reason": reason]
        await self.engine.auditTrail.record(
            [AuditEvent(.problemClosed, at: self.engine.clock.now, by: principal.name.text, run: problem.run, details)]
        )
        return .closed(
            problem: id,
            summary: status.closingSummary(in: self.configuration.hasSeveralClusters ? problem.cluster : nil)
        )
    }

    /// Stops the pages of an open problem, or returns `nil` if there is none with that id.
    func acknowledge(problem id: String, because reason: String, as principal: Principal) async throws -> ControlResult?
    {
        guard let (_, status, entry) = self.problems(for: principal).first(where: { $0.status.isNamed(id) }) else {
            if id.count == 8, id.allSatisfy(\.isHexDigit), (try? await self.engine.findRun(id)) == nil {
                throw ControlFailure(
                    .notFound,
                    "there is no open problem or run '\(id)'; a problem's pages end when it closes"
                )
            }
            return nil
        }
        try principal.requireOperator()
        try principal.require(.approve, on: nil)
        let (resource, scope) = (entry.runbook ?? Permission.everything, Self.scope(of: entry.cluster))
        let wasPaging = try await self.engine.pendingPages.acknowledge(
            status,
            by: principal.name,
            because: reason.prefix(Self.reasonLimit).printable,
            onlyIfPaged: !principal.may(.approve, on: resource, in: scope)
        )
        return .explanation(
            wasPaging
                ? "acknowledged: the remaining pages of problem \(id) are cancelled"
                : "problem \(id) has no pending pages, so nothing was changed"
        )
    }

    private typealias Found = (monitor: any AttachedMonitor, status: ProblemStatus, entry: ProblemEntry)

    /// Returns the problems that the caller may read: the outages by their harm, then those that need an operator.
    private func problems(for principal: Principal) -> [Found] {
        let configuration = self.configuration
        var found: [Found] = []
        for monitor in self.engine.daemon?.attachedMonitors ?? [] {
            let own = monitor.scope == .spanning ? nil : configuration.seen(by: monitor.scope).inventory.clusterName
            for problem in monitor.problems {
                let key = problem.key
                let cluster = key.source == .daemon ? nil : own
                let resource =
                    key.runbook
                    ?? (key.source == .node || key.source == .symptom ? Self.nodesResource : Permission.everything)
                guard principal.may(.read, on: resource, in: Self.scope(of: cluster)) else {
                    continue
                }
                let mayClose = principal.may(
                    .cancel,
                    on: key.runbook ?? Permission.everything,
                    in: Self.scope(of: cluster)
                )
                var entry = ProblemEntry(
                    id: problem.id,
                    cluster: cluster,
                    source: key.source.rawValue,
                    runbook: key.runbook,
                    severity: problem.severity.rawValue,
                    since: problem.since.milliseconds,
                    summary: problem.summary,
                    nodes: problem.nodes.map(\.text),
                    state: problem.state.rawValue,
                    detail: problem.detail,
                    run: problem.run?.text,
                    isClosable: problem.isClosable && mayClose
                )
                entry.describe(
                    problem,
                    showingNodes: principal.may(.read, on: Self.nodesResource, in: Self.scope(of: own))
                )
                found.append((monitor, problem, entry))
            }
        }
        return (Harm.allCases.reversed().map(Optional.some) + [nil]).flatMap { harm in
            let alike = found.filter { $0.status.harm == harm }
            return alike.filter { $0.status.state == .needsOperator }
                + alike.filter { $0.status.state != .needsOperator }
        }
    }

    private static func scope(of cluster: String?) -> Permission.Scope {
        cluster.map { .cluster($0) } ?? .allClusters
    }

    private static func summaries(of nodes: [NodeStatus]) -> [NodeSummary] {
        Dictionary(grouping: nodes, by: \.cluster).sorted { $0.key < $1.key }.map { cluster, nodes in
            let names = Dictionary(grouping: nodes, by: \.health).mapValues { $0.map(\.name) }
            return NodeSummary(
                cluster: cluster,
                up: names["up"]?.count ?? 0,
                down: names["down"] ?? [],
                unknown: names["unknown"] ?? [],
                unmonitored: names["unmonitored"]?.count ?? 0
            )
        }
    }

    private var instanceEntries: [InstanceEntry] {
        guard let view = self.engine.instances?() else {
            return []
        }
        return view.instances.map { instance in
            let role = instance.id == view.leader?.id ? "leader" : instance.isStandby ? "standby" : "follower"
            return InstanceEntry(id: instance.id, role: role, isAlive: instance.isAlive, version: instance.version)
        }
    }
}

extension ProblemEntry {
    /// Adds the optional fields; the headline and the cause are only for a caller who may read the nodes.
    fileprivate mutating func describe(_ problem: ProblemStatus, showingNodes: Bool) {
        func names(_ nodes: [NodeName]) -> [String]? { nodes.isEmpty ? nil : nodes.map(\.text) }
        (self.harm, self.incident, self.title) = (problem.harm?.rawValue, problem.listedIncident, problem.title)
        (self.headline, self.cause) = showingNodes ? (problem.headline, problem.cause) : (nil, nil)
        (self.leftDown, self.leftDrained) = (names(problem.left.down), names(problem.left.drained))
        (self.returned, self.repair) = (names(problem.left.returned), problem.repair)
        self.acceptsClosing = problem.isClosable
        self.ending = problem.ending.map { run in
            var ending = Ending(outcome: run.outcome.rawValue, at: run.at.milliseconds)
            (ending.message, ending.request) = (run.error ?? run.task, run.request)
            ending.failedNodes = run.outcome.isEarly ? run.left?.failed.flatMap(names) : nil
            ending.isDismissed = run.isDismissed == true
            ending.isRetryable = run.outcome.isEarly && !ending.isDismissed && self.runbook != Plan.adHocRunbook
            return ending
        }
    }
}
