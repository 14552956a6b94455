// Selfheal
// SPDX-License-Identifier: Apache-2.0

import GRDBSQLite
import Glibc
package import RunStorage

/// The status of a store, read without locking, creating or writing anything.
package struct StoreStatus: Hashable, Sendable {
    package enum State: Hashable, Sendable {
        /// There is no store.
        ///
        /// The values are the nearest existing directory and whether we could create one there.
        case missing(nearest: String, isWritable: Bool)
        case refused(StoreError)
        /// The store exists.
        ///
        /// `inDoubt` counts the ended runs that still need to be resolved.
        case there(schema: Int, runs: Int, unfinished: Int, inDoubt: Int = 0)
    }

    package var state: State
    /// The process that holds the engine's lock.
    package var engine: Int32?
    package var freeBytes: Int64?

    /// Returns the pid of a store's engine, if one is running.
    package static func engine(ofStoreIn path: String) -> Int32? {
        self.lockHolder(StoreDirectory(path: path).lock)
    }

    /// Whether a store's directory exists and belongs to another user, so that only its engine can read it.
    package static func belongsToAnotherUser(_ path: String) -> Bool {
        var status = stat()
        return lstat(StoreDirectory(path: path).path, &status) == 0 && status.st_uid != geteuid()
    }

    /// Reads a store's status.
    ///
    /// Runs in the state `doubtful`, if given, are counted as in doubt.
    package static func of(directory path: String, doubtful: String? = nil) async -> StoreStatus {
        let directory = StoreDirectory(path: path)
        let nearest = Self.nearest(directory.path)
        var outlook = StoreStatus(state: .missing(nearest: nearest, isWritable: Self.isWritable(nearest)))
        outlook.freeBytes = Self.freeBytes(nearest)
        outlook.engine = Self.lockHolder(directory.lock)
        do throws(StoreError) {
            let store = try SQLiteStore.open(directory: path, mode: .readOnly)
            let unfinished = try await store.runs(.unfinished).count
            var inDoubt = 0
            if let doubtful {
                inDoubt = try await store.runs(.inState(doubtful)).count
            }
            let runs = try await store.runs(.latest(JournalLimits.runsPerListing)).count
            let schema = try await store.read { try StoreSchema.inspect($0, path: path) }
            await store.close()
            outlook.state = .there(schema: schema, runs: runs, unfinished: unfinished, inDoubt: inDoubt)
        } catch {
            // If the directory does not exist, the state of its ancestor is more informative.
            if nearest == directory.path, error.code != .noStore {
                outlook.state = .refused(error)
            }
        }
        return outlook
    }

    private static func nearest(_ path: String) -> String {
        var path = path[...]
        while !path.isEmpty, access(String(path), F_OK) != 0 {
            path = path[..<(path.lastIndex(of: "/") ?? path.startIndex)]
        }
        return path.isEmpty ? "/" : String(path)
    }

    private static func isWritable(_ path: String) -> Bool {
        var status = stat()
        return stat(path, &status) == 0 && status.st_mode & S_IFMT == S_IFDIR && access(path, W_OK | X_OK) == 0
    }

    private static func freeBytes(_ path: String) -> Int64? {
        var status = statvfs()
        guard statvfs(path, &status) == 0 else {
            return nil
        }
        let (bytes, isTooMuch) = Int64(clamping: status.f_bavail).multipliedReportingOverflow(
            by: Int64(clamping: status.f_frsize)
        )
        return isTooMuch ? .max : bytes
    }

    /// Finds the holder of a file lock in `/proc/locks`.
    ///
    /// Trying to take the lock could keep an engine from starting. The kernel resumes the list by position for each
    /// read, and so skips an entry if another lock is released meanwhile. A miss therefore counts only if the list came in
    /// one read, or was the same twice in a row.
    private static func lockHolder(_ path: String) -> Int32? {
        var status = stat()
        guard stat(path, &status) == 0 else {
            return nil
        }
        var previous: [UInt8]?
        for _ in 0..<Self.lockListAttempts {
            let list = Self.lockList()
            for line in String(decoding: list, as: UTF8.self).split(separator: "\n") {
                // `1: FLOCK  ADVISORY  WRITE 4711 08:01:131073 0 EOF`
                let words = line.split(separator: " ")
                if words.count > 5, words[1] == "FLOCK", words[5].split(separator: ":").last == "\(status.st_ino)" {
                    return Int32(words[4])
                }
            }
            guard list.count > Self.wholeListBytes, list != previous else {
                return nil
            }
            previous = list
        }
        return nil
    }

    private static let lockListAttempts = 10
    /// One read returns up to a page, so a list of this size was not cut.
    private static let wholeListBytes = 3_072

    /// Reads `/proc/locks` in the largest pieces that the kernel returns.
    private static func lockList() -> [UInt8] {
        let file = open("/proc/locks", O_RDONLY | O_CLOEXEC)
        guard file >= 0 else {
            return []
        }
        defer { close(file) }
        var buffer = [UInt8](repeating: 0, count: 1 << 16)
        var list: [UInt8] = []
        while case let count = read(file, &buffer, buffer.count), count > 0 {
            list += buffer[..<count]
        }
        return list
    }
}

extension SQLiteStore {
    /// The schema of every store that an engine has opened.
    package static var schemaVersion: Int {
        StoreSchema.version
    }

    /// The version of the loaded SQLite library.
    package static var libraryVersion: String {
        String(cString: sqlite3_libversion())
    }
}
