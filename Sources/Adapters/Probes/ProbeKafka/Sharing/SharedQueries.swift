// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Synchronization

/// Lets callers share the latest result of a query for each key, or the query that is in flight.
package final class SharedQueries<Value: Sendable>: Sendable {
    private struct Query {
        let task: Task<Value, Never>
        var result: (value: Value, at: ContinuousClock.Instant)?
    }

    private let queries = Mutex<[String: Query]>([:])

    package init() {}

    /// Returns the known result if it is usable at its age, or else asks, with the previous result.
    package func value(
        for key: String,
        isUsable: (Value, _ age: Duration) -> Bool,
        ask: @escaping @Sendable (_ previous: Value?) async -> Value
    ) async -> Value {
        let task = self.queries.withLock { queries in
            if let query = queries[key], query.result.map({ isUsable($0.value, .now - $0.at) }) ?? true {
                return query.task
            }
            let previous = queries[key]?.result?.value
            let task = Task {
                let value = await ask(previous)
                self.queries.withLock { $0[key]?.result = (value, .now) }
                return value
            }
            queries[key] = Query(task: task)
            return task
        }
        return await task.value
    }
}
