// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Logging
import Monitoring
import Outbox
import ProblemTracking
import RunVocabulary
import SelfhealEngine
import Synchronization

/// Stores one monitor's problems and node records in order; those that arrive during a write share the next one.
final class ProblemWriter: Sendable {
    private struct Batch {
        var snapshot: ProblemSnapshot?
        var nodes: StoredNodes?
        var changes = OutboxChanges()
        var closed: [ClosedProblem] = []
        var waiters: [AsyncStream<Void>.Continuation] = []
    }

    private let batch = Mutex(Batch())
    private let wakeUps = AsyncStream.makeStream(of: Void.self, bufferingPolicy: .bufferingNewest(1))

    func add(_ update: ProblemUpdate, of monitor: ClusterMonitor) {
        let routes = monitor.engine.noticeRoutes
        self.batch.withLock { batch in
            batch.snapshot = update.snapshot ?? batch.snapshot
            batch.closed += update.closed
            routes.add(update, at: monitor.now, cluster: monitor.clusterKey, label: monitor.label, to: &batch.changes)
        }
        self.wakeUps.continuation.yield()
    }

    func add(_ nodes: StoredNodes) {
        self.batch.withLock { $0.nodes = nodes }
        self.wakeUps.continuation.yield()
    }

    /// Waits until the updates so far have been written, or the calling task is cancelled.
    func flush() async {
        let (written, waiter) = AsyncStream.makeStream(of: Void.self)
        self.batch.withLock { $0.waiters.append(waiter) }
        if case .terminated = self.wakeUps.continuation.yield() {
            return
        }
        for await _ in written {}
    }

    /// Writes until the task is cancelled.
    func run(for monitor: ClusterMonitor) async {
        var hasLog = false
        for await _ in self.wakeUps.stream {
            let batch = self.take()
            // The records come first, because the next daemon closes an outage that they do not show.
            if let nodes = batch.nodes {
                await self.store(nodes, for: monitor)
            }
            do {
                try await monitor.engine.store(batch.snapshot, with: batch.changes, in: monitor.scope)
                if !hasLog || !batch.closed.isEmpty {
                    try await monitor.engine.addClosedProblems(batch.closed, in: monitor.scope)
                    hasLog = true
                }
            } catch {
                monitor.log(
                    .error,
                    "store",
                    "cannot store the open problems: \(EngineError(describing: error).message)"
                )
            }
            self.release(batch)
        }
        self.release(self.take())
    }

    private func store(_ nodes: StoredNodes, for monitor: ClusterMonitor) async {
        do {
            try await monitor.engine.store(nodes, in: monitor.scope)
        } catch {
            monitor.log(
                .error,
                "store",
                "cannot store the records of the nodes: \(EngineError(describing: error).message)"
            )
        }
    }

    private func take() -> Batch {
        self.batch.withLock { batch in
            defer { batch = Batch() }
            return batch
        }
    }

    private func release(_ batch: Batch) {
        for waiter in batch.waiters {
            waiter.finish()
        }
    }
}
