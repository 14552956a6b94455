// Selfheal
// SPDX-License-Identifier: Apache-2.0

import KafkaAssessment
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
        var cutOff: Set<NodeName> = []
        var records = SeenRecords()
    }

    /// The rounds and views that monitors share; runs read their own.
    let rounds = SharedQueries<KafkaRound>()
    let views = SharedViews.Queries()
    let histories: QuorumHistories
    private let clusters = Mutex<[String: LastSeen]>([:])

    package init(histories: QuorumHistories = QuorumHistories()) {
        self.histories = histories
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
