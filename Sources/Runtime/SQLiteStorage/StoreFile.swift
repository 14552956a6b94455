// Selfheal
// SPDX-License-Identifier: Apache-2.0

import GRDB
import Glibc
package import RunStorage

/// Copies, checks and replaces a store's database file as a whole, for backups.
package enum StoreFile {
    package static let name = "selfheal.db"

    /// Writes a consistent copy of a store into an empty directory, without delaying the store's engine.
    package static func copy(from source: String, into target: String) throws(StoreError) {
        let store = try SQLiteStore.open(directory: source, mode: .readOnly)
        let copy = StoreDirectory(path: target)
        try copy.createDatabase()
        do {
            try store.reader.writeWithoutTransaction { database in
                // The connection stays read-only; the pragma would also forbid writing the copy.
                try database.execute(sql: "PRAGMA query_only = 0")
                try database.execute(sql: "VACUUM INTO ?", arguments: [copy.database])
            }
        } catch {
            throw .reading(from: "\(store.path) into \(target)", error)
        }
    }

    /// Returns the schema of a store that an engine would migrate, or `nil` for any other store, and if there is none.
    package static func olderSchema(in directory: String) throws(StoreError) -> Int? {
        let directory = StoreDirectory(path: directory)
        guard directory.hasDatabase else {
            return nil
        }
        try directory.inspect()
        // The file exists, so this only refuses a link.
        try directory.createDatabase()
        func inspect(isReadOnly: Bool) throws -> Int? {
            try Connection.plain(directory.database, isReadOnly: isReadOnly).read { database in
                let found = try StoreSchema.inspect(database, path: directory.database)
                return try 1..<StoreSchema.version ~= found && StoreSchema.destination(database) == nil ? found : nil
            }
        }
        do {
            do {
                return try inspect(isReadOnly: true)
            } catch DatabaseError.SQLITE_READONLY_ROLLBACK {
                // An engine has ended while it switched the file to its write-ahead log. Only a writer can roll that back.
                return try inspect(isReadOnly: false)
            }
        } catch {
            throw .opening(directory.database, error)
        }
    }

    /// Moves the write-ahead log into the file of a store whose lock the caller holds.
    ///
    /// - Returns: Whether the file alone now holds the store, which a slow reader can prevent.
    package static func checkpoint(in directory: String) -> Bool {
        let database = try? Connection.plain(StoreDirectory(path: directory).database, isReadOnly: false)
        defer { try? database?.close() }
        return (try? database?.writeWithoutTransaction { try $0.checkpoint(.truncate) }) != nil
    }

    /// Migrates a store whose lock the caller holds, in one transaction.
    package static func migrate(in directory: String) throws(StoreError) {
        let path = StoreDirectory(path: directory).database
        do {
            try Connection.writing(to: path, pageLimit: nil).close()
        } catch {
            throw .opening(path, error)
        }
    }

    /// Checks every page and index of a store that no engine uses.
    package static func check(in directory: String) throws(StoreError) {
        let store = try SQLiteStore.open(directory: directory, mode: .readOnly)
        let finding: String?
        do {
            finding = try store.reader.read { try String.fetchOne($0, sql: "PRAGMA integrity_check(1)") }
        } catch {
            throw .reading(from: store.path, error)
        }
        guard finding == "ok" else {
            throw StoreError(.readFailed, "the database is corrupt: \(finding ?? "no result")")
        }
    }

    /// Raises the term of a store that no engine uses.
    package static func raiseTerm(in directory: String, to term: UInt64) throws(StoreError) {
        let path = StoreDirectory(path: directory).database
        do {
            let database = try Connection.writing(to: path, pageLimit: nil)
            try database.write {
                try $0.execute(sql: "UPDATE store SET term = max(term, ?)", arguments: [Int64(clamping: term)])
            }
            try database.close()
        } catch {
            throw .opening(path, error)
        }
    }
}

/// Keeps engines away from a store's directory while its database is replaced.
package struct StoreReplacement: Sendable {
    /// The database comes first: after a crash in between, an engine must not find it without its write-ahead log.
    private static let suffixes = ["", "-wal", "-shm", "-journal"]

    private let directory: StoreDirectory
    private let lock: EngineLock

    /// Creates the directory if it is missing, and takes the engine's lock.
    package init(directory path: String) throws(StoreError) {
        self.directory = StoreDirectory(path: path)
        try self.directory.prepare()
        self.lock = try EngineLock(self.directory)
    }

    /// Moves the closed database of another directory on the same file system into place.
    ///
    /// - Returns: Whether there were old files, which are now in the new directory `archive`.
    package func install(from source: String, keepingOldIn archive: String) throws(StoreError) -> Bool {
        let new = StoreDirectory(path: source).database
        var status = stat()
        guard stat(new + "-wal", &status) != 0 || status.st_size == 0 else {
            throw StoreError(.cannotOpen, "\(new) could not be checkpointed; check the free space of its disk")
        }
        let old = Self.suffixes.filter { access(self.directory.database + $0, F_OK) == 0 }
        if !old.isEmpty {
            try Self.require(mkdir(archive, 0o700), "create \(archive)")
        }
        for suffix in old {
            let path = self.directory.database + suffix
            try Self.require(rename(path, "\(archive)/\(StoreFile.name)\(suffix)"), "move \(path) to \(archive)")
        }
        self.directory.flush(archive)
        try Self.require(rename(new, self.directory.database), "move \(new) to \(self.directory.database)")
        self.directory.flush(self.directory.path)
        return !old.isEmpty
    }

    package func release() {
        self.lock.release()
    }

    private static func require(_ result: Int32, _ action: @autoclosure () -> String) throws(StoreError) {
        let number = errno
        guard result == 0 else {
            throw StoreError(.cannotOpen, "cannot \(action()): \(String(cString: strerror(number)))")
        }
    }
}
