// Selfheal
// SPDX-License-Identifier: Apache-2.0

import KafkaAssessment
import ProbeKafka
import Probes
import RunActions
package import RunPlan
import RunVocabulary
import SecretSources
import SystemIO

extension LiveProbeRunner {
    func askKafka(
        _ questions: [RunPlan.KafkaProbeSpec],
        of node: Node,
        in inventory: Inventory,
        _ timeout: Milliseconds
    ) async -> [String: Fact] {
        if questions.contains(.assessment) {
            let others = questions.filter { $0 != .assessment }
            async let own = others.isEmpty ? [:] : self.askKafka(others, of: node, in: inventory, timeout)
            let assessed = await self.assessment(beside: node, in: inventory, timeout).facts(of: node.name)
            return RunPlan.KafkaProbeSpec.merging(assessed, into: await own)
        }
        let isController = node.isProbedAsController(asking: questions)
        // A combined node without a controller's port is asked on its broker's listener.
        if isController, node.controllerPortName != nil || node.isControllerWithoutPort {
            return await self.askController(questions, of: node, in: inventory, timeout)
        }
        return await self.askListener(questions, of: node, in: inventory, timeout)
    }

    /// Asks the node itself.
    func askListener(
        _ questions: [RunPlan.KafkaProbeSpec],
        of node: Node,
        in inventory: Inventory,
        _ timeout: Milliseconds
    ) async -> [String: Fact] {
        let probe: KafkaProbe
        do throws(SecretReading.Problem) {
            guard let found = try self.probe(of: node, asking: questions, in: inventory, timeout) else {
                return .failed(.unconfigured, "\(node.name) has no port 'broker'")
            }
            probe = found
        } catch {
            return .failed(.unconfigured, "the Kafka password is unavailable: \(error.message)")
        }
        let asked = Set(questions.compactMap { ProbeKafka.KafkaProbeSpec(rawValue: $0.rawValue) })
        let start = ContinuousClock.now
        let isBroker = node.has(.kafkaBroker) && !probe.asksAsController
        // A silent broker uses up the timeout, so the others are asked shortly before it ends.
        let witnessTime = min(Milliseconds(timeout.count / 3), BrokerWitnesses.timeLimit)
        let early = Task {
            try await Task.sleep(for: timeout.duration - witnessTime.duration)
            if isBroker { _ = await self.testimony(about: node, in: inventory, witnessTime) }
        }
        let port = node.kafkaPortName(asking: questions)
        let asksProcess = questions.contains(.process)
        let earlyStatus = Task {
            try await Task.sleep(for: timeout.duration - witnessTime.duration)
            return asksProcess && isBroker
                ? await self.process(of: node, in: inventory, by: start + timeout.duration).hasExited : nil
        }
        defer { earlyStatus.cancel() }
        async let isOpen = asksProcess ? self.askTCP(port, of: node, timeout)["open"] : nil
        let report = await probe.ask(asked, using: self.prober)
        early.cancel()
        var facts = report.facts
        facts["latency"] = .span(Milliseconds(ContinuousClock.now - start))
        facts["last_copy_brokers"] = report.lastCopyBrokers.map { ids in
            let holders = ids.compactMap { id in inventory.nodes.first { $0.has(.kafkaBroker) && $0.id == Int(id) } }
            return .strings(holders.map(\.name.text))
        }
        let isRefused = report.answered == false
        if isBroker, report.isSilent || isRefused && asksProcess {
            let testimony = await self.testimony(about: node, in: inventory, witnessTime)
            facts["registered"] = testimony?.isListed.map { .bool($0) }
            facts.addProblem(testimony?.text)
        } else if isBroker, !isRefused {
            facts["registered"] = facts["serving"]
        }
        if asksProcess, isRefused {
            let process = await self.process(of: node, in: inventory, by: start + timeout.duration)
            facts["exited"] = process.hasExited.map { .bool($0) }
            facts.addProblem(process.problem)
        } else if asksProcess, await isOpen == .bool(true) || report.answered == true {
            facts["exited"] = .bool(false)
        }
        if asksProcess, report.answered != nil || facts["registered"] == .bool(true) {
            facts["hung"] = .bool(false)
        } else if asksProcess, report.isSilent, facts["registered"] == .bool(false) {
            var hasExited: Bool?
            // A port that is known to be silent fails before the early reading of the service has begun.
            if ContinuousClock.now - start < timeout.duration - witnessTime.duration {
                earlyStatus.cancel()
                hasExited = await self.process(of: node, in: inventory, by: start + timeout.duration).hasExited
            } else {
                hasExited = try? await earlyStatus.value
            }
            facts["hung"] = hasExited.map { .bool(!$0) }
        }
        return facts
    }

    /// Returns the number of partitions that would refuse writes without the broker, or `nil` if that is unknown.
    package func partitionsKept(by node: Node, in inventory: Inventory) async -> Int? {
        let probe = try? self.probe(of: node, asking: [.replication], in: inventory, self.observationTimeout)
        return await probe?.partitionsKept(using: self.prober)
    }

    /// Returns `nil` for a node without a `broker` port.
    func probe(
        of node: Node,
        asking questions: [RunPlan.KafkaProbeSpec],
        in inventory: Inventory,
        _ timeout: Milliseconds
    ) throws(SecretReading.Problem) -> KafkaProbe? {
        let port = node.kafkaPortName(asking: questions)
        guard let endpoint = Self.endpoint(of: node, port: port) else {
            return nil
        }
        var probe = KafkaProbe(
            endpoint: endpoint,
            brokerID: node.id.flatMap { Int32(exactly: $0) },
            clusterID: Self.clusterID(in: inventory, beside: node),
            timeout: timeout.duration,
            now: SystemWallClock().now.milliseconds,
            locate: { Self.locate($0, in: inventory, beside: node) }
        )
        let controllers = inventory.nodes.compactMap { other in
            other.controllerPortName.flatMap { Self.endpoint(of: other, port: $0) }.map { (endpoint: $0, id: other.id) }
        }
        if !controllers.isEmpty {
            let access = try self.kafkaAccess(inventory.kafka?.forControllers)
            probe.controllers = KafkaControllers(endpoints: controllers.map(\.endpoint), access: access)
            for (endpoint, id) in controllers {
                probe.controllers.ids[endpoint] = id.flatMap { Int32(exactly: $0) }
            }
        }
        probe.access =
            port == node.controllerPortName ? probe.controllers.access : try self.kafkaAccess(inventory.kafka)
        probe.asksAsController = node.isProbedAsController(asking: questions)
        probe.zooKeeperQuorum = { await self.zooKeeperQuorum(in: inventory, Milliseconds(timeout.count / 5)) }
        probe.ledger = self.requests
        for monitor in node.scheduledMonitors {
            if case .generic(let call) = monitor.probe, call.descriptor == .kafkaCanary, let topic = call.texts["topic"]
            {
                probe.canaryTopics.insert(topic.text)
            }
        }
        if case .monitor(let lifetime) = self.sharing {
            let cluster = "\(inventory.clusterName) \(inventory.home == nil ? node.datacenter : "")"
            probe.views = SharedViews(self.kafkaMemory.views, cluster: cluster, lifetime: lifetime)
        }
        return probe
    }

    /// Whether ZooKeeper has a quorum: one voter that serves proves it.
    ///
    /// `nil` if the configuration lists none, or none answers.
    private func zooKeeperQuorum(in inventory: Inventory, _ timeout: Milliseconds) async -> Bool? {
        let voters = inventory.nodes.filter { $0.isVoter && $0.has(.zookeeper) }
        return await withTaskGroup(of: Fact?.self) { group in
            for voter in voters {
                group.addTask { await self.ask(.zookeeper([.srvr]), of: voter, in: inventory, timeout)["serving"] }
            }
            var notServing = 0
            for await serving in group {
                if serving == .bool(true) {
                    group.cancelAll()
                    return true
                }
                notServing += serving == .bool(false) ? 1 : 0
            }
            // The silent members could have a quorum, but refusing to send costs only two facts.
            return notServing > 0 ? false : nil
        }
    }

    /// The address of another broker: as the configuration says if it knows the id, else as the broker advertises itself.
    static func locate(_ broker: KafkaBroker, in inventory: Inventory, beside node: Node) -> KafkaEndpoint? {
        let known = inventory.nodes.first { other in
            other.id == Int(broker.id) && !Set(other.roles).isDisjoint(with: node.roles)
        }
        if let known, let endpoint = Self.endpoint(of: known) { return endpoint }
        return UInt16(exactly: broker.port).map { KafkaEndpoint(address: broker.host, port: $0) }
    }

    /// The expected cluster id; under `cluster`, brokers in several datacenters may be several clusters.
    static func clusterID(in inventory: Inventory, beside node: Node) -> String? {
        guard !inventory.clusterID.isEmpty else {
            return nil
        }
        var alike: [Node] { inventory.nodes.filter { !Set($0.roles).isDisjoint(with: node.roles) } }
        return inventory.home != nil || Set(alike.map(\.datacenter)).count == 1 ? inventory.clusterID : nil
    }

    static func endpoint(of node: Node, port: String = "broker") -> KafkaEndpoint? {
        node.port(named: port).flatMap { UInt16(exactly: $0) }.map { KafkaEndpoint(address: node.host, port: $0) }
    }
}

extension KafkaReport {
    /// The report as facts with the language's field names.
    ///
    /// Unknown values are omitted.
    var facts: [String: Fact] {
        var facts: [String: Fact] = ["problem": .string(self.problem ?? "")]
        facts.setFailure(.first(among: self.failures.map(ProbeFailureKind.init)))
        facts["answered"] = self.answered.map { .bool($0) }
        facts["serving"] = self.serving.map { .bool($0) }
        facts["controller"] = self.controller.map { .bool($0) }
        facts["broker_id"] = self.id.map { .int(Int64($0)) }
        facts["cluster_id"] = self.clusterID.map { .string($0) }
        facts["alive_brokers"] = self.brokers.map { .int(Int64($0)) }
        facts["under_replicated"] = self.underReplicated.map { .int(Int64($0)) }
        facts["offline"] = self.offline.map { .int(Int64($0)) }
        facts["at_min_isr"] = self.atMinISR.map { .int(Int64($0)) }
        facts["under_min_isr"] = self.underMinISR.map { .int(Int64($0)) }
        facts["reassigning"] = self.reassigning.map { .int(Int64($0)) }
        facts["offline_replicas"] = self.offlineReplicas.map { .int(Int64($0)) }
        facts["hosted_replicas"] = self.hostedReplicas.map { .int(Int64($0)) }
        facts["lagging_replicas"] = self.laggingReplicas.map { .int(Int64($0)) }
        facts["need_all_replicas"] = self.needAllReplicas.map { .int(Int64($0)) }
        facts.setList("single_replica_topics", to: self.singleReplicaTopics)
        facts.setList("offline_partitions", to: self.offlinePartitions)
        facts["displaced_leaders"] = self.displacedLeaders.map { .int(Int64($0)) }
        facts.setList("moves", to: self.moves)
        facts["stalled_moves"] = self.stalledMoves.map { .int(Int64($0)) }
        facts["move_backlog"] = self.moveBacklog.map { .int($0) }
        facts.setList("stalled_partitions", to: self.stalledPartitions)
        facts.setList("move_backlogs", to: self.moveBacklogs)
        facts["throttled"] = self.throttled.map { .bool($0) }
        facts["throttle_plan"] = self.throttlePlan.map { .string($0) }
        facts.setList("hanging_transactions", to: self.hangingTransactions)
        facts["drain_plan"] = self.drainPlan.map { .string($0) }
        facts["drain_partitions"] = self.drainPartitions.map { .int(Int64($0)) }
        facts.setList("drain_obstacles", to: self.drainObstacles)
        facts["election_plan"] = self.electionPlan.map { .string($0) }
        facts["election_losses"] = self.electionLosses.map { .strings($0) }
        facts.setList("unrecoverable_partitions", to: self.unrecoverablePartitions)
        facts.setList("last_copies", to: self.lastCopies)
        facts["lag_seconds"] = self.lagSeconds.map { .int($0) }
        facts["lag_messages"] = self.lagMessages.map { .int($0) }
        facts["lag_group"] = self.lagGroup.map { .string($0) }
        facts["quorum_leader"] = self.quorumLeader.map { .int(Int64($0)) }
        facts["quorum_size"] = self.quorumSize.map { .int(Int64($0)) }
        facts["synced_voters"] = self.syncedVoters.map { .int(Int64($0)) }
        if let software = self.software {
            facts["distribution"] = .string(software.distribution.rawValue)
            facts["version"] = software.version.map { .string($0) }
            facts["features"] = .strings(software.features)
            facts["unsupported"] = .strings(software.unsupported.map { "\($0.key.rawValue): \($0.value)" }.sorted())
        }
        if let membership = self.membership {
            facts["dynamic_quorum"] = .bool(membership.isDynamic)
            facts["quorum_role"] = .string(membership.role.rawValue)
            facts["stale_directory"] = .string(membership.staleDirectory ?? "")
        }
        return facts
    }
}
