// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunPlan
import RunVocabulary

/// The facts of the kafka probe.
extension SimulatedCluster {
    private static let refused: [String: Fact] = [
        "answered": .bool(false), "serving": .bool(false), "problem": .string(""),
    ]

    private static let settingsProblem = "min.insync.replicas cannot be read while ZooKeeper has no quorum"

    private static func answered(_ problem: String = "") -> [String: Fact] {
        ["answered": .bool(true), "problem": .string(problem), "latency": .span(Milliseconds(3))]
    }

    func has(_ defect: ProbeDefect) -> Bool {
        self.cluster.plantedDefects.contains(defect)
    }

    /// The controller that a probe reaches.
    ///
    /// On a combined node, only `quorum` alone asks the controller.
    private func askedController(at place: Place, _ asked: [KafkaProbeSpec]) -> ControllerQuorum.Voter? {
        if case .broker = place, asked != [.quorum] || self.has(.omitsCombinedControllers) {
            return nil
        }
        return self.controllers.voter(at: place)
    }

    /// `nil` if the node does not speak Kafka's protocol.
    func kafkaFacts(at place: Place, _ asked: [KafkaProbeSpec]) -> [String: Fact]? {
        if let voter = self.askedController(at: place, asked) {
            return self.controllerFacts(voter, asked).merging(voter.process.exitFacts(asked)) { $1 }
        }
        guard case .broker(let index) = place else {
            return nil
        }
        let broker = self.group.brokers[index]
        var facts = self.brokerFacts(index, asked).merging(broker.process.exitFacts(asked)) { $1 }
        if facts["answered"] == .bool(true) {
            facts["registered"] = facts["serving"]
        } else if facts["answered"] == nil || asked.contains(.process),
            self.group.listed(in: broker.datacenter).contains(where: {
                $0.name != broker.name && $0.isResponsive && self.isConfirmed($0)
            })
        {
            facts["registered"] = .bool(broker.isListed)
        }
        if facts["hung"] != nil, facts["answered"] == nil {
            facts["hung"] = facts["registered"].map { .bool($0 == .bool(false)) }
        }
        // These do not need an answer from the broker.
        let script = self.answer(of: broker.name, to: .kafka(asked))?.facts ?? [:]
        for name in ["registered"] + (asked.contains(.process) ? ["exited", "hung"] : []) {
            facts[name] = script[name] ?? facts[name]
        }
        return facts
    }

    // MARK: Controllers

    private func controllerFacts(_ voter: ControllerQuorum.Voter, _ asked: [KafkaProbeSpec]) -> [String: Fact] {
        guard !voter.process.isCut, !voter.process.isFrozen else {
            return SimulatedProcess.silence
        }
        guard voter.isRunning else {
            return Self.refused
        }
        let controllers = self.controllers
        let leader = voter.votes ? controllers.leader : nil
        if self.has(.dependsOnDescribeQuorum), leader?.place != voter.place {
            return Self.answered("DescribeQuorum: NOT_LEADER_OR_FOLLOWER")
        }
        var facts = Self.answered(leader == nil ? "the controllers have no leader" : "")
        facts["serving"] = .bool(leader != nil)
        guard let leader else {
            return facts
        }
        facts["controller"] = .bool(leader.place == voter.place)
        return asked.contains(.quorum) ? facts.merging(controllers.facts) { $1 } : facts
    }

    // MARK: Brokers

    private func brokerFacts(_ index: Int, _ asked: [KafkaProbeSpec]) -> [String: Fact] {
        let broker = self.group.brokers[index]
        let script = self.answer(of: broker.name, to: .kafka(asked))
        guard !broker.process.isCut, !broker.process.isFrozen, script?.isSilent != true else {
            return SimulatedProcess.silence
        }
        guard broker.process.phase == .up else {
            return Self.refused
        }
        guard broker.isResponsive, !self.holdsDescribeQuorum else {
            return SimulatedProcess.silence
        }
        let missingQuorum = self.missingQuorum
        guard broker.isListed || missingQuorum != nil else {
            return Self.answered("the cluster does not list it as alive").merging(["serving": .bool(false)]) { $1 }
        }
        guard broker.isListed, self.isConfirmed(broker) else {
            return Self.answered("no other broker confirms its view of the cluster")
        }
        let isLeaderless = self.usesKRaft && missingQuorum != nil
        var facts = Self.answered(isLeaderless ? missingQuorum ?? "" : "")
        facts["serving"] = .bool(true)
        facts["controller"] =
            isLeaderless ? nil : .bool(self.group.controller(in: broker.datacenter)?.name == broker.name)
        facts["cluster_id"] = .string(
            self.cluster.attributes[broker.name]?.cluster.map { "\($0)-id" } ?? self.cluster.id
        )
        facts["broker_id"] = .int(Int64(index + 1))
        facts["alive_brokers"] = .int(Int64(self.group.listed(in: broker.datacenter).count))
        if asked.contains(.replication) {
            self.addReplication(of: index, to: &facts)
        }
        if asked.contains(.minISR) {
            let isReadable = missingQuorum == nil || self.usesKRaft
            facts["need_all_replicas"] =
                isReadable ? .int(Int64(self.group.partitionsNeedingAllReplicas(in: broker.datacenter))) : nil
            facts["problem"] = isReadable ? facts["problem"] : .string(Self.settingsProblem)
        }
        if asked.contains(.quorum) {
            facts.merge(self.controllers.facts) { $1 }
        }
        for question in asked {
            facts.merge(question.healthyFacts) { $1 }
            facts.merge(script?.facts.filter { question.fields.contains($0.key) } ?? [:]) { $1 }
        }
        return facts
    }

    /// Whether another broker confirms this one's metadata.
    ///
    /// In ZooKeeper mode that must be the controller, unless this one is the controller.
    private func isConfirmed(_ broker: BrokerGroup.Broker) -> Bool {
        if self.usesZooKeeper, let controller = self.group.controller(in: broker.datacenter),
            controller.name != broker.name
        {
            return controller.isResponsive
        }
        let others = self.group.listed(in: broker.datacenter).filter { $0.name != broker.name }
        return others.isEmpty ? !self.usesKRaft || self.missingQuorum == nil : others.contains(where: \.isResponsive)
    }

    private func addReplication(of index: Int, to facts: inout [String: Fact]) {
        let site = self.group.brokers[index].datacenter
        let health = self.group.listedHealth(in: site)
        facts["under_replicated"] = .int(Int64(health.underReplicated))
        facts["offline"] = .int(Int64(health.offline))
        facts["offline_replicas"] = .int(Int64(self.group.offlineReplicas(of: index)))
        facts["hosted_replicas"] = .int(Int64(self.group.hostedReplicas(of: index)))
        facts["lagging_replicas"] = .int(Int64(self.group.laggingReplicas(of: index)))
        let hasQuorum = self.missingQuorum == nil
        // Without ZooKeeper the controller stops answering about reassignments as soon as a broker dies.
        if hasQuorum || !self.usesKRaft && self.group.listed(in: site).allSatisfy(\.process.isReachable) {
            facts["reassigning"] = .int(0)
        }
        if hasQuorum || self.usesKRaft || health.underReplicated == 0 && !self.has(.describesConfigsWithoutQuorum) {
            facts["at_min_isr"] = .int(Int64(health.atMinInSync))
            facts["under_min_isr"] = .int(Int64(health.underMinInSync))
        } else {
            facts["problem"] = .string(Self.settingsProblem)
        }
    }

    /// The number of partitions that would refuse writes without a broker, or `nil` if a probe could not determine it.
    func partitionsKept(by node: NodeName) -> Int? {
        guard case .broker(let index) = self.place(of: node) else {
            return nil
        }
        let facts = self.brokerFacts(index, [.metadata, .replication])
        if facts["serving"] == .bool(false) || facts["at_min_isr"] == .int(0) {
            return 0
        }
        return facts["at_min_isr"] == nil ? nil : self.group.partitionsKept(by: index)
    }

    /// The facts of the `kafka_storage` probe.
    func storageFacts(of index: Int) -> [String: Fact] {
        let broker = self.group.brokers[index]
        return Self.answered().merging([
            "has_data": .bool(!broker.isDiskEmpty), "lacking_partitions": .strings([]),
            "used_percent": .int(broker.isDiskFull ? 100 : 0),
            "details": .string(broker.isDiskEmpty ? "the log directory is empty" : "the log directory has its data"),
        ]) { $1 }
    }

    // MARK: Planted defects

    private var holdsDescribeQuorum: Bool {
        self.has(.dependsOnDescribeQuorum) && self.usesKRaft && self.missingQuorum != nil
    }

    private func blocksThread(_ asked: [KafkaProbeSpec]) -> Bool {
        self.has(.describesConfigsWithoutQuorum) && asked.contains(.replication) && self.usesZooKeeper
            && self.missingQuorum != nil
    }

    /// Whether a running broker leaves a request of the probe unanswered until the timeout.
    func stalls(at place: Place, _ asked: [KafkaProbeSpec]) -> Bool {
        guard case .broker(let index) = place, self.group.brokers[index].process.phase == .up,
            !self.cluster.plantedDefects.isEmpty, self.askedController(at: place, asked) == nil
        else {
            return false
        }
        return !self.group.brokers[index].isResponsive || self.holdsDescribeQuorum || self.blocksThread(asked)
    }

    /// Applies the side effect of a probe.
    ///
    /// Only a planted defect has one.
    mutating func receive(_ question: ProbeRequest.Question, at node: NodeName) {
        guard case .kafka(let asked) = question, self.blocksThread(asked),
            case .broker(let index) = self.place(of: node),
            self.group.brokers[index].isResponsive
        else {
            return
        }
        self.group.brokers[index].blockedThreads += 1
        if !self.group.brokers[index].isResponsive {
            let harm =
                "\(node) accepts no writes: probes have blocked all \(BrokerGroup.handlerThreads) of its "
                + "request handler threads"
            self.record([], [harm])
        }
    }
}

extension SimulatedProcess {
    fileprivate func exitFacts(_ asked: [KafkaProbeSpec]) -> [String: Fact] {
        asked.contains(.process) && !self.isCut ? ["exited": .bool(self.phase == .down), "hung": .bool(false)] : [:]
    }
}
