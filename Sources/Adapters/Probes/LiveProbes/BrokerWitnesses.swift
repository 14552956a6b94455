// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ProbeKafka
import RunVocabulary
import Synchronization

/// Shares the queries about silent brokers, so that a cluster is asked once however many of its brokers are silent.
final class BrokerWitnesses: Sendable {
    /// The maximum duration of a query.
    static let timeLimit = Milliseconds.seconds(3)
    /// The number of brokers that one query asks.
    static let width = 3
    /// The time for which a result is used, even if no broker answered.
    private static let lifetime = Duration.seconds(5)

    private struct Query {
        let task: Task<ClusterSummary?, Never>
        var ended: ContinuousClock.Instant?
        /// The position of the first broker that the next query asks.
        var position: Int
    }

    /// By the first broker of a cluster.
    private let queries = Mutex<[NodeName: Query]>([:])

    /// Returns the result of the cluster's current query, or starts one.
    ///
    /// `ask` gets the position of the first broker to ask, which advances after a query without an answer.
    func summary(
        of cluster: NodeName,
        ask: @escaping @Sendable (_ position: Int) async -> ClusterSummary?
    ) async -> ClusterSummary? {
        let task = self.queries.withLock { queries in
            if let query = queries[cluster], query.ended.map({ ContinuousClock.now - $0 < Self.lifetime }) ?? true {
                return query.task
            }
            let position = queries[cluster]?.position ?? 0
            let task = Task {
                let summary = await ask(position)
                self.queries.withLock { queries in
                    queries[cluster]?.ended = .now
                    queries[cluster]?.position += summary == nil ? Self.width : 0
                }
                return summary
            }
            queries[cluster] = Query(task: task, position: position)
            return task
        }
        return await task.value
    }
}
