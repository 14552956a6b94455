// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunCore
import RunPlan
import RunSimulator
import RunVocabulary

/// The facts of the kafka probe.
///
/// `node` is the probed node as the probe sees it, which differs from its state in `world` when the answer is wrong.
extension ClusterModel {
    private static let refused: [String: Fact] = [
        "answered": .bool(false), "serving": .bool(false), "problem": .string(""),
    ]

    private static let settingsProblem = "min.insync.replicas cannot be read while ZooKeeper has no quorum"

    private static func answered(_ problem: String = "") -> [String: Fact] {
        ["answered": .bool(true), "problem": .string(problem), "latency": Self.latency]
    }

    func has(_ defect: ProbeDefect) -> Bool {
        self.kafka.plantedDefects.contains(defect)
    }

    /// `nil` if the node does not speak Kafka's protocol.
    func kafkaFacts(
        _ index: Int,
        _ node: NodeState,
        _ asked: [KafkaProbeSpec],
        _ clusterState: AbstractCluster
    ) -> [String: Fact]? {
        let isBroker = self.kinds[index] == .broker
        // Only a process that is really down has exited, whatever its port seems to say.
        let hasExited = node.phase == .down && clusterState[index].phase == .down
        let process: [String: Fact] = asked.contains(.process) ? ["exited": .bool(hasExited)] : [:]
        if self.controllers.contains(index), !isBroker || asked == [.quorum] && !self.has(.omitsCombinedControllers) {
            return self.controllerFacts(index, node, asked, clusterState).merging(process) { $1 }
        }
        guard isBroker else {
            return nil
        }
        var facts = self.brokerFacts(index, node, asked, clusterState).merging(process) { $1 }
        if facts["answered"] == .bool(true) {
            facts["registered"] = facts["serving"]
        } else if facts["answered"] == nil || asked.contains(.process) {
            facts.merge(self.listing(of: index, clusterState)) { $1 }
        }
        return facts
    }

    /// Returns `registered` as the other brokers report it, if one of them can be asked.
    func listing(of index: Int, _ clusterState: AbstractCluster) -> [String: Fact] {
        let hasWitness = self.site(of: index).contains {
            $0 != index && self.brokerFacts($0, clusterState[$0], [], clusterState)["serving"] == .bool(true)
                && clusterState[$0].isReachable
        }
        return hasWitness ? ["registered": .bool(clusterState[index].isListed)] : [:]
    }

    // MARK: Controllers

    /// The controller of a combined node runs as soon as the process does, before the broker opens its port.
    func runsController(_ index: Int, _ node: NodeState) -> Bool {
        self.kinds[index] == .broker ? node.phase != .down : node.phase == .up
    }

    private func voting(_ clusterState: AbstractCluster) -> [Int] {
        self.controllers.filter {
            self.runsController($0, clusterState[$0]) && !clusterState[$0].isCut && !clusterState[$0].isIsolated
        }
    }

    /// The controllers have a leader as long as a majority of them votes.
    func leadingController(_ clusterState: AbstractCluster) -> Int? {
        let voting = self.voting(clusterState)
        return voting.count >= Inventory.quorum(voters: self.controllers.count)
            ? clusterState.favourite(among: voting) : nil
    }

    private func controllerFacts(
        _ index: Int,
        _ node: NodeState,
        _ asked: [KafkaProbeSpec],
        _ clusterState: AbstractCluster
    ) -> [String: Fact] {
        guard self.runsController(index, node) else {
            return Self.refused
        }
        let leader = self.leadingController(clusterState)
        if self.has(.dependsOnDescribeQuorum), leader != index {
            return Self.answered("DescribeQuorum: NOT_LEADER_OR_FOLLOWER")
        }
        var facts = Self.answered(leader == nil ? "the controllers have no leader" : "")
        facts["serving"] = .bool(leader != nil)
        facts["controller"] = leader.map { .bool($0 == index) }
        return asked.contains(.quorum) ? facts.merging(self.quorumFacts(clusterState)) { $1 } : facts
    }

    private func quorumFacts(_ clusterState: AbstractCluster) -> [String: Fact] {
        guard let leader = self.leadingController(clusterState) else {
            return [:]
        }
        return [
            "quorum_leader": .int(Int64(self.inventory.nodes[leader].id ?? leader)),
            "quorum_size": .int(Int64(self.controllers.count)),
            "synced_voters": .int(Int64(self.voting(clusterState).count)),
        ]
    }

    // MARK: Brokers

    private func brokerFacts(
        _ index: Int,
        _ node: NodeState,
        _ asked: [KafkaProbeSpec],
        _ clusterState: AbstractCluster
    ) -> [String: Fact] {
        guard node.phase == .up else {
            return Self.refused
        }
        let isLeaderless = !self.controllers.isEmpty && !self.hasLeaders(clusterState)
        guard !isLeaderless || !self.has(.dependsOnDescribeQuorum) else {
            return Self.silence
        }
        let listed = self.site(of: index).filter { clusterState[$0].isListed }
        let controller = clusterState.favourite(among: listed)
        let others = listed.filter { $0 != index }
        let isConfirmed =
            if self.usesZooKeeper, let controller, controller != index {
                clusterState[controller].isReachable
            } else {
                others.isEmpty ? !isLeaderless : others.contains { clusterState[$0].isReachable }
            }
        guard node.isListed, isConfirmed else {
            return Self.answered("no other broker confirms its view of the cluster")
        }
        var facts = Self.answered(isLeaderless ? "the controllers have no leader" : "")
        facts["serving"] = .bool(true)
        facts["controller"] = isLeaderless ? nil : .bool(controller == index)
        facts["alive_brokers"] = .int(Int64(listed.count))
        facts["broker_id"] = .int(Int64(self.inventory.nodes[index].id ?? index))
        facts["cluster_id"] = .string(self.inventory.clusterID(of: self.inventory.nodes[index]))
        // A search with guesses makes these opaque, if the plan reads them.
        for question in asked {
            facts.merge(question.healthyFacts) { $1 }
        }
        if asked.contains(.replication) {
            self.addReplication(of: index, clusterState, to: &facts)
        }
        if asked.contains(.minISR) {
            let site = self.site(of: index)
            let count = self.partitions.count {
                site.contains($0.replicas[0]) && $0.replicas.count > 1
                    && $0.replicas.count <= self.kafka.minInSyncReplicas
            }
            let isReadable = !self.usesZooKeeper || self.hasLeaders(clusterState)
            facts["need_all_replicas"] = isReadable ? .int(Int64(count)) : nil
            facts["problem"] = isReadable ? facts["problem"] : .string(Self.settingsProblem)
        }
        return asked.contains(.quorum) ? facts.merging(self.quorumFacts(clusterState)) { $1 } : facts
    }

    /// The brokers of its datacenter, which are a cluster of their own.
    private func site(of broker: Int) -> [Int] {
        self.brokers.filter { self.inventory.nodes[$0].datacenter == self.inventory.nodes[broker].datacenter }
    }

    /// Counts partitions by the metadata, which is frozen while there is no quorum.
    private func addReplication(of broker: Int, _ clusterState: AbstractCluster, to facts: inout [String: Fact]) {
        var (lacking, offline, atLeast, under): (Int64, Int64, Int64, Int64) = (0, 0, 0, 0)
        let site = self.site(of: broker)
        for partition in self.partitions where site.contains(partition.replicas[0]) {
            let replicas = partition.replicas.count
            let least = min(self.kafka.minInSyncReplicas, replicas)
            let inSync = partition.inSync(clusterState).count { partition.isListed($0, clusterState) }
            lacking += inSync < replicas ? 1 : 0
            offline += inSync == 0 ? 1 : 0
            atLeast += inSync == least && replicas > least ? 1 : 0
            under += inSync < least ? 1 : 0
        }
        facts["under_replicated"] = .int(lacking)
        facts["offline"] = .int(offline)
        facts["offline_replicas"] = .int(clusterState[broker].hasOfflineDirectory ? 1 : 0)
        let lagging = self.partitions.count { partition in
            let inSync = partition.inSync(clusterState)
            return partition.replicas.contains(broker) && !inSync.contains(broker)
                && inSync.contains { partition.isListed($0, clusterState) }
        }
        facts["lagging_replicas"] = .int(Int64(lagging))
        facts["hosted_replicas"] = .int(Int64(self.partitions.count { $0.replicas.contains(broker) }))
        let hasQuorum = self.hasLeaders(clusterState)
        if hasQuorum
            || self.usesZooKeeper && site.allSatisfy({ !clusterState[$0].isListed || clusterState[$0].isReachable })
        {
            facts["reassigning"] = .int(0)
        }
        if hasQuorum || !self.usesZooKeeper || lacking == 0 && !self.has(.describesConfigsWithoutQuorum) {
            facts["at_min_isr"] = .int(atLeast)
            facts["under_min_isr"] = .int(under)
        } else {
            facts["problem"] = .string(Self.settingsProblem)
        }
    }
}

extension AbstractCluster {
    fileprivate func favourite(among nodes: [Int]) -> Int? {
        nodes.first { self[$0].isPreferredController } ?? nodes.first
    }
}
