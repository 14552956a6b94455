// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ControlAPI
import ControlService
import HTTPService
import Logging
import Monitoring
import Peers
import RunActions
import RunPlan
import RunPorts
import RunVocabulary
import SelfhealConfiguration
import SelfhealEngine
import SocketAPI
import WatchSettings

/// The leader's side of the other instances: it takes their forwarded requests, and sends them probes.
struct Followers: Sendable {
    let probes: SharedProbes
    private let gate: PeerGate
    private let service: ControlService

    init(of service: ControlService, view: @escaping @Sendable () -> InstanceView, logger: Logger) {
        self.service = service
        self.gate = PeerGate(view: view)
        self.probes = SharedProbes(
            configuration: { service.engine.configuration },
            view: view,
            log: { logger.log($0 ? .warning : .info, event: $1, $2, fields: $3) }
        )
    }

    /// Returns hooks that treat a forwarded request as if its caller had sent it to this listener.
    func admitting(to inner: HTTPHooks) -> HTTPHooks {
        var hooks = inner
        hooks.largeBody = { self.gate.trusts($0) ? .allow(bytes: AlertReader.messageBytes) : inner.largeBody($0) }
        hooks.middleware = { request, next in
            guard request.claimsToBeFromPeer else {
                return await inner.middleware(request, next)
            }
            let refused = { (answer: HTTPAnswer) in
                self.service.countRefusal(of: "peer request", status: answer.status, from: request.client.address)
            }
            return await self.gate.answer(request, refused: refused) { admitted in
                guard let caller = admitted.claim.caller else {
                    return self.control(request, admitted)
                }
                var request = request
                request.client.address = caller.address
                request.client.isEncrypted = caller.isEncrypted
                request.client.certificateNames = caller.certificateNames
                return await inner.middleware(request, next)
            }
        }
        return hooks
    }

    private func control(_ request: HTTPRequest, _ admitted: PeerGate.Admitted) -> HTTPAnswer {
        guard let user = admitted.claim.user else {
            return HTTPAnswer(503, "this instance is the leader, and runs no probes for another\n")
        }
        let principal = self.service.engine.configuration.principal(
            unixUser: user.name,
            isEngineUser: user.isEngineUser,
            isPrivileged: user.isPrivileged
        )
        let api = SocketAPI(self.service.auditedControl, as: principal)
        return admitted.stream { await $0.write(api.reply(to: request.body)) }
    }
}

/// Runs health checks on the instance that the ring chooses, and all other probes on this one.
struct InstanceProber: ProbeRunner {
    let base: any ProbeRunner
    let shared: SharedProbes
    let settings: MonitorSettings

    var executor: (any TaskExecutor)? { self.base.executor }

    func probe(_ order: ProbeRequest, in inventory: Inventory) async -> [ProbeReport] {
        await self.base.probe(order, in: inventory)
    }

    func observe(_ nodes: [NodeName], in inventory: Inventory) async -> [ProbeReport] {
        await self.base.observe(nodes, in: inventory)
    }

    func healthCheck(
        at node: NodeName,
        by monitor: String,
        in inventory: Inventory,
        within time: Milliseconds?
    ) async -> ProbeReport {
        let declared = inventory[node]?.scheduledMonitors.first { $0.name == monitor }
        // Only the leader stores what a cluster has committed, and compares its disks with that.
        if case .kafka(let queries)? = declared?.probe, queries.contains(.assessment) {
            return await self.base.healthCheck(at: node, by: monitor, in: inventory, within: time)
        }
        let timeout = time ?? declared?.timeout
        let check = NamedCheck(
            cluster: inventory.home,
            node: node,
            monitor: monitor,
            timeout: timeout ?? self.settings.timeout
        )
        let facts = await self.shared.facts(of: check) {
            await self.base.healthCheck(at: node, by: monitor, in: inventory, within: time).facts
        }
        return ProbeReport(target: node, facts: facts)
    }
}
