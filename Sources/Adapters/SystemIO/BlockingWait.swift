// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Dispatch
import Synchronization

/// Runs asynchronous work for synchronous code, and blocks the calling thread until it has finished.
///
/// The work runs on dispatch queues, because the caller may occupy the only thread of Swift's pool.
package func waitBlocking<Value: Sendable>(for work: @escaping @Sendable () async -> Value) -> Value {
    let (result, finished) = (Handover<Value>(), DispatchSemaphore(value: 0))
    Task.detached(executorPreference: QueueExecutor.shared) {
        let value = await work()
        result.values.withLock { $0 = [value] }
        finished.signal()
    }
    finished.wait()
    return result.values.withLock { $0[0] }
}

private final class Handover<Value: Sendable>: Sendable {
    let values = Mutex<[Value]>([])
}

/// Runs tasks outside Swift's thread pool, for work that a blocked caller may be waiting for.
package final class QueueExecutor: TaskExecutor {
    package static let shared = QueueExecutor()

    private let queue = DispatchQueue(label: "selfheal.blocking-wait")

    package func enqueue(_ job: consuming ExecutorJob) {
        let job = UnownedJob(job)
        self.queue.async { unsafe job.runSynchronously(on: self.asUnownedTaskExecutor()) }
    }
}
