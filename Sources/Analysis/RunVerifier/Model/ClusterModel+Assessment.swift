// Selfheal
// SPDX-License-Identifier: Apache-2.0

import KafkaAssessment
import RunPlan
import RunSimulator
import RunVocabulary

/// Answers the Kafka probe's query `assessment` with the function that assesses real clusters.
///
/// The model does not record why a node is down. In an attended run that is unknown, so every start has an objection.
/// In an unattended one every third node counts as stopped and the others as crashed, so that one search has both.
extension ClusterModel {
    /// `node` is the probed node as the probe sees it.
    func assessmentFacts(of index: Int, _ node: NodeState, _ clusterState: AbstractCluster) -> [String: Fact] {
        var seen = clusterState
        seen[index] = node
        let servers = self.kinds.indices.filter { self.inventory.nodes[$0].isKafkaServer }.map { self.server($0, seen) }
        var observations = KafkaObservations(servers: servers, hasQuorum: self.hasLeaders(clusterState))
        for index in servers.indices where observations.hasQuorum == true {
            observations.servers[index].isMember = servers[index].isListed
        }
        let ids = { (brokers: [Int]) in brokers.map { Int32($0) } }
        if servers.contains(where: { $0.isBroker && $0.isUp }) {
            observations.partitions = self.partitions.enumerated().map { number, partition in
                let inSync = partition.inSync(clusterState)
                return KafkaObservations.Partition(
                    "simulated",
                    Int32(number),
                    leader: ids(inSync.filter { partition.isListed($0, clusterState) }).first ?? -1,
                    replicas: ids(partition.replicas),
                    inSync: ids(inSync),
                    offline: ids(partition.replicas.filter { !partition.isListed($0, clusterState) })
                )
            }
        }
        let settings = KafkaObservations.TopicSettings(
            minInSync: self.kafka.minInSyncReplicas,
            allowsUncleanElection: false
        )
        observations.topics = ["simulated": settings]
        observations.remember(self.kafka.hasRestoredVoters ? .record(epoch: 1, offset: 1) : nil)
        return KafkaAssessment(observations).facts(of: self.inventory.nodes[index].name)
    }

    private func server(_ index: Int, _ clusterState: AbstractCluster) -> KafkaObservations.Server {
        let (node, state) = (self.inventory.nodes[index], clusterState[index])
        let isVoter = node.has(.kraftController) || node.has(.zookeeper) && node.isVoter
        var server = KafkaObservations.Server(
            node.name,
            id: Int32(index),
            isBroker: self.kinds[index] == .broker,
            isVoter: isVoter
        )
        server.port = state.isCut ? .silent : state.phase == .up ? .open : .refused
        server.isListed = server.isBroker ? state.isListed : nil
        if !state.isCut {
            server.isRunning = state.phase != .down
            let failure: ServiceState? = self.kafka.onEvidence.map { _ in index % 3 == 2 ? .stopped : .crashed }
            server.service = state.phase == .down ? failure : .running
            server.storage = failure == nil ? .unconfigured : .own
            if self.kafka.hasRestoredVoters, self.keepsLog(index) {
                server.metadataLog = self.metadataLog(of: index, state)
            }
            if self.kafka.hasShortLogs, server.isBroker {
                let own = self.partitions.indices.filter { self.partitions[$0].replicas.contains(index) }
                server.logs = ReplicaLog.simulated(own, isShort: state.lacksCommitted)
            }
        }
        return server
    }
}
