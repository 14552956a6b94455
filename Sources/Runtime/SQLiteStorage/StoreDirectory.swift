// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Glibc
import RunStorage
import SystemIO

/// The directory that holds a store, with its permission checks and file names.
struct StoreDirectory: Hashable, Sendable {
    let path: String

    /// Strips any trailing slash, which would make the kernel follow a link that must be refused.
    init(path: String) {
        var path = path[...]
        while path.count > 1, path.last == "/" {
            path.removeLast()
        }
        self.path = String(path)
    }

    var database: String { "\(self.path)/selfheal.db" }
    var lock: String { "\(self.path)/engine.lock" }

    /// Creates the directory if needed, and checks that only we can write in it.
    ///
    /// The journal, lock and control socket depend on that, so a directory that belongs to another user or is writable
    /// by others is refused and not repaired.
    func prepare() throws(StoreError) {
        if mkdir(self.path, 0o700) == 0 {
            self.flush(self.parent)
        } else if errno != EEXIST {
            throw self.cannotOpen("cannot create the store's directory", errno)
        }
        try self.inspect()
        guard access(self.path, W_OK | X_OK) == 0 else {
            throw self.cannotOpen("cannot write to the store's directory", errno)
        }
        GitIgnore.protect(self.path)
    }

    /// Refuses a directory that another user could have tampered with.
    func inspect() throws(StoreError) {
        var status = stat()
        guard lstat(self.path, &status) == 0 else {
            if errno == ENOENT {
                throw StoreError(.noStore, "there is no store in \(self.path): no such directory")
            }
            throw self.cannotOpen("cannot access the store's directory", errno)
        }
        guard status.st_mode & S_IFMT != S_IFLNK else {
            throw StoreError(.unsafeDirectory, "\(self.path) is a symbolic link; use the directory that it points to")
        }
        guard status.st_mode & S_IFMT == S_IFDIR else {
            throw StoreError(.unsafeDirectory, "\(self.path) is not a directory")
        }
        guard status.st_uid == geteuid() else {
            throw StoreError(
                .unsafeDirectory,
                "\(self.path) belongs to user \(status.st_uid), but this process runs as user \(geteuid()); "
                    + "run it as the owner"
            )
        }
        guard status.st_mode & 0o022 == 0 else {
            throw StoreError(.unsafeDirectory, "\(self.path) is writable by other users; run: chmod 700 '\(self.path)'")
        }
    }

    /// Creates an empty database file that only its owner can read, unless it exists.
    ///
    /// SQLite would create it world-readable, and its other files inherit this file's mode. An existing file is not
    /// opened here, because closing it would drop the locks of every SQLite connection in the process.
    func createDatabase() throws(StoreError) {
        let file = open(self.database, O_RDWR | O_CREAT | O_EXCL | O_NOFOLLOW | O_CLOEXEC, 0o600)
        guard file >= 0 else {
            guard errno == EEXIST else {
                throw self.cannotOpen("cannot create selfheal.db in", errno)
            }
            var status = stat()
            guard lstat(self.database, &status) == 0, status.st_mode & S_IFMT == S_IFREG else {
                throw StoreError(.unsafeDirectory, "\(self.database) is not a regular file")
            }
            return
        }
        close(file)
        self.flush(self.path)
    }

    var hasDatabase: Bool {
        access(self.database, F_OK) == 0
    }

    /// Flushes a directory's entries to disk.
    ///
    /// A file system that cannot do so is tolerated.
    func flush(_ directory: String) {
        let descriptor = open(directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
        guard descriptor >= 0 else {
            return
        }
        _ = fsync(descriptor)
        close(descriptor)
    }

    private var parent: String {
        guard let slash = self.path.lastIndex(of: "/") else {
            return "."
        }
        return slash == self.path.startIndex ? "/" : String(self.path[..<slash])
    }

    private func cannotOpen(_ what: String, _ number: Int32) -> StoreError {
        StoreError(.cannotOpen, "\(what) \(self.path): \(String(cString: strerror(number)))")
    }
}
