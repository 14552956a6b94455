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
    typealias Completion = @Sendable (StoreError?) -> Void

    fileprivate struct Call {
        let work: JournalWriter.Work
        let completion: Completion
    }

    fileprivate struct Inbox {
        var pending: [Call] = []
        /// Callers that wait for room in `pending`.
        var waiting: [CheckedContinuation<Void, Never>] = []
        var isDraining = false
        /// The alerts in the open transaction whose answers are expected shortly.
        var unanswered: Set<Int64> = []
        /// Whether the open transaction waits for ``GroupCommitter/company``.
        var isWaitingForAnswers = false
        /// Set once, never cleared: a failed write, or the store was closed.
        var fault: StoreError?
    }

    private let database: DatabaseQueue
    private let log: WALCheckpointer
    private let directory: StoreDirectory
    private let faults: StoreFaults
    private let inbox = Mutex(Inbox())
    /// Signalled when work arrives for the open transaction, or when no more is expected.
    private let workArrived = DispatchSemaphore(value: 0)
    /// Used on the database's queue only; the mutex says so to the compiler and is never contended.
    private let writer = Mutex(JournalWriter())

    init(_ database: DatabaseQueue, directory: StoreDirectory, faults: StoreFaults) {
        self.database = database
        self.log = database.inDatabase { WALCheckpointer($0) }
        self.directory = directory
        self.faults = faults
    }

    /// Returns when the work is durable, or throws if it was refused.
    ///
    /// Cancellation does not end the wait, because the caller must learn whether its record is durable.
    func perform(_ work: JournalWriter.Work) async throws(StoreError) {
        await self.waitForCapacity()
        let refusal = await withCheckedContinuation { (continuation: CheckedContinuation<StoreError?, Never>) in
            self.submit(work) { continuation.resume(returning: $0) }
        }
        if let refusal {
            throw refusal
        }
    }

    /// Keeps the transaction open for the answers to these alerts.
    ///
    /// Work in that transaction calls this.
    func expectAnswers(to alerts: [Int64]) {
        self.inbox.withLock { $0.unanswered.formUnion(alerts) }
    }

    /// Declares that these alerts get no answer yet, so that the flush need not wait.
    func leaveUnanswered(_ alerts: [Int64]) {
        self.inbox.withLock { inbox in
            inbox.unanswered.subtract(alerts)
            self.endWait(&inbox)
        }
    }

    var fault: StoreError? {
        self.inbox.withLock { $0.fault }
    }

    /// Refuses new work, waits for the accepted work, and closes the connection.
    func close() async {
        self.inbox.withLock { inbox in
            if inbox.fault == nil {
                inbox.fault = .closed(self.directory.path)
            }
        }
        await withCheckedContinuation { (continuation: CheckedContinuation<Void, Never>) in
            // The database's queue is serial: this runs after the drain that is under way, if any.
            self.database.asyncWriteWithoutTransaction { _ in continuation.resume() }
        }
        try? self.database.close()
    }

    /// Checkpoints the whole log, and calls `completion` before any other write can happen.
    func checkpoint(then completion: @escaping Completion) {
        self.database.asyncWriteWithoutTransaction { database in
            do {
                if let fault = self.fault {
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

    private func waitForCapacity() async {
        await withCheckedContinuation { (continuation: CheckedContinuation<Void, Never>) in
            let hasRoom = self.inbox.withLock { inbox in
                guard inbox.pending.count >= JournalLimits.pendingCalls, inbox.fault == nil else {
                    return true
                }
                inbox.waiting.append(continuation)
                return false
            }
            if hasRoom {
                continuation.resume()
            }
        }
    }

    private func submit(_ work: JournalWriter.Work, completion: @escaping Completion) {
        let (fault, mustStart) = self.inbox.withLock { inbox -> (StoreError?, Bool) in
            if let fault = inbox.fault {
                return (fault, false)
            }
            inbox.pending.append(Call(work: work, completion: completion))
            inbox.unanswered.subtract(work.answeredAlerts)
            self.endWait(&inbox)
            defer { inbox.isDraining = true }
            return (nil, !inbox.isDraining)
        }
        if let fault {
            completion(fault)
        } else if mustStart {
            self.database.asyncWriteWithoutTransaction { self.drain($0) }
        }
    }

    private func endWait(_ inbox: inout Inbox) {
        if inbox.isWaitingForAnswers, inbox.hasJoinableWork || inbox.unanswered.isEmpty {
            inbox.isWaitingForAnswers = false
            self.workArrived.signal()
        }
    }

    private func drain(_ database: Database) {
        while var group = self.nextGroup() {
            let refusals = self.commit(&group, in: database)
            // Complete in reverse order: an alert's answer follows it, and its caller has more to do than the alert's
            // sender.
            for (call, refusal) in zip(group, refusals).reversed() {
                call.completion(refusal)
            }
            let (isBusy, isBroken) = self.inbox.withLock { (!$0.pending.isEmpty, $0.fault != nil) }
            if !isBroken {
                self.log.fold(database, isBusy: isBusy)
            }
        }
    }

    /// Returns the calls for the next transaction, or `nil` if there are none.
    ///
    /// The next caller then restarts the drain.
    private func nextGroup() -> [Call]? {
        let group = self.inbox.withLock { inbox in
            let group = inbox.take(beside: [])
            inbox.isDraining = !group.isEmpty
            return group
        }
        self.admit(group.count)
        return group.isEmpty ? nil : group
    }

    /// Waits for calls that can join the open transaction while it expects answers to its alerts.
    ///
    /// Returns none when it is time to commit.
    private func joiningCalls(to group: [Call], until end: DispatchTime) -> [Call] {
        repeat {
            let (calls, mustWait) = self.inbox.withLock { inbox in
                let calls = inbox.take(beside: group)
                inbox.isWaitingForAnswers = calls.isEmpty && !inbox.hasJoinableWork && !inbox.unanswered.isEmpty
                return (calls, inbox.isWaitingForAnswers)
            }
            guard mustWait else {
                self.admit(calls.count)
                return calls
            }
        } while self.workArrived.wait(timeout: end) == .success
        return []
    }

    /// Admits as many waiting callers as there is now room for.
    private func admit(_ count: Int) {
        let admitted = self.inbox.withLock { inbox in
            let admitted = inbox.waiting.prefix(count)
            inbox.waiting.removeFirst(admitted.count)
            return admitted
        }
        for continuation in admitted {
            continuation.resume()
        }
    }

    /// Commits a group and returns each caller's result, which is `nil` if its work is durable.
    ///
    /// Calls that arrive in time for the same flush are appended to the group.
    private func commit(_ group: inout [Call], in database: Database) -> [StoreError?] {
        do {
            try PreparedWrite("BEGIN IMMEDIATE", in: database).execute()
            let end = DispatchTime.now() + .milliseconds(self.faults.answerMilliseconds)
            var refusals: [StoreError?] = []
            while refusals.count < group.count {
                refusals += try self.writer.withLock { writer in
                    try group[refusals.count...].map { try writer.perform($0.work, in: database) }
                }
                group += self.joiningCalls(to: group, until: end)
            }
            self.inbox.withLock { $0.unanswered = [] }
            #if DEBUG
            try self.faults.beforeCommit?()
            #endif
            try PreparedWrite("COMMIT", in: database).execute()
            return refusals
        } catch {
            // A failed rollback does not matter: the store is now unusable, and SQLite rolls back at the next start.
            try? database.execute(sql: "ROLLBACK")
            let fault = StoreError.writing(to: self.directory.database, error)
            return self.fail(group, with: fault)
        }
    }

    private func fail(_ group: [Call], with fault: StoreError) -> [StoreError?] {
        let (behind, waiting) = self.inbox.withLock { inbox in
            inbox.fault = fault
            defer {
                inbox.pending = []
                inbox.waiting = []
            }
            return (inbox.pending, inbox.waiting)
        }
        for continuation in waiting {
            continuation.resume()
        }
        for call in behind {
            call.completion(fault)
        }
        return group.map { _ in fault }
    }
}

extension GroupCommitter.Inbox {
    /// Whether any pending call may join an open transaction that has room.
    fileprivate var hasJoinableWork: Bool {
        self.pending.contains { $0.work.mayJoin }
    }

    /// Removes the calls that fit into the transaction beside `group`.
    ///
    /// The first call always fits.
    fileprivate mutating func take(beside group: [GroupCommitter.Call]) -> [GroupCommitter.Call] {
        var weight = group.reduce(JournalWriter.Weight(records: 0, bytes: 0)) { $0 + $1.work.weight }
        var taken: [GroupCommitter.Call] = []
        var left: [GroupCommitter.Call] = []
        for (index, call) in self.pending.enumerated() {
            guard group.isEmpty || call.work.mayJoin else {
                left.append(call)
                continue
            }
            weight = weight + call.work.weight
            guard group.isEmpty && taken.isEmpty || weight.fitsTransaction else {
                left += self.pending[index...]
                break
            }
            taken.append(call)
        }
        self.pending = left
        return taken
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
