// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVocabulary

/// The distribution and release of a broker, and the resulting limits of the probe.
package struct BrokerSoftware: Hashable, Sendable {
    package enum Distribution: String, Sendable {
        case kafka
        case redpanda

        /// Redpanda prefixes its cluster id so that clients can recognize it.
        init(clusterID: String?) {
            self = clusterID?.hasPrefix("redpanda.") == true ? .redpanda : .kafka
        }

        /// The reason that its ISRs say nothing about the replicas, if that is so.
        var replicaDoubt: String? {
            self == .redpanda ? "Redpanda lists every replica as in sync, so the state of its replicas is unknown" : nil
        }
    }

    /// For each release, newest first, a version of a request that it was the first to offer.
    ///
    /// No response states the release.
    private static let markers: [(release: [Int], key: Int16, version: Int16)] = [
        ([4, 2], KafkaAPI.listOffsets.rawValue, 11),
        ([4, 1], KafkaAPI.produce.rawValue, 13),
        ([4, 0], KafkaAPI.metadata.rawValue, 13),
        ([3, 9], KafkaAPI.listOffsets.rawValue, 9),
        ([3, 8], KafkaAPI.listGroups.rawValue, 5),
        ([3, 7], KafkaAPI.offsetFetch.rawValue, 9),
        ([3, 6], 24, 4),  // AddPartitionsToTxn
        ([3, 5], KafkaAPI.listOffsets.rawValue, 8),
        ([3, 4], 4, 7),  // LeaderAndIsr, which only ZooKeeper mode has
        ([3, 3], KafkaAPI.describeLogDirs.rawValue, 4),
        ([3, 2], KafkaAPI.describeLogDirs.rawValue, 3),
        ([3, 1], KafkaAPI.metadata.rawValue, 12),
        ([3, 0], KafkaAPI.listOffsets.rawValue, 7),
        ([2, 8], KafkaAPI.metadata.rawValue, 11),
    ]

    package let distribution: Distribution
    /// The release that it has at least; `nil` before 2.8 and for Redpanda.
    package let version: String?
    /// The enabled features, as `NAME=LEVEL`.
    package let features: [String]
    /// The reason for each query that it cannot answer fully.
    package private(set) var unsupported: [KafkaProbeSpec: String] = [:]
    /// Whether it lowers `min.insync.replicas` to the number of replicas, as Kafka does from 3.7.
    let capsMinimumISR: Bool

    init(_ offer: ApiVersionsRequest.Reply, clusterID: String?) {
        self.distribution = Distribution(clusterID: clusterID)
        let release = Self.markers.first { offer.versions[$0.key]?.upperBound ?? -1 >= $0.version }?.release
        self.version = self.distribution == .kafka ? release?.map(String.init).joined(separator: ".") : nil
        self.capsMinimumISR = release?.lexicographicallyPrecedes([3, 7]) == false
        let enabled = offer.features.filter { $0.value > 0 }.map { "\($0.key.prefix(100).printable)=\($0.value)" }
        self.features = Array(enabled.sorted().prefix(KafkaReport.listLimit))

        if release?.first ?? 0 < 3, offer.version(of: .listTransactions) == nil {
            self.unsupported[.transactions] = "Kafka lists transactions only from 3.0"
        }
        if offer.version(of: .listPartitionReassignments) == nil {
            for query in [KafkaProbeSpec.moves, .drain] {
                self.unsupported[query] = "Kafka lists reassignments only from 2.4"
            }
        }
        if let doubt = self.distribution.replicaDoubt {
            for query in [KafkaProbeSpec.replication, .minISR, .moves, .drain, .election] {
                self.unsupported[query] = doubt
            }
        }
    }

    /// The name for messages, such as `Kafka 3.9`.
    package var text: String {
        self.distribution == .redpanda ? "Redpanda" : "Kafka \(self.version ?? "before 2.8")"
    }
}
