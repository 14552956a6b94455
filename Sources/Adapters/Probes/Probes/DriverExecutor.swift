// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Dispatch

/// Runs tasks on the driver's thread, between polls.
///
/// A task that sends several requests in sequence then never switches threads or wakes one. It must not block, and any
/// long computation delays all sockets.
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

    /// Runs a job on another queue after the driver has stopped, because its caller is still waiting.
    func runElsewhere(_ job: UnownedJob) {
        DispatchQueue.global().async { self.run(job) }
    }
}
