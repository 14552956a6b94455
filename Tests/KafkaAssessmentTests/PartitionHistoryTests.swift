// Selfheal
// SPDX-License-Identifier: Apache-2.0

import KafkaAssessment
import RunPlan
import RunVocabulary
import Testing

/// Committed records that are gone are named, and nothing that Kafka removes on purpose is.
@Suite struct PartitionHistoryTests {
    private struct Cluster {
        var history = PartitionHistory()
        var quorum = QuorumHistory(committed: .record(epoch: 1, offset: 100))

        /// Reads one topic with one partition, and returns the losses.
        @discardableResult
        mutating func read(epoch: Int32, _ offsets: Range<Int64>, kept: Int64? = nil, id: String = "a") -> String? {
            let position = PartitionPosition(epoch: epoch, start: offsets.lowerBound, end: offsets.upperBound)
            return self.read(["orders": .init(id: id, partitions: [.init(position, endOfRememberedEpoch: kept)])])
        }

        mutating func read(_ topics: [String: PartitionReading.Topic], of cluster: String = "c") -> String? {
            self.history.take(PartitionReading(clusterID: cluster, topics: topics), beside: self.quorum)
            return self.history.lossText
        }

        /// Loses the quorum, and elects its only voter with a log that ends at an offset.
        mutating func electVoter(at offset: Int64) {
            var voter = KafkaObservations.Server(NodeName("c1"), isBroker: false, isVoter: true)
            (voter.port, voter.metadataLog) = (.refused, .copy(epoch: 1, offset: offset))
            self.quorum.take(KafkaObservations(servers: [voter], hasQuorum: false), committed: nil)
            voter.port = .open
            self.quorum.take(
                KafkaObservations(servers: [voter], hasQuorum: true),
                committed: .record(epoch: 2, offset: offset)
            )
        }
    }

    @Test func `a truncation is found once, although new records have taken its offsets`() throws {
        var cluster = Cluster()
        cluster.read(epoch: 1, 0..<100)
        cluster.history = try JSONDecoding.decode(from: JSONEncoding.encode(cluster.history))
        #expect(cluster.read(["orders": .init(id: "a", partitions: [nil])]) == nil)
        #expect(cluster.read(epoch: 3, 0..<500, kept: 35) == "the offsets 35 to 99 of orders-0")
        #expect(cluster.read(epoch: 3, 0..<600) == nil)
    }

    @Test func `a broker that leads again in the same epoch has lost what its log lacks`() {
        var cluster = Cluster()
        cluster.read(epoch: 1, 0..<100)
        #expect(cluster.read(epoch: 1, 0..<80, kept: 100) == nil)
        #expect(cluster.read(epoch: 1, 0..<35, kept: 35) == "the offsets 35 to 99 of orders-0")
        #expect(cluster.read(epoch: 1, 0..<40) == nil)
    }

    @Test func `a new leader with all records, expired records and a stale leader are no loss`() {
        var cluster = Cluster()
        cluster.read(epoch: 1, 0..<100)
        #expect(cluster.read(epoch: 2, 120..<120, kept: 100) == nil)
        #expect(cluster.read(epoch: 1, 0..<90) == nil)
        #expect(cluster.history.position(of: "orders", 0, id: "a")?.end == 120)
        #expect(cluster.read(epoch: 3, 0..<0, kept: 0) == nil)
    }

    @Test func `a topic that was deleted or created again is no loss, also after a complete quorum has returned`() {
        var cluster = Cluster()
        cluster.read(epoch: 1, 0..<100)
        cluster.electVoter(at: 100)
        #expect(cluster.read(epoch: 2, 0..<5, kept: 0, id: "b") == nil)
        #expect(cluster.read([:]) == nil)
    }

    @Test func `a topic that a stale quorum does not know is lost, also if the brokers list it for a while`() {
        var cluster = Cluster()
        cluster.read(epoch: 1, 0..<100)
        cluster.electVoter(at: 50)
        #expect(cluster.read(epoch: 1, 0..<100) == nil)
        var (confirmed, replaced) = (cluster, cluster)
        #expect(cluster.read([:])?.hasPrefix("the whole topic orders") == true)
        confirmed.read(epoch: 2, 0..<100, kept: 100)
        #expect(confirmed.read([:]) == nil)
        #expect(replaced.read([:], of: "another") == nil)
    }

    @Test func `a large cluster fits into the store, and its losses into a page`() throws {
        var cluster = Cluster()
        func topics(epoch: Int32) -> [String: PartitionReading.Topic] {
            let position = PartitionPosition(epoch: epoch, start: 1 << 45, end: 1 << 46)
            let partitions = Array(
                repeating: PartitionReading.Partition(position, endOfRememberedEpoch: 0),
                count: 1_000
            )
            return Dictionary(uniqueKeysWithValues: (0..<25).map { ("t\($0)", .init(id: "a", partitions: partitions)) })
        }
        #expect(cluster.read(topics(epoch: 99_998)) == nil)
        #expect(cluster.read(topics(epoch: 99_999))?.hasSuffix("of t0-19; and 19980 more") == true)
        #expect(try JSONEncoding.encode(cluster.history).text.utf8.count < 1 << 20)
    }
}
