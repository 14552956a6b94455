// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import ControlAPI
import Monitoring
import RunPlan
import RunStorage
import RunVocabulary
import SelfhealConfiguration
import SocketAPI
import Synchronization

/// Streams lines of the daemon's log, or returns `nil` if too many clients follow it.
package typealias LogReader = @Sendable (LogRequest) -> AsyncStream<String>?

extension Engine: ControlAPI {
    package func perform(
        _ request: OperatorRequest,
        as principal: Principal
    ) async throws(ControlFailure) -> ControlResult {
        do {
            let run = try await self.findRun(request.run)
            let result =
                if case .vote = request {
                    try await self.votes.takingTurn(in: run) { try await self.apply(request, as: principal, to: run) }
                } else {
                    try await self.apply(request, as: principal, to: run)
                }
            if case .settled = result, self.handle(of: run) == nil, await !self.hasLeftDoubt(run) {
                for monitor in self.daemon?.attachedMonitors ?? [] {
                    monitor.settled(run)
                }
            }
            return result
        } catch {
            throw ControlFailure(describing: error)
        }
    }

    var pendingPages: PendingPages {
        PendingPages(audit: self.auditTrail, dispatcher: self.outbox)
    }

    private func apply(_ request: OperatorRequest, as principal: Principal, to run: RunID) async throws -> ControlResult
    {
        let operators = OperatorService(
            configuration: try await self.configurationWithGroups(),
            acknowledge: self.pendingPages.acknowledge,
            withdrawn: self.credentials.withdrawnApprovals
        )
        return try await self.reaching(run) { try await operators.perform(request, as: principal, on: $0) }
    }

    package func perform(
        _ request: DaemonRequest,
        as principal: Principal
    ) async throws(ControlFailure) -> ControlResult {
        if case .debug(let request) = request {
            return try await self.debug(request, as: principal)
        }
        if case .why(let runbook, let cluster) = request, self.daemon != nil {
            var scope = Permission.Scope.allClusters
            if cluster != nil || !self.configuration.hasSeveralClusters,
                let selected = try? self.configuration.cluster(named: cluster)
            {
                scope = .cluster(selected.inventory.clusterName)
            }
            try principal.require(.read, on: runbook ?? Permission.everything, in: scope)
            return .explanation(try await self.explain(runbook, inCluster: cluster))
        }
        do {
            return try await self.freezes.perform(request, as: principal, in: self.configuration) { old, new in
                for monitor in self.daemon?.attachedMonitors ?? [] {
                    let homes = monitor.clusterKeys
                    if new.freeze(of: homes) != old.freeze(of: homes) {
                        monitor.freezeChanged(to: new.freeze(of: homes), by: principal.name)
                    }
                }
            }
        } catch {
            throw ControlFailure(describing: error)
        }
    }

    package func perform(
        _ request: CredentialRequest,
        as principal: Principal
    ) async throws(ControlFailure) -> ControlResult {
        try await ControlFailure.describing {
            try await self.credentials.perform(request, as: principal, in: self.configuration)
        }
    }

    /// Asks the monitors that concern a cluster, or all of them; with several clusters, each line names its own.
    private func explain(_ runbook: String?, inCluster name: String?) async throws(ControlFailure) -> String {
        let configuration = self.configuration
        let home = try configuration.cluster(named: name).inventory.home
        var lines: [String] = []
        for scope in configuration.monitorScopes {
            guard let monitor = self.monitor(scope), name == nil || monitor.clusterKeys.contains(home),
                let text = await monitor.explain(runbook)
            else {
                continue
            }
            let prefix = configuration.label(of: scope).map { "[\($0)] " } ?? ""
            lines += text.split(separator: "\n", omittingEmptySubsequences: false).map { prefix + $0 }
        }
        guard lines.isEmpty else {
            return lines.joined(separator: "\n")
        }
        let place = name.map { " in cluster \($0)" } ?? ""
        guard let runbook else {
            return "no runbook is watched\(place)"
        }
        let fix = "add it to 'watch: { runbooks: […] }' in the configuration"
        let fit = name == nil ? "" : ", and check with 'selfheal plan --cluster' that it fits"
        throw ControlFailure(.notFound, "'\(runbook)' is not watched\(place); \(fix)\(fit)")
    }

    package func log(_ request: LogRequest, as principal: Principal) throws(ControlFailure) -> AsyncStream<String> {
        try principal.require(.read, on: Permission.everything)
        guard let reader = self.logReader.withLock({ $0 }) else {
            throw ControlFailure(
                .noDaemon,
                "the running engine is not a daemon and has no log; use 'selfheal show' to see its runs"
            )
        }
        guard let lines = reader(request) else {
            throw ControlFailure(.unavailable, "too many clients are following the log; try again without '--follow'")
        }
        return lines.mapped { line in
            let mayRead = self.configuration.current(principal)?.may(.read, on: Permission.everything) ?? false
            return mayRead ? line : nil
        }
    }

    /// Makes the daemon's log available to `selfheal logs`.
    package func attachLog(_ reader: @escaping LogReader) {
        self.logReader.withLock { $0 = reader }
    }
}

extension ControlFailure {
    static let noDaemon = ControlFailure(
        .noDaemon,
        "no daemon is running on this store; start one with 'selfheal serve'"
    )

    /// Runs `body`, and turns its errors into failures.
    static func describing<Result>(_ body: () async throws -> Result) async throws(ControlFailure) -> Result {
        do {
            return try await body()
        } catch {
            throw ControlFailure(describing: error)
        }
    }

    init(describing error: any Error) {
        let described = EngineError(describing: error)
        self =
            error as? ControlFailure ?? ControlFailure(described.isAnswer ? .notFound : .unavailable, described.message)
    }
}
