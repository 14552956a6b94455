// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import ControlAPI
import Monitoring
import RunCore
package import RunPlan
import RunReports
package import RunVocabulary
import RunbookSource
import SecretMasking
import SelfhealConfiguration
import SelfhealEngine
import SocketAPI

/// Accepts manual runs while the daemon is running.
extension ControlService {
    package func start(_ order: ManualRunOrder, as principal: Principal) async -> AsyncStream<RunProgress> {
        let progress = await self.start(order, named: nil, as: principal)
        let mayFollow: @Sendable (Principal) -> Bool = { [runbook = order.plan.runbook] in
            $0.isListed && $0.may(.start, on: runbook, in: .anyCluster)
        }
        guard !principal.isPrivileged, mayFollow(principal) else {
            return progress
        }
        let removal = ControlFailure(.forbidden, "the access of \(principal.name) was removed; the run continues")
        return progress.mapped { update in
            self.configuration.current(principal).map(mayFollow) == true ? update : .refused(removal)
        }
    }

    /// Starts a run with a given id, or with a new one; `isOwn` means that the plan did not come from the caller.
    func start(
        _ order: ManualRunOrder,
        named id: RunID?,
        isOwn: Bool = false,
        isWatched: Bool = true,
        as principal: Principal
    ) async -> AsyncStream<RunProgress> {
        let (follower, stream) = RunFollower.make(isWatched: isWatched)
        do throws(ControlFailure) {
            let configuration = try self.configuration.cluster(named: order.cluster)
            let (daemon, monitor) = try self.daemon(for: order.plan, in: configuration)
            let binding = try await self.bind(
                order,
                named: id ?? daemon.nextRun(),
                isOwn: isOwn,
                for: principal,
                in: configuration,
                monitor
            )
            try await self.requireClearStart(of: binding, order)
            let run = ManualRun(
                binding: binding,
                source: order.source,
                isAnyway: order.isAnyway,
                follower: follower
            )
            guard monitor.submit(run) else {
                throw ControlFailure(.unavailable, "the daemon is shutting down; try again after its restart")
            }
        } catch {
            follower.end(.refused(error))
        }
        return stream
    }

    /// Returns the daemon, and the monitor that would drive a run of the plan in the selected cluster.
    func daemon(
        for plan: Plan,
        in configuration: SelfhealConfiguration
    ) throws(ControlFailure) -> (any AttachedDaemon, any AttachedMonitor) {
        let isSpanning = configuration.hasSeveralClusters && plan.spansClusters
        guard let daemon = self.engine.daemon,
            let monitor = self.engine.monitor(isSpanning ? .spanning : .cluster(configuration.inventory.home))
        else {
            throw ControlFailure(.noDaemon, "the engine of this store is not a daemon and does not accept other runs")
        }
        return (daemon, monitor)
    }

    /// Validates and binds an order for an engine that is no daemon, whose own process then drives the run.
    package func binding(of order: ManualRunOrder, named id: RunID) async throws(ControlFailure) -> RunBinding {
        let configuration = try self.configuration.cluster(named: order.cluster)
        let binding = try await self.bind(
            order,
            named: id,
            isOwn: false,
            for: configuration.localPrincipal,
            in: configuration,
            nil
        )
        try await self.requireClearStart(of: binding, order)
        return binding
    }

    /// Validates a request and binds it to the engine's configuration.
    ///
    /// The client is untrusted, so its checks are repeated.
    func bind(
        _ order: ManualRunOrder,
        named id: RunID,
        isOwn: Bool,
        isDryRun: Bool = false,
        for principal: Principal,
        in configuration: SelfhealConfiguration,
        _ monitor: (any AttachedMonitor)?
    ) async throws(ControlFailure) -> RunBinding {
        try principal.requireOperator()
        try principal.require(.start, on: order.plan.runbook, in: .anyCluster)
        try configuration.requireDeclaredCluster(for: order.plan)
        let settled = ResolvedPlan(order.plan, by: configuration)
        guard !settled.diagnostics.hasErrors else {
            throw ControlFailure(.invalid, Self.list(settled.diagnostics.map(\.message)))
        }
        // `earlierWork` compares the plan of a retry with the stored one.
        let isOwnAdHoc = order.plan.isAdHoc && (isOwn || order.retry != nil)
        if isOwn || !principal.isPrivileged || !order.isAnyway {
            try self.requireListed(order.plan.runbook, in: configuration)
        }
        // An arbitrary runbook can do anything that the engine's user can, so socket access is not enough.
        guard principal.isPrivileged || isOwnAdHoc || monitor?.watches(settled.plan) == true else {
            throw ControlFailure(
                .forbidden,
                "'\(order.plan.runbook)' is not watched or differs from the watched version, so only the "
                    + "engine's user may start it",
                help:
                    "the watched runbooks are listed under 'watch: { runbooks: […], manual: […] }' in the configuration"
            )
        }
        if let commit = order.revision?.commit, !order.isAnyway, !isOwn, monitor?.watches(settled.plan) == false,
            let served = self.loadedRunbooks.first(where: { $0.plan.runbook == order.plan.runbook })?.revision,
            served.commit != commit
        {
            throw ControlFailure(
                .conflict,
                "the daemon serves '\(order.plan.runbook)' from commit \(served.commit.prefix(12)), and has not loaded this one",
                help:
                    "'selfheal status' says if it has rejected the commit; use --force to run your version with its configuration"
            )
        }
        // The engine would read any file or variable that the caller names.
        guard principal.isPrivileged || (order.secrets ?? [:]).isEmpty else {
            throw ControlFailure(.forbidden, "only the engine's user may start a runbook that has secret parameters")
        }
        var order = order
        let direction = await self.engine.failoverDefaults(of: settled.plan, beside: order.parameters)
        for parameter in settled.plan.parameters where order.parameters[parameter.name] == nil {
            order.parameters[parameter.name] = direction[parameter.name] ?? parameter.defaultValue
        }
        if let mismatch = order.mismatch ?? settled.plan.refusal(of: order.parameters) {
            throw ControlFailure(.invalid, mismatch)
        }
        var binding = RunBinding(
            run: id,
            plan: settled.plan,
            parameters: order.parameters,
            inventory: configuration.inventory(for: settled.plan),
            requestedBy: principal.name,
            requesterMayApprove: configuration.requesterMayApprove,
            secrets: order.secrets
        )
        try principal.require(.start, on: order.plan.runbook, inEach: configuration.clusterNames(of: binding))
        if let confirmed = order.confirmation, confirmed != order.preview(in: configuration, for: principal).digest {
            throw ControlFailure(
                .conflict,
                "the runbook, its parameters or its nodes have changed since the plan was shown",
                help: "review the new plan, and confirm it"
            )
        }
        if binding.plan.isAdHoc {
            try principal.requireExec(inEach: configuration.clusterNames(of: binding))
        }
        binding.isStepwise = order.isStepwise ? true : nil
        // Any other caller has sent the daemon's own version.
        binding.revision =
            isOwn || principal.isPrivileged
            ? order.revision : self.loadedRunbooks.first { $0.plan.runbook == order.plan.runbook }?.revision
        binding.retry = try await self.earlierWork(for: order, as: principal)
        binding = try await ControlFailure.describing { [binding, order] in
            try await self.engine.binding(binding, under: order.holds)
        }
        let overridden = try await ControlFailure.describing { [binding] in
            try await self.engine.nodesHeldByOthers(in: binding)
        }
        for node in overridden.sorted() where !isDryRun {
            let cluster = binding.inventory[node]?.cluster ?? binding.inventory.clusterName
            try principal.require(.maintain, on: Self.nodesResource, in: .cluster(cluster))
        }
        let fit = Preflight(
            PlanPreview(of: binding),
            of: binding,
            people: configuration.possibleApprovers,
            channels: configuration.channels.map(\.name),
            for: isDryRun ? .dryRun : .run
        )
        let mismatches = fit.mismatches.filter { !$0.isWarning }
        guard mismatches.isEmpty else {
            throw ControlFailure(.invalid, Self.list(mismatches.map(\.message)))
        }
        return binding
    }

    /// Refuses a start with an unreadable secret, after a command in doubt, or against a hold.
    private func requireClearStart(of binding: RunBinding, _ order: ManualRunOrder) async throws(ControlFailure) {
        do {
            _ = try await RunSecrets.parameters(of: binding)
            if !order.isAnyway,
                let left = try await self.engine.leftInDoubt(by: order.plan.runbook, inCluster: binding.inventory.home)
                    .first
            {
                throw ControlFailure(.invalid, left.text, help: ControlFailure.settleFirst)
            }
            if !order.isAnyway, let refusal = try await self.engine.holdAgainstStart(of: binding, hasLocks: false) {
                let help = try await self.engine.adviceAgainstHolds(for: binding)
                let holders = try await self.engine.runsHoldingNodes(of: binding)
                throw await self.engine.refusal(.conflict, refusal, help: help, behind: holders)
            }
        } catch {
            throw ControlFailure(describing: error)
        }
    }

    private static func list(_ messages: [String]) -> String {
        "the runbook does not fit the daemon's configuration: \(messages.joined(separator: "; "))"
    }
}

extension ControlFailure {
    package static let anyway = "use --force to start another run anyway"
}

extension ManualRunOrder {
    /// The problem with its parameters, if any.
    fileprivate var mismatch: String? {
        for parameter in self.plan.parameters {
            let name = parameter.name
            if parameter.kind == .secret {
                guard self.secrets?[name] != nil else {
                    return "the secret '\(name)' is required"
                }
                continue
            }
            guard let value = self.parameters[name], parameter.kind.takes(value) else {
                return "'\(name)' is required; expected \(parameter.kind.example)"
            }
        }
        let known = Set(self.plan.parameters.map(\.name))
        let given = Array(self.parameters.keys) + Array((self.secrets ?? [:]).keys)
        let unexpected = given.sorted().first { !known.contains($0) }
        return unexpected.map { "'\(self.plan.runbook)' has no parameter '\($0)'" }
    }
}

extension PlanParameter.Kind {
    fileprivate func takes(_ value: Fact) -> Bool {
        switch (self, value) {
        case (.string, .string), (.int, .int), (.bool, .bool), (.duration, .span): true
        case (.choice(let values), .string(let text)): values.contains(text)
        case (.node, .string): true
        case (.list, .strings(let all)), (.nodes, .strings(let all)): all.count <= ParameterText.listLimit
        default: false
        }
    }
}
