// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import RunSimulator
import Synchronization

/// Runs and counts all jobs of an engine on one thread, in a deterministic random order.
///
/// A job is the work between two suspension points, so each job number identifies a point at which the engine can
/// crash.
final class DeterministicExecutor: TaskExecutor {
    private struct State {
        var jobs: [UnownedJob] = []
        var generator: SplitMix64
    }

    private let state: Mutex<State>
    private let timer = DispatchSemaphore(value: 0)

    init(seed: UInt64) {
        self.state = Mutex(State(generator: SplitMix64(seed: seed)))
    }

    func enqueue(_ job: consuming ExecutorJob) {
        let job = UnownedJob(job)
        // The runtime does not retain this executor, and the job may be the last one before it is freed.
        self.state.withLock { state in
            state.jobs.append(job)
            self.timer.signal()
        }
    }

    var isIdle: Bool {
        self.state.withLock(\.jobs.isEmpty)
    }

    /// Runs one of the ready jobs.
    ///
    /// Any may be chosen, as in a thread pool.
    func runOne(shuffled: Bool) {
        let job = self.state.withLock { state -> UnownedJob? in
            guard !state.jobs.isEmpty else {
                return nil
            }
            let count = UInt64(state.jobs.count)
            let index = shuffled ? Int(state.generator.number(below: count)) : 0
            return state.jobs.remove(at: index)
        }
        job?.runSynchronously(on: self.asUnownedTaskExecutor())
    }

    /// Waits for a job from outside, because the engine's timer is not part of its structured tasks.
    func waitForJob(_ timeLimit: Double) -> Bool {
        let end = DispatchTime.now() + timeLimit
        while self.isIdle {
            guard self.timer.wait(timeout: end) == .success else {
                return !self.isIdle
            }
        }
        return true
    }
}
