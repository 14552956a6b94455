// Selfheal
// SPDX-License-Identifier: Apache-2.0

import KafkaAssessment
import ProbeKafka
import Probes
import RunActions
import RunPlan
import RunVocabulary

/// Finds out more about the servers that have failed.
extension KafkaObserver {
    /// A dead broker stays listed until its session ends, so only a listing this long after a start is about that process.
    private static let listingLag = Duration.seconds(30)

    func completing(
        _ server: Server,
        _ node: Node,
        vote: [String: Fact]?,
        _ state: ClusterState?
    ) async -> Server {
        var server = server
        guard server.isBroker else {
            server.isListed = vote?["serving"].map { $0 == .bool(true) }
            guard node.isMemberOnly else {
                return server
            }
            server.port = Self.port(vote?["answered"])
            return server.port == .refused ? await self.inspectingClosed(server, node) : server
        }
        server.isListed = state.flatMap { state in server.id.map { id in state.brokers.contains { $0.id == id } } }
        guard server.port != .refused, state != nil, server.isListed != true, !server.isCutOff else {
            return server
        }
        // Its own confirmed view decides, because it may have no id, or belong to another cluster of the inventory.
        let timeout = Milliseconds(self.timeout.count / 4)
        let isDropped = server.isListed == false
        async let service = isDropped ? self.service(of: node, timeout) : [:]
        let own = await self.runner.askKafka([.metadata], of: node, in: self.inventory, timeout)
        server.isListed = own["serving"].map { $0 == .bool(true) } ?? server.isListed
        server.isUnresponsive = own["answered"] == nil
        let facts = await service
        server.take(service: facts)
        if case .span(let uptime)? = facts["uptime"],
            let seen = self.runner.kafkaMemory.update(self.key, { $0.servingAt[node.name] })
        {
            server.hasServed = uptime.duration >= ContinuousClock.now - seen + Self.listingLag
        }
        return server
    }

    /// Reads the service and the disks of a server whose port is closed.
    func inspectingClosed(_ server: Server, _ node: Node) async -> Server {
        let timeout = Milliseconds(self.timeout.count * 3 / 4)
        async let service = self.service(of: node, timeout)
        async let copy = self.readingCopy(of: server, node, timeout)
        let directories = ["log_dirs", "metadata_dir"].compactMap { node.labels[$0] }.joined(separator: ",")
        var storage: [String: Fact]?
        if !node.isMemberOnly, !directories.isEmpty, !server.isBroker || node.labels["log_dirs"] != nil {
            let call = ProbeCall(.kafkaStorage, ["directories": directories])
            storage = await self.runner.askKafkaStorage(call, of: node, in: self.inventory, timeout)
        } else if server.isBroker {
            storage = await self.learnedStorage(of: node, timeout)
        }
        var inspected = await copy
        if server.isBroker, node.ssh != nil { inspected.storage = .unchecked }
        if let storage { inspected.take(storage: storage) }
        inspected.take(service: await service)
        return inspected
    }

    /// Tries the SSH port of each server that has fallen silent, in the background, so that no later reading waits for it.
    func tryLogins(ofSilent servers: [Server]) {
        let silent = Set(servers.filter { $0.port == .silent }.map(\.name))
        let known = self.runner.kafkaMemory.update(self.key) { exchange(&$0.silent, with: silent) }
        for node in self.nodes where silent.contains(node.name) && !known.contains(node.name) {
            if let access = node.ssh, access.jumps?.isEmpty ?? true, let port = UInt16(exactly: access.port) {
                self.runner.prober.watch(address: access.address, port: port)
            }
        }
    }

    /// Asks the running brokers that have offline replicas which of their directories have failed.
    func namingFailedDirectories(in observations: KafkaObservations) async -> [Server] {
        let ids = Set((observations.partitions ?? []).lazy.flatMap(\.offline))
        return await self.each(observations.servers.indices) { index in
            var server = observations.servers[index]
            let timeout = Milliseconds(self.timeout.count / 8)
            if server.isBroker, server.isUp, server.id.map(ids.contains) == true,
                let probe = try? self.runner.probe(
                    of: self.nodes[index],
                    asking: [.metadata],
                    in: self.inventory,
                    timeout
                )
            {
                server.failedDirectories = await probe.failedDirectories(using: self.runner.prober)
            }
            return server
        }
    }

    private func service(of node: Node, _ timeout: Milliseconds) async -> [String: Fact] {
        let role: RoleTraits =
            node.has(.kafkaBroker) ? .kafkaBroker : node.has(.kraftController) ? .kraftController : .zookeeper
        return await self.runner.askService(
            ProbeCall(.service, ["name": role.service]),
            of: node,
            in: self.inventory,
            timeout
        )
    }
}
