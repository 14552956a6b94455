// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import KafkaAssessment
import ProbeKafka
import RunVocabulary
import Synchronization

/// The state of Kafka clusters that the probes of one process share.
package final class KafkaMemory: Sendable {
    /// The facts that cannot be read during an outage, as they were last seen.
    struct LastSeen: Sendable {
        var topics: [String: KafkaObservations.TopicSettings]?
        /// The time at which the settings of all topics were read.
        var topicsReadAt: ContinuousClock.Instant?
        var servingAt: [NodeName: ContinuousClock.Instant] = [:]
        /// The cluster that each broker has named as its own.
        var identities: [NodeName: ClusterIdentity] = [:]
        var directoriesReadAt: ContinuousClock.Instant?
        var comparisons = PositionComparisons()
        var cutOff: Set<NodeName> = []
        var silent: Set<NodeName> = []
        var records = SeenRecords()
    }

    /// Committed records that a cluster no longer has.
    package struct Loss: Sendable {
        /// The ``Inventory/home`` of the cluster.
        package let home: String?
        package let text: String
    }

    /// The losses that monitors have found, for one reader; the oldest of more than 100 unread ones is dropped.
    package let losses = AsyncStream.makeStream(of: Loss.self, bufferingPolicy: .bufferingNewest(100))

    /// The rounds and views that monitors share; runs read their own.
    let rounds = SharedQueries<KafkaRound>()
    let views = SharedViews.Queries()
    let histories: StoredHistories<QuorumHistory>
    let partitionHistories: StoredHistories<PartitionHistory>
    private let clusters = Mutex<[String: LastSeen]>([:])

    package init(
        histories: StoredHistories<QuorumHistory> = StoredHistories(startingWith: QuorumHistory()),
        partitionHistories: StoredHistories<PartitionHistory> = StoredHistories(startingWith: PartitionHistory())
    ) {
        (self.histories, self.partitionHistories) = (histories, partitionHistories)
    }

    func update<Value: Sendable>(_ cluster: String, _ body: (inout LastSeen) -> Value) -> Value {
        self.clusters.withLock { body(&$0[cluster, default: LastSeen()]) }
    }
}

/// An assessment, with the times that decide how long it stands.
struct KafkaRound: Sendable {
    let assessment: KafkaAssessment
    let observedAt: ContinuousClock.Instant
    /// The time at which a port was last seen to change.
    let changedAt: ContinuousClock.Instant
}

/// How the probes of a runner share what they read from a Kafka cluster.
enum KafkaSharing: Sendable {
    case none
    /// The targets of one request share a fresh round.
    case request(SharedQueries<KafkaRound>)
    /// A monitor uses results up to this age.
    case monitor(lifetime: Duration)
}
