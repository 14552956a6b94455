// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import KafkaAssessment
package import Probes

/// Reads what each partition has committed.
extension KafkaProbe {
    /// Asks all leaders at once, and returns `nil` unless the cluster lists all its topics with their ids.
    package func positions(after history: PartitionHistory, using prober: SocketProber) async -> PartitionReading? {
        let deadline = ContinuousClock.now + self.timeout
        let client = KafkaClient(self, by: deadline, using: prober)
        guard let topics = try? await client.topics(.all) else {
            return nil
        }
        var reading = PartitionReading(clusterID: client.clusterID, topics: [:])
        var shares: [KafkaEndpoint: [TopicPartition]] = [:]
        var remembered: [TopicPartition: PartitionPosition] = [:]
        for topic in topics {
            guard topic.error == .none, let id = topic.id else {
                return nil
            }
            reading.topics[topic.name] = PartitionReading.Topic(id: id, partitions: topic.partitions.map { _ in nil })
            for index in topic.partitions.indices {
                let partition = TopicPartition(topic: topic.name, partition: Int32(index))
                guard let leader = try? client.leader(of: partition) else { continue }
                shares[leader, default: []].append(partition)
                remembered[partition] = history.position(of: topic.name, index, id: id)
            }
        }
        await withTaskGroup(of: [TopicPartition: PartitionReading.Partition]?.self) { [remembered] group in
            for (leader, share) in shares {
                group.addTask {
                    guard var connection = try? await self.open(leader, by: deadline, using: prober) else {
                        return nil
                    }
                    return try? await Self.positions(of: share, remembered: remembered, over: &connection)
                }
            }
            for await answers in group {
                for (partition, answer) in answers ?? [:] {
                    reading.topics[partition.topic]?.partitions[Int(partition.partition)] = answer
                }
            }
        }
        return reading
    }

    /// Leaves out a partition whose new leader does not say where the remembered epoch ends, so that it is asked again.
    private static func positions(
        of share: [TopicPartition],
        remembered: [TopicPartition: PartitionPosition],
        over connection: inout KafkaConnection
    ) async throws(KafkaProblem) -> [TopicPartition: PartitionReading.Partition] {
        var answers: [[TopicPartition: ListOffsetsRequest.Answer]] = []
        for end in [ListOffsetsRequest.latest, ListOffsetsRequest.earliest] {
            let reply = try await connection.ask(ListOffsetsRequest(Dictionary(share.map { ($0, end) }) { $1 }))
            answers.append(
                Dictionary(reply.filter { $0.error == .none && $0.offset >= 0 }.map { ($0.partition, $0) }) { $1 }
            )
        }
        let ended = remembered.filter { partition, old in
            answers[0][partition].map { $0.epoch > old.epoch || $0.epoch == old.epoch && $0.offset < old.end } == true
        }.mapValues(\.epoch)
        let ends = ended.isEmpty ? [:] : try await connection.ask(OffsetForLeaderEpochRequest(epochs: ended))
        var found: [TopicPartition: PartitionReading.Partition] = [:]
        for partition in share where ended[partition] == nil || ends[partition] != nil {
            guard let latest = answers[0][partition], latest.epoch >= 0, let start = answers[1][partition]?.offset
            else { continue }
            let position = PartitionPosition(epoch: latest.epoch, start: start, end: latest.offset)
            found[partition] = PartitionReading.Partition(position, endOfRememberedEpoch: ends[partition])
        }
        return found
    }
}
