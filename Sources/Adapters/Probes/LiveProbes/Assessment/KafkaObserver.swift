// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Failover
import KafkaAssessment
import ProbeKafka
import RunPlan
import RunVocabulary

/// Gathers one round of observations of a Kafka cluster.
///
/// It logs in only to the hosts of servers that have failed, of those whose copies decide about their starts, and of
/// ZooKeeper's voters after an election.
struct KafkaObserver: Sendable {
    typealias Server = KafkaObservations.Server

    /// The longest time for which a monitor's round stands while no port changes.
    private static let calmLifetime = Duration.seconds(10)
    private static let portTimeout = Milliseconds.seconds(2)
    private static let width = 32

    let runner: LiveProbeRunner
    let inventory: Inventory
    /// The brokers, controllers and ZooKeeper members, as ``Node/servers`` gives them.
    let nodes: [Node]
    let timeout: Milliseconds

    var key: String { LiveProbeRunner.key(of: self.nodes, in: self.inventory) }
    var historyKey: String { LiveProbeRunner.historyKey(of: self.nodes, in: self.inventory) }
    var isMonitor: Bool { if case .monitor = self.runner.sharing { true } else { false } }

    /// Observes the cluster, unless a monitor's previous round is recent and the ports are as they were then.
    ///
    /// After a change the rounds slow down gradually, because a service manager needs a moment to notice an exit.
    func round(after previous: KafkaRound?) async -> KafkaRound {
        let servers = await self.checkPorts()
        let now = ContinuousClock.now
        let isSame = previous?.assessment.observations.servers.elementsEqual(zip(self.nodes, servers)) { old, new in
            old.name == new.1.name && (old.port == new.1.port || new.0.isMemberOnly)
        }
        let changedAt = isSame == true ? previous?.changedAt ?? now : now
        if let previous, isSame == true, now - previous.observedAt < min(Self.calmLifetime, (now - changedAt) / 2) {
            return previous
        }
        return KafkaRound(
            assessment: KafkaAssessment(await self.observe(servers)),
            observedAt: now,
            changedAt: changedAt
        )
    }

    func checkPorts() async -> [Server] {
        await self.each(self.nodes.indices) { await self.server(self.nodes[$0]) }
    }

    /// Checks a node's port.
    ///
    /// ZooKeeper logs a warning for each bare connection, so its members are only queried.
    private func server(_ node: Node) async -> Server {
        let isVoter = node.has(.kraftController) || node.has(.zookeeper) && node.isVoter && node.isMemberOnly
        var server = Server(
            node.name,
            id: node.id.flatMap { Int32(exactly: $0) },
            isBroker: node.has(.kafkaBroker),
            isVoter: isVoter
        )
        server.isSecondOnNode = node.isMemberOnly && self.inventory[node.name]?.has(.kafkaBroker) == true
        if !node.isMemberOnly, !node.isControllerWithoutPort {
            let facts = await self.runner.askTCP(node.kafkaPortName(asking: [.metadata]), of: node, Self.portTimeout)
            server.port = Self.port(facts["open"])
        }
        return server
    }

    static func port(_ isOpen: Fact?) -> Server.Port {
        isOpen.map { $0 == .bool(true) ? .open : .refused } ?? .silent
    }

    private func observe(_ checked: [Server]) async -> KafkaObservations {
        self.runner.kafkaMemory.update(self.key) { seen in
            seen.records.closed = Set(checked.filter { $0.isBroker && $0.port == .refused }.compactMap(\.id))
        }
        async let voters = self.votes(among: checked)
        async let objection = self.failoverObjection()
        async let inspected = self.each(checked.indices) { index in
            checked[index].port == .refused
                ? await self.inspectingClosed(checked[index], self.nodes[index]) : checked[index]
        }
        let (listed, readings) = await self.takingMembership(checked)
        let state = await self.clusterState(from: listed)
        let members = self.addingUnfenced(to: listed, state)
        let (votes, closed) = await (voters, inspected)
        let servers: [Server] = await self.each(checked.indices) { index in
            var server = closed[index]
            server.take(isMember: members[index].isMember, answers: false, wasCutOff: members[index].isCutOff)
            return await self.completing(server, self.nodes[index], vote: votes[server.name], state?.state)
        }
        var observations = KafkaObservations(
            servers: servers,
            hasQuorum: self.hasQuorum(votes, isConfirmed: state != nil)
        )
        // A broker that lists only itself has no witness, and is contradicted by any other that serves.
        let isDisputed = state?.state.brokers.count == 1 && servers.count { $0.isBroker && $0.isListed == true } > 1
        observations.partitions = isDisputed ? nil : state?.state.partitions(evenIfWhole: !servers.allSatisfy(\.isUp))
        observations.servers = await self.namingFailedDirectories(in: observations)
        let committed = self.committed(votes: votes, readings)
        observations.servers = await self.readingRunningCopies(in: observations, always: self.beginsEpoch(committed))
        self.tryLogins(ofSilent: servers)
        await self.learnDirectories(of: servers)
        observations.history = await self.history(after: observations, committed: committed)
        observations.lacksHistory = observations.history.committed == nil
        observations = await self.comparingPositions(in: observations, from: isDisputed ? nil : state)
        if await self.rememberRecords(in: observations) {
            observations.servers = await self.each(servers.indices) { [servers = observations.servers] in
                servers[$0].lacksRecords ? await self.inspectingClosed(servers[$0], self.nodes[$0]) : servers[$0]
            }
        }
        observations.servers = await self.readingLogs(in: observations)
        observations.brokerIDs = state?.state.brokerIDs ?? []
        observations.topics = await self.topicSettings(observations.hasQuorum == true ? state : nil)
        observations.objection = await objection
        let now = ContinuousClock.now
        self.runner.kafkaMemory.update(self.key) { seen in
            for server in servers where server.isBroker && server.isUp && server.isListed == true {
                seen.servingAt[server.name] = now
            }
            seen.cutOff = Set(servers.filter(\.isCutOff).map(\.name))
            seen.records.take(assignments: observations.hasQuorum == true ? observations.partitions ?? [] : [])
        }
        return observations
    }

    /// Asks the failover's coordinator, which only runs know, whether the clients have left this cluster.
    private func failoverObjection() async -> String? {
        let names = Set(
            [self.inventory.clusterName] + self.nodes.flatMap { [$0.cluster, $0.datacenter].compactMap { $0 } }
        )
        guard let context = self.runner.failover else {
            return nil
        }
        guard !context.usesSitePrograms else {
            return "the site's own programs may have failed the cluster over"
        }
        do {
            let site = try FailoverSite(self.runner, in: self.inventory, timeout: Milliseconds(self.timeout.count / 2))
            // A pair that is named only on the command line may include this cluster.
            let pair = site.settings.pair
            guard site.settings.service != nil, pair.contains("") || !names.isDisjoint(with: pair) else {
                return nil
            }
            if let lock = try await site.coordinator.read("lock") {
                return "the failover lock is held by \(lock.value.printable)"
            }
            return try await site.active().flatMap {
                names.contains($0) ? nil : "the clients have been failed over to \($0)"
            }
        } catch {
            return "the cluster may have been failed over: \(error.message)"
        }
    }

    func each<Value: Sendable>(
        _ indices: Range<Int>,
        _ body: @escaping @Sendable (Int) async -> Value
    ) async -> [Value] {
        await withTaskGroup(of: (Int, Value).self) { group in
            var values: [Int: Value] = [:]
            for index in indices {
                if index >= Self.width, let done = await group.next() { values[done.0] = done.1 }
                group.addTask { (index, await body(index)) }
            }
            for await (index, value) in group { values[index] = value }
            return indices.compactMap { values[$0] }
        }
    }

    /// Asks the next source when one fails or is slow, and returns the first usable answer, or else the first of all.
    static func ask<Source: Sendable, Value: Sendable>(
        inTurn sources: [Source],
        patience: Duration,
        read: @escaping @Sendable (Source) async -> Value,
        until isUsable: @escaping @Sendable (Value) -> Bool
    ) async -> Value? {
        await withTaskGroup(of: Value?.self, returning: Value?.self) { group in
            var waiting = sources[...]
            var failures: [Value] = []
            while failures.count < sources.count {
                if let source = waiting.popFirst() {
                    group.addTask { .some(await read(source)) }
                    group.addTask {
                        try? await Task.sleep(for: patience)
                        return .none
                    }
                }
                guard case .some(.some(let value)) = await group.next() else { continue }
                if isUsable(value) {
                    group.cancelAll()
                    return .some(value)
                }
                failures.append(value)
            }
            group.cancelAll()
            return failures.first
        }
    }
}

extension Node {
    /// The node itself, or if it is both a broker and a ZooKeeper member, one node for each.
    var servers: [Node] {
        guard self.has(.kafkaBroker), self.has(.zookeeper), !self.has(.kraftController) else {
            return [self]
        }
        return [RoleTraits.kafkaBroker, .zookeeper].map { role in
            var node = self
            (node.roles, node.isVoter) = ([role.name], self.isVoter && role == .zookeeper)
            return node
        }
    }

    /// Whether it is a ZooKeeper member and runs no Kafka server.
    var isMemberOnly: Bool { !self.has(.kafkaBroker) && !self.has(.kraftController) }
}
