// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunStorage
import Synchronization

/// The shared store, which keeps an engine's state in PostgreSQL.
///
/// Any number of processes may read. Only the one with the current term can write: each transaction locks the term's
/// row and compares it, so a new term starts after the last write of the old one.
package final class PostgresStore: QueuedStore {
    private enum Job {
        case drain
        /// Runs between two groups of writes.
        case exclusive(@Sendable () -> Void)
    }

    /// For a reader, the latest engine's term at the time of opening.
    package let term: UInt64
    package let settings: SettingCache?
    package let absentStates: EmptyStateCache?

    /// The version of the schema at the time of opening, which for a reader may be an older one.
    package let schema: Int

    private let database: PostgresDatabase
    private let writer: (queue: WriteQueue, jobs: AsyncStream<Job>.Continuation, task: Task<Void, Never>)?
    private let onClose: @Sendable () async -> Void
    private let isClosed = Atomic(false)

    /// Opens the store for reading, or with a term for writing.
    ///
    /// The caller has prepared the schema and started the term. It also owns the database, which `onClose` may close.
    /// Tests fail a transaction by throwing from `beforeCommit`.
    package static func open(
        _ database: PostgresDatabase,
        term: UInt64?,
        beforeCommit: (@Sendable () throws -> Void)? = nil,
        onClose: @escaping @Sendable () async -> Void = {}
    ) async throws(StoreError) -> PostgresStore {
        let found = try await PostgresSchema.inspect(database)
        guard found.version > 0 else {
            throw StoreError(.noStore, "there is no store in \(database.name); an engine creates it when it starts")
        }
        guard term == nil || found.version == PostgresSchema.version else {
            throw .unmigrated(database.name, found: found.version, known: PostgresSchema.version)
        }
        return PostgresStore(
            database,
            term: term ?? found.term,
            schema: found.version,
            isWriter: term != nil,
            beforeCommit,
            onClose
        )
    }

    private init(
        _ database: PostgresDatabase,
        term: UInt64,
        schema: Int,
        isWriter: Bool,
        _ beforeCommit: (@Sendable () throws -> Void)?,
        _ onClose: @escaping @Sendable () async -> Void
    ) {
        self.database = database
        self.term = term
        self.schema = schema
        self.onClose = onClose
        self.settings = isWriter ? SettingCache() : nil
        self.absentStates = isWriter ? EmptyStateCache() : nil
        guard isWriter else {
            self.writer = nil
            return
        }
        let queue = WriteQueue()
        let (jobs, continuation) = AsyncStream<Job>.makeStream()
        let task = Task {
            var writer = PostgresWriter(database, queue, term: term, beforeCommit: beforeCommit)
            for await job in jobs {
                switch job {
                case .drain: await writer.drain()
                case .exclusive(let body): body()
                }
            }
        }
        self.writer = (queue, continuation, task)
    }

    deinit {
        self.writer?.jobs.finish()
    }

    package var fault: StoreError? {
        self.writer?.queue.fault
    }

    package var currentWrite: Int? {
        self.writer?.queue.currentWrite
    }

    package func perform(_ write: StoreWrite) async throws(StoreError) {
        guard let writer = self.writer else {
            throw .readOnly(self.database.name)
        }
        try await writer.queue.perform(write) {
            if case .terminated = writer.jobs.yield(.drain) {
                writer.queue.fail(with: .closed(self.database.name))
            }
        }
    }

    /// A transaction never stays open, because a paused process would then block the next term.
    package func expectAnswers(to alerts: [Int64]) {}

    package func leaveUnanswered(_ numbers: [Int64]) {}

    /// Every commit is complete on the server, so this only waits for the accepted writes.
    package func checkpoint(then completion: @escaping @Sendable (StoreError?) -> Void) {
        guard let writer = self.writer else {
            return completion(.readOnly(self.database.name))
        }
        if case .terminated = writer.jobs.yield(.exclusive { completion(writer.queue.fault) }) {
            completion(writer.queue.fault)
        }
    }

    package func close() async {
        self.writer?.queue.close(with: .closed(self.database.name))
        self.writer?.jobs.finish()
        await self.writer?.task.value
        if !self.isClosed.exchange(true, ordering: .relaxed) {
            await self.onClose()
        }
    }

    /// Returns the table of decisions, or an empty one until an older schema has been migrated.
    func decisionTable() async throws(StoreError) -> String {
        let first = PostgresSchema.firstWithDecisions
        guard self.schema < first, try await PostgresSchema.inspect(self.database).version < first else {
            return "selfheal_decision"
        }
        return "(SELECT run, sequence, checksum, body FROM selfheal_record WHERE false)"
    }

    /// Runs one statement, and so sees one snapshot.
    func read(_ sql: String, _ parameters: [String?] = []) async throws(StoreError) -> [PostgresDatabase.Row] {
        guard !self.isClosed.load(ordering: .relaxed) else {
            throw .closed(self.database.name)
        }
        return try await self.database.read(sql, parameters)
    }
}
