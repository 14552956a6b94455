// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import ControlAPI
import Monitoring
import RunPlan
import RunVocabulary
import SelfhealConfiguration
import SelfhealEngine
import SocketAPI

/// Starts ad-hoc commands, whose plans the daemon builds itself.
extension ControlService {
    package func exec(_ order: AdHocOrder, as principal: Principal) async -> AsyncStream<RunProgress> {
        let progress: AsyncStream<RunProgress>
        do {
            progress = await self.start(try self.run(of: order, for: principal), named: nil, isOwn: true, as: principal)
        } catch {
            let (follower, stream) = RunFollower.make()
            follower.end(.refused(error))
            return stream
        }
        let removal = ControlFailure(.forbidden, "the access of \(principal.name) was removed; the run continues")
        return progress.mapped { update in
            principal.isEngineUser || self.configuration.current(principal)?.mayExec(in: .anyCluster) == true
                ? update : .refused(removal)
        }
    }

    package func exec(
        _ order: AdHocOrder,
        idempotencyKey: String?,
        as principal: Principal
    ) async throws(ControlFailure) -> RunEntry {
        try await self.launch(try self.run(of: order, for: principal), for: order, key: idempotencyKey, as: principal)
    }

    /// The permission is checked first, because the errors of a selection describe the inventory.
    private func run(of order: AdHocOrder, for principal: Principal) throws(ControlFailure) -> ManualRunOrder {
        guard self.engine.daemon != nil else {
            throw .noDaemon
        }
        try principal.requireExec(inEach: [])
        let configuration = try self.configuration.cluster(named: order.cluster)
        try configuration.requireDeclaredCluster(for: nil)
        try principal.requireExec(inEach: [configuration.inventory.clusterName])
        return try ManualRunOrder(order, in: configuration)
    }
}

extension Principal {
    /// Refuses a caller who may not start or retry an ad-hoc command in each of these clusters.
    ///
    /// A wildcard is enough only for the engine's own user, who can run any runbook anyway.
    package func requireExec(inEach clusters: [String]) throws(ControlFailure) {
        if case .session = self.authentication {
            throw ControlFailure(
                .forbidden,
                "the console cannot start an ad-hoc command; use the command line or the API"
            )
        }
        let scopes = [Permission.Scope.anyCluster] + clusters.map { .cluster($0) }
        guard let missing = scopes.first(where: { !self.mayExec(in: $0) }) else {
            return
        }
        try self.requireOperator()
        let cluster: String? = if case .cluster(let name) = missing { name } else { nil }
        throw ControlFailure(
            .forbidden,
            "\(self.name) lacks the permission '\(Permission(.start, on: Plan.adHocRunbook, in: cluster).text)', which no "
                + "wildcard includes; grant it to one of their roles under 'security.rbac.permissions'"
        )
    }

    fileprivate func mayExec(in scope: Permission.Scope) -> Bool {
        self.permissions.contains {
            (self.isEngineUser || $0.grantsAdHocCommands) && $0.allows(.start, on: Plan.adHocRunbook, in: scope)
        }
    }
}
