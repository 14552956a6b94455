// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import ControlAPI
import Monitoring
import RunPlan
import RunStorage
import RunVocabulary
import SelfhealConfiguration
import SelfhealEngine
import SocketAPI
import Synchronization

/// Streams lines of the daemon's log, or returns `nil` if too many clients follow it.
package typealias LogReader = @Sendable (LogRequest) -> AsyncStream<String>?

extension ControlService: ControlAPI {
    package func perform(
        _ request: OperatorRequest,
        as principal: Principal
    ) async throws(ControlFailure) -> ControlResult {
        do {
            if case .acknowledge(let name, let reason) = request,
                let result = try await self.acknowledge(problem: name, because: reason, as: principal)
            {
                return result
            }
            let run = RunID(try await self.findRun(request.run, for: principal).id)
            if case .previewRetry(_, let options, let runbook) = request {
                let retry = try await self.prepareRetry(of: run, options, runbook: runbook, as: principal)
                return .retry(retry.preview, order: principal.isRemote ? nil : retry.order)
            }
            let result =
                if request.dependsOnState {
                    try await self.votes.takingTurn(in: run) { try await self.apply(request, as: principal, to: run) }
                } else {
                    try await self.apply(request, as: principal, to: run)
                }
            if case .settled = result {
                await self.engine.reportIfSettled(run)
            }
            return await self.mentioningFreeze(in: result, of: run)
        } catch {
            throw ControlFailure(describing: error)
        }
    }

    /// Adds to the promise of further commands that a freeze holds them back.
    private func mentioningFreeze(in result: ControlResult, of run: RunID) async -> ControlResult {
        switch result {
        case .continued(_, nil), .undoing, .cancellingWithoutUndo:
            guard let homes = try? await self.store.clusters(ofRun: run.text).homes,
                let freeze = try? await self.engine.freeze(of: homes)
            else {
                return result
            }
            return .explanation("\(result.text)\nwarning: \(freeze.notice(after: freeze.text))")
        default: return result
        }
    }

    private func apply(_ request: OperatorRequest, as principal: Principal, to run: RunID) async throws -> ControlResult
    {
        let operators = OperatorService(
            configuration: try await self.configurationWithGroups(),
            acknowledge: self.engine.pendingPages.acknowledge,
            withdrawn: self.credentials.withdrawnApprovals
        )
        return try await self.engine.reaching(run) { try await operators.perform(request, as: principal, on: $0) }
    }

    package func perform(
        _ request: DaemonRequest,
        as principal: Principal
    ) async throws(ControlFailure) -> ControlResult {
        if case .debug(let request) = request {
            return try await self.debug(request, as: principal)
        }
        if case .status(let cluster) = request {
            return .status(try await self.status(of: cluster, as: principal))
        }
        if case .maintenance(let request) = request {
            return try await ControlFailure.describing { try await self.maintenance.perform(request, as: principal) }
        }
        if case .closeProblem(let id, let reason) = request {
            return try await self.close(problem: id, because: reason, as: principal)
        }
        if case .why(let runbook, let cluster) = request, self.engine.daemon != nil {
            var scope = Permission.Scope.allClusters
            if cluster != nil || !self.configuration.hasSeveralClusters,
                let selected = try? self.configuration.cluster(named: cluster)
            {
                scope = .cluster(selected.inventory.clusterName)
            }
            // The answer about a node names every runbook that watches it.
            let isNode = runbook.map(self.configuration.hasNode) ?? false
            try principal.require(
                .read,
                on: isNode ? Permission.everything : runbook ?? Permission.everything,
                in: scope
            )
            return .explanation(try await self.explanation(of: runbook, in: cluster, as: principal))
        }
        try principal.requireFreezePermission(for: request, in: self.configuration)
        return try await ControlFailure.describing { try await self.engine.changeFreezes(request, by: principal.name) }
    }

    package func perform(
        _ request: CredentialRequest,
        as principal: Principal
    ) async throws(ControlFailure) -> ControlResult {
        try await ControlFailure.describing {
            try await self.credentials.perform(request, as: principal, in: self.configuration)
        }
    }

    package func log(_ request: LogRequest, as principal: Principal) throws(ControlFailure) -> AsyncStream<String> {
        try principal.require(.read, on: Permission.everything)
        guard let reader = self.hooks.withLock({ $0.logReader }) else {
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
        self.hooks.withLock { $0.logReader = reader }
    }
}

extension OperatorRequest {
    /// Whether its result is predicted from the run's state, which another such request must not change in between.
    fileprivate var dependsOnState: Bool {
        switch self {
        case .vote, .pause, .resume, .undo: true
        case .question, .cancel, .acknowledge, .settle, .previewRetry: false
        }
    }
}
