// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Monitoring
import RunVocabulary
import Synchronization

/// The ``NodeClaims`` that all runs of one engine share.
final class SharedRecords: Sendable {
    private let records = Mutex(NodeClaims())
    private let reading = Mutex<Task<Void, any Error>?>(nil)

    var current: NodeClaims {
        self.records.withLock { $0 }
    }

    func add(_ changes: [NodeName: LastChange]) {
        self.records.withLock { $0.add(changes) }
    }

    /// Adds the changes of earlier engines once, however many runs ask at the same time.
    ///
    /// After a failure, the next caller reads them again.
    func complete(with read: @escaping @Sendable () async throws -> [NodeName: LastChange]) async throws {
        let task = self.reading.withLock { reading in
            let task = reading ?? Task { self.add(try await read()) }
            reading = task
            return task
        }
        do {
            try await task.value
        } catch {
            self.reading.withLock { $0 = $0 == task ? nil : $0 }
            throw error
        }
    }

    func update<Value: Sendable>(_ body: (inout NodeClaims) throws -> Value) rethrows -> Value {
        try self.records.withLock { try body(&$0) }
    }
}
