// Selfheal
// SPDX-License-Identifier: Apache-2.0

import KafkaAssessment
import RunActions
import RunPlan
import RunVocabulary

/// Answers the Kafka probe's query `assessment` with the function that assesses real clusters.
extension SimulatedCluster {
    var assessment: KafkaAssessment {
        let servers = self.inventory.nodes.filter(\.isKafkaServer).compactMap(self.observedServer)
        var observations = KafkaObservations(servers: servers, hasQuorum: self.missingQuorum == nil)
        observations.servers = servers.map { self.addingCopy(to: $0, in: observations) }
        if servers.contains(where: { $0.isBroker && $0.isUp && !$0.isUnresponsive }) {
            observations.partitions = self.group.listedPartitions
        }
        let settings = KafkaObservations.TopicSettings(
            minInSync: self.cluster.minInSyncReplicas,
            allowsUncleanElection: false
        )
        observations.topics = [BrokerGroup.topic: settings]
        observations.remember(self.committedPosition, reported: self.stalePosition)
        return KafkaAssessment(observations)
    }

    func assessmentFacts(of node: NodeName) -> [String: Fact] {
        let script = self.answer(of: node, to: .kafka([.assessment]))?.facts ?? [:]
        return self.assessment.facts(of: node)
            .merging(script.filter { KafkaProbeSpec.assessment.fields.contains($0.key) }) { $1 }
    }

    private func observedServer(_ node: Node) -> KafkaObservations.Server? {
        guard let place = self.place(of: node.name) else {
            return nil
        }
        let process = self.process(at: place)
        let isVoter = node.has(.kraftController) || node.has(.zookeeper) && node.isVoter
        var server = KafkaObservations.Server(node.name, isBroker: node.has(.kafkaBroker), isVoter: isVoter)
        server.port = process.isCut ? .silent : process.phase == .up ? .open : .refused
        server.isUnresponsive = process.isFrozen
        if case .broker(let index) = place {
            (server.id, server.isListed) = (Int32(index + 1), self.group.brokers[index].isListed)
            server.isMember = self.missingQuorum == nil ? server.isListed : nil
            if !process.isCut, self.group.brokers.contains(where: \.process.lacksCommitted) {
                server.logs = ReplicaLog.simulated(self.group.placements(on: index), isShort: process.lacksCommitted)
            }
        } else {
            let question: ProbeRequest.Question = node.has(.zookeeper) ? .zookeeper([.srvr]) : .kafka([.quorum])
            server.isListed = self.facts(of: node.name, asking: question)["serving"].map { $0 == .bool(true) }
        }
        guard !server.isUp, !process.isCut else {
            return server
        }
        server.take(service: self.facts(of: node.name, asking: .generic(ProbeCall(.service, [:]))))
        server.hasServed = process.phase == .up
        guard server.port == .refused else {
            return server
        }
        if !node.has(.zookeeper), node.labels["log_dirs"] != nil || node.labels["metadata_dir"] != nil {
            let question = ProbeRequest.Question.generic(ProbeCall(.kafkaStorage, [:]))
            server.take(storage: self.facts(of: node.name, asking: question))
        }
        return server
    }

    /// Reads a voter's copy of the quorum's data.
    private func addingCopy(
        to server: KafkaObservations.Server,
        in cluster: KafkaObservations
    ) -> KafkaObservations.Server {
        var server = server
        guard let node = self.inventory[server.name], server.port != .silent,
            server.port == .refused || server.isVoter && cluster.needsRunningCopies
        else {
            return server
        }
        if node.has(.zookeeper) {
            server.take(memberDisk: self.facts(of: node.name, asking: .zookeeper([.diskEpoch])))
        } else if server.isVoter,
            node.labels["log_dirs"] != nil || node.labels["metadata_dir"] != nil || self.committedPosition != nil
        {
            let question = ProbeRequest.Question.generic(ProbeCall(.kraftLog, [:]))
            server.metadataLog = MetadataLog(self.facts(of: node.name, asking: question))
        }
        return server
    }
}

extension ProbeRequest.Question {
    /// The probes whose answers in a scenario the query `assessment` reads.
    var assessedProbes: [Self] {
        guard case .kafka(let asked) = self, asked.contains(.assessment) else {
            return []
        }
        return [.service, .kafkaStorage, .kraftLog].map { .generic(ProbeCall($0, [:])) }
    }
}
