// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Dispatch

/// Runs tasks on the driver's thread, between two looks at its sockets.
///
/// A task that asks, waits and asks again then never changes threads, and no thread is woken for it. It must not block, and what takes long
/// keeps every socket waiting.
final class DriverExecutor: TaskExecutor {
    private let inbox: DriverInbox

    init(inbox: DriverInbox) {
        self.inbox = inbox
    }

    func enqueue(_ job: consuming ExecutorJob) {
        let job = UnownedJob(job)
        if !self.inbox.add(job) {
            self.runElsewhere(job)
        }
    }

    func run(_ job: UnownedJob) {
        unsafe job.runSynchronously(on: self.asUnownedTaskExecutor())
    }

    /// Where the driver has ended, its tasks go on all the same: somebody waits for them.
    func runElsewhere(_ job: UnownedJob) {
        DispatchQueue.global().async { self.run(job) }
    }
}
