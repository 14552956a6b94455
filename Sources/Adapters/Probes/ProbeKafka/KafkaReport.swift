// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// The result of probing one broker and its cluster.
///
/// `nil` always means unknown. A missing answer, or one that another broker contradicts, never becomes a number or
/// `false`. A refused connection does.
package struct KafkaReport: Hashable, Sendable {
    /// The maximum number of partitions in an election, and of a broker's features.
    static let listLimit = 100

    /// Whether it responded in Kafka's protocol.
    ///
    /// This is `false` only if the port refuses connections.
    package var answered: Bool?
    /// Whether the connection or the metadata timed out, or the host could not be reached.
    package var isSilent = false
    /// Whether the cluster lists it as a live broker.
    package var serving: Bool?
    /// Whether it is the active controller.
    package var controller: Bool?
    package var id: Int32?
    package var clusterID: String?
    /// The number of live brokers.
    package var brokers: Int?
    package var software: BrokerSoftware?

    /// Partitions with fewer replicas in sync than they have; those being added do not count.
    package var underReplicated: Int?
    /// Partitions without a leader.
    package var offline: Int?
    /// Partitions that stop taking writes when they lose one more replica.
    package var atMinISR: Int?
    /// Partitions that refuse `acks=all` writes.
    package var underMinISR: Int?
    /// Partitions that are being reassigned.
    package var reassigning: Int?
    /// The broker's own replicas that are in a failed log directory.
    package var offlineReplicas: Int?
    /// The broker's own replicas that are not in sync although their partition has a leader and is not being reassigned.
    package var laggingReplicas: Int?
    /// The replicas that are assigned to the broker, including those that a reassignment is adding or removing.
    package var hostedReplicas: Int?
    /// Replicated partitions whose `min.insync.replicas` is all of their replicas, so that any restart blocks their writes.
    package var needAllReplicas: Int?
    /// The partitions of ``atMinISR`` that have this broker in sync, or may have if its id is unknown.
    var partitionsKept: Int?
    package var singleReplicaTopics: [String]?
    package var offlinePartitions: [String]?
    /// Partitions that prefer this broker and have it in sync, are not being moved, and have another leader.
    package var displacedLeaders: Int?

    /// The partitions that are being reassigned.
    package var moves: [String]?
    /// Partitions that are being moved to a broker that is not alive.
    package var stalledMoves: Int?
    package var stalledPartitions: [String]?
    /// The bytes that the replicas being added still lack.
    package var moveBacklog: Int64?
    /// The same for each of ``moves``, as `PARTITION BYTES`.
    package var moveBacklogs: [String]?
    /// Whether the broker has a dynamic replication throttle of its own.
    package var throttled: Bool?
    /// The file with which `kafka-reassign-partitions --verify` removes the throttles of topics.
    package var throttlePlan: String?
    /// See ``OpenTransaction/text``.
    package var hangingTransactions: [String]?

    /// See ``DrainPlan``.
    package var drainPlan: String?
    package var drainPartitions: Int?
    package var drainObstacles: [String]?
    /// See ``ElectionPlan``.
    package var electionPlan: String?
    package var electionLosses: [String]?
    package var unrecoverablePartitions: [String]?
    package var lastCopies: [String]?
    package var lastCopyBrokers: [Int32]?

    /// The age of the oldest unread record among the groups that this broker coordinates.
    package var lagSeconds: Int64?
    /// The total number of unread records of those groups.
    package var lagMessages: Int64?
    /// The group of ``lagSeconds``; empty when none lags.
    package var lagGroup: String?

    /// The id of the quorum leader.
    package var quorumLeader: Int32?
    package var quorumSize: Int?
    /// Voters that have followed the leader's log to its end within the last seconds, the leader included.
    package var syncedVoters: Int?
    package var membership: QuorumMembership?

    /// The failed checks and the contradictions.
    ///
    /// Empty if there are none.
    package var problems: [String] = []

    /// The reasons of those problems that are failed requests.
    package var failures: [KafkaProblem.Reason] = []

    /// The problems in one sentence, or `nil`.
    package var problem: String? {
        self.problems.isEmpty ? nil : self.problems.joined(separator: "; ")
    }

    package init() {}

    mutating func note(_ problem: KafkaProblem) {
        let text = "\(problem)"
        if !self.problems.contains(text) { self.problems.append(text) }
        self.failures.append(problem.reason)
    }

    /// Returns the value, or notes the problem.
    mutating func value<Value>(of result: Result<Value, KafkaProblem>?) -> Value? {
        if case .failure(let problem) = result { self.note(problem) }
        return try? result?.get()
    }
}
