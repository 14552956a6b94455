// Selfheal
// SPDX-License-Identifier: Apache-2.0

import GRDB
package import RunStorage

/// The embedded store, which keeps every run's plan, state and records in one SQLite file.
///
/// One process at a time is the directory's *engine* and may write. Any number may read, with or without an engine.
/// Once ``append(_:runUpdate:audit:outbox:)`` returns, its records survive a power loss, because every commit flushes the log
/// (`journal_mode=WAL` and `synchronous=FULL`, both verified after opening).
package final class SQLiteStore: QueuedStore {
    package enum Mode: Hashable, Sendable {
        /// Takes the directory's lock, creates or migrates the store, and starts a new term.
        case engine
        /// Changes nothing, and never checkpoints.
        case readOnly
    }

    /// The database file, for messages.
    package let path: String
    package let mode: Mode
    /// The fencing number.
    ///
    /// Each engine that opens the store increments it, and persists it before using it.
    ///
    /// For a reader, it is the latest engine's term at the time of opening.
    package let term: UInt64

    let reader: DatabaseQueue
    let gate = ReaderGate()
    /// Only an engine has caches, because a reader would miss the engine's writes.
    package let settings: SettingCache?
    package let absentStates: EmptyStateCache?
    let committer: GroupCommitter?
    private let lock: EngineLock?

    private init(
        _ directory: StoreDirectory,
        mode: Mode,
        term: UInt64,
        reader: DatabaseQueue,
        committer: GroupCommitter?,
        lock: EngineLock?
    ) {
        self.path = directory.database
        self.mode = mode
        self.term = term
        self.reader = reader
        self.committer = committer
        self.lock = lock
        self.settings = committer == nil ? nil : SettingCache()
        self.absentStates = committer == nil ? nil : EmptyStateCache()
    }

    deinit {
        // Close the connections before releasing the lock, so that the next engine finds them closed.
        try? self.reader.close()
        self.committer?.abandon()
        self.lock?.release()
    }

    /// Opens the store in a directory.
    ///
    /// An engine creates the directory and the store if they are missing.
    package static func open(
        directory path: String,
        mode: Mode,
        faults: StoreFaults = StoreFaults()
    ) throws(StoreError) -> SQLiteStore {
        let directory = StoreDirectory(path: path)
        switch mode {
        case .engine: return try self.openEngine(directory, faults: faults)
        case .readOnly: return try self.openReader(directory)
        }
    }

    private static func openEngine(_ directory: StoreDirectory, faults: StoreFaults) throws(StoreError) -> SQLiteStore {
        let lock = try EngineLock(directory: directory.path)
        try directory.createDatabase()
        do {
            #if DEBUG
            let database = try Connection.writing(to: directory.database, pageLimit: faults.pageLimit)
            #else
            let database = try Connection.writing(to: directory.database, pageLimit: nil)
            #endif
            try database.read { try StoreSchema.refuseIfMigrated($0, path: directory.database) }
            let term = try database.write { try StoreSchema.startTerm($0) }
            return SQLiteStore(
                directory,
                mode: .engine,
                term: term,
                reader: try Connection.reading(from: directory.database),
                committer: GroupCommitter(database, directory: directory, faults: faults),
                lock: lock
            )
        } catch {
            throw .opening(directory.database, error)
        }
    }

    private static func openReader(_ directory: StoreDirectory) throws(StoreError) -> SQLiteStore {
        try directory.inspect()
        guard directory.hasDatabase else {
            throw StoreError(.noStore, "there is no store in \(directory.path); an engine creates it when it starts")
        }
        do {
            let reader = try Connection.reading(from: directory.database)
            try reader.read { try StoreSchema.refuseIfMigrated($0, path: directory.database) }
            let term = try reader.read { try StoreSchema.term($0) }
            return SQLiteStore(directory, mode: .readOnly, term: term, reader: reader, committer: nil, lock: nil)
        } catch {
            throw .opening(directory.database, error)
        }
    }

    /// Waits for active reads and accepted writes, closes the database, and releases the directory's lock.
    package func close() async {
        await self.gate.close()
        try? self.reader.close()
        await self.committer?.close()
        self.lock?.release()
    }
}

// MARK: - Writing

extension SQLiteStore {
    package func perform(_ write: StoreWrite) async throws(StoreError) {
        try await self.writer().perform(write)
    }

    package func expectAnswers(to alerts: [Int64]) {
        self.committer?.queue.expectAnswers(to: alerts)
    }

    package func leaveUnanswered(_ numbers: [Int64]) {
        self.committer?.queue.leaveUnanswered(numbers)
    }

    /// Moves the write-ahead log into the database file, so that this file alone holds the store.
    ///
    /// No write happens while `completion` runs, so a process can exit there.
    package func checkpoint(then completion: @escaping @Sendable (StoreError?) -> Void) {
        do {
            try self.writer().checkpoint(then: completion)
        } catch {
            completion(error)
        }
    }

    /// The reason that writes are refused: a write has failed, or the store was closed.
    package var fault: StoreError? {
        self.committer?.queue.fault
    }

    package var currentWrite: Int? {
        self.committer?.queue.currentWrite
    }

    func writer() throws(StoreError) -> GroupCommitter {
        guard let committer = self.committer else {
            throw .readOnly(self.path)
        }
        return committer
    }
}

// MARK: - Inspection

extension SQLiteStore {
    /// The engine's settings as SQLite reports them now; a reader has none.
    package func durability() async throws(StoreError) -> Durability {
        try await self.writer().durability()
    }
}
