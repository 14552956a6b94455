// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Dispatch
import GRDB
import RunStorage
import Synchronization

/// Makes the writes of many callers durable with as few disk flushes as possible.
///
/// ```
///     caller ──▶ pending ──▶ one transaction, one flush ──▶ every caller of the group goes on
/// ```
///
/// Callers queue up while a transaction is being flushed, and all of them share the next one. A single run pays one
/// flush per append, and two hundred concurrent runs pay hardly more. One connection writes and checkpoints, on its own
/// queue, so blocking never reaches Swift's cooperative threads.
///
/// The answer to an alert shares the alert's flush. A transaction with alerts stays open until each is answered or
/// deferred, for at most ``JournalLimits/answerMilliseconds``. Alerts that arrive meanwhile wait for the next
/// transaction, so that the first of a burst does not wait for the last.
///
/// After any SQLite failure, no more work is accepted. The kernel may drop the pages of a failed flush, so a later
/// successful flush proves nothing. The failed group may or may not be on disk, which only reopening the store can
/// determine.
final class GroupCommitter: Sendable {
    let queue: WriteQueue
    private let database: DatabaseQueue
    private let log: WALCheckpointer
    private let directory: StoreDirectory
    private let faults: StoreFaults
    /// Signalled when work arrives for the open transaction, or when no more is expected.
    private let workArrived: DispatchSemaphore
    /// Used on the database's queue only; the mutex says so to the compiler and is never contended.
    private let writer = Mutex(JournalWriter())

    init(_ database: DatabaseQueue, directory: StoreDirectory, faults: StoreFaults) {
        let workArrived = DispatchSemaphore(value: 0)
        self.workArrived = workArrived
        self.queue = WriteQueue { workArrived.signal() }
        self.database = database
        self.log = database.inDatabase { WALCheckpointer($0) }
        self.directory = directory
        self.faults = faults
    }

    func perform(_ work: StoreWrite) async throws(StoreError) {
        try await self.queue.perform(work) { self.database.asyncWriteWithoutTransaction { self.drain($0) } }
    }

    /// Refuses new work, waits for the accepted work, and closes the connection.
    func close() async {
        self.queue.close(with: .closed(self.directory.path))
        await withCheckedContinuation { (continuation: CheckedContinuation<Void, Never>) in
            // The database's queue is serial: this runs after the drain that is under way, if any.
            self.database.asyncWriteWithoutTransaction { _ in continuation.resume() }
        }
        try? self.database.close()
    }

    /// Checkpoints the whole log, and calls `completion` before any other write can happen.
    func checkpoint(then completion: @escaping WriteQueue.Completion) {
        self.database.asyncWriteWithoutTransaction { database in
            do {
                if let fault = self.queue.fault {
                    return completion(fault)
                }
                try database.checkpoint(.truncate)
                completion(nil)
            } catch {
                completion(.writing(to: self.directory.database, error))
            }
        }
    }

    func durability() async throws(StoreError) -> Durability {
        do {
            return try await self.database.writeWithoutTransaction { try Durability.read($0) }
        } catch {
            throw .reading(from: self.directory.database, error)
        }
    }

    /// Closes the connection without waiting, once no caller can be pending.
    func abandon() {
        try? self.database.close()
    }

    private func drain(_ database: Database) {
        while var group = self.queue.nextGroup() {
            let refusals = self.commit(&group, in: database)
            // Complete in reverse order: an alert's answer follows it, and its caller has more to do than the alert's
            // sender.
            for (call, refusal) in zip(group, refusals).reversed() {
                call.completion(refusal)
            }
            if self.queue.fault == nil {
                self.log.fold(database, isBusy: self.queue.isBusy)
            }
        }
    }

    /// Commits a group and returns each caller's result, which is `nil` if its work is durable.
    ///
    /// Calls that arrive in time for the same flush are appended to the group.
    private func commit(_ group: inout [WriteQueue.Call], in database: Database) -> [StoreError?] {
        do {
            try PreparedWrite("BEGIN IMMEDIATE", in: database).execute()
            let end = DispatchTime.now() + .milliseconds(self.faults.answerMilliseconds)
            var refusals: [StoreError?] = []
            while refusals.count < group.count {
                refusals += try self.writer.withLock { writer in
                    try group[refusals.count...].map { try writer.perform($0.work, in: database) }
                }
                group += self.queue.joiningCalls(to: group) { self.workArrived.wait(timeout: end) == .success }
            }
            self.queue.stopExpectingAnswers()
            #if DEBUG
            try self.faults.beforeCommit?()
            #endif
            try PreparedWrite("COMMIT", in: database).execute()
            return refusals
        } catch {
            // A failed rollback does not matter: the store is now unusable, and SQLite rolls back at the next start.
            try? database.execute(sql: "ROLLBACK")
            let fault = StoreError.writing(to: self.directory.database, error)
            self.queue.fail(with: fault)
            return group.map { _ in fault }
        }
    }

}

/// Disk failures that tests inject; release builds never call the hook or apply the limit.
package struct StoreFaults: Sendable {
    /// Called inside every transaction, right before it is committed; what it throws counts as a failed write.
    package var beforeCommit: (@Sendable () throws -> Void)?
    /// The page count at which SQLite reports a full disk.
    package var pageLimit: Int?
    /// How long a flush waits for answers to its alerts.
    ///
    /// Tests raise it so that a slow machine cannot change their result.
    package var answerMilliseconds = JournalLimits.answerMilliseconds

    package init(beforeCommit: (@Sendable () throws -> Void)? = nil, pageLimit: Int? = nil) {
        self.beforeCommit = beforeCommit
        self.pageLimit = pageLimit
    }
}
