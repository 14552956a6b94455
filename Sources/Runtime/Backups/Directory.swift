// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CLinux
import Glibc

/// Operations on directories.
enum Directory {
    static func parent(of path: String) -> String {
        let names = path.split(separator: "/").dropLast().joined(separator: "/")
        return path.hasPrefix("/") ? "/\(names)" : names.isEmpty ? "." : names
    }

    static func status(of path: String) -> stat? {
        var status = stat()
        return lstat(path, &status) == 0 ? status : nil
    }

    /// Creates a directory that only its owner can enter, and its parents, unless they exist.
    static func create(_ path: String) throws(BackupError) {
        guard self.status(of: path) == nil else {
            return
        }
        if case let parent = self.parent(of: path), parent != path {
            try self.create(parent)
        }
        guard mkdir(path, 0o700) == 0 || errno == EEXIST else {
            throw .system("create the directory \(path)")
        }
    }

    static func names(in path: String) throws(BackupError) -> [String] {
        guard let directory = opendir(path) else {
            throw .system("read the directory \(path)", code: errno == ENOENT ? .invalid : .failed)
        }
        defer { closedir(directory) }
        var names: [String] = []
        while let entry = readdir(directory) {
            let start = UnsafeRawPointer(entry) + (MemoryLayout<dirent>.offset(of: \.d_name) ?? 0)
            names.append(String(cString: start.assumingMemoryBound(to: CChar.self)))
        }
        return names.filter { $0 != "." && $0 != ".." }
    }

    /// Removes a directory with everything in it, and follows no link.
    static func remove(_ path: String) {
        guard unlink(path) != 0 else {
            return
        }
        for name in (try? self.names(in: path)) ?? [] {
            self.remove("\(path)/\(name)")
        }
        rmdir(path)
    }

    /// Flushes a directory's entries, if its file system can.
    static func flush(_ path: String) {
        let descriptor = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
        if descriptor >= 0 {
            _ = fsync(descriptor)
            close(descriptor)
        }
    }
}

/// A private directory for unfinished files.
///
/// It is locked while in use, so that the next one can remove those of a process that was killed.
struct WorkDirectory: Sendable {
    private static let prefix = ".selfheal-backup-"
    /// A younger directory may not have been locked yet.
    private static let abandonedAfterSeconds = 60

    let path: String
    private let descriptor: Int32

    /// The place for work that belongs to no store; `/tmp` is often too small for a database.
    static var temporary: String {
        getenv("TMPDIR").map { String(cString: $0) } ?? "/var/tmp"
    }

    init(in parent: String) throws(BackupError) {
        for name in (try? Directory.names(in: parent)) ?? [] where name.hasPrefix(Self.prefix) {
            Self.removeIfAbandoned("\(parent)/\(name)")
        }
        self.path = "\(parent)/\(Self.prefix)\(String(UInt64.random(in: 0...UInt64.max), radix: 36))"
        guard mkdir(self.path, 0o700) == 0 else {
            throw .system("write to \(parent)")
        }
        self.descriptor = open(self.path, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
        _ = flock(self.descriptor, LOCK_EX | LOCK_NB)
    }

    func remove() {
        Directory.remove(self.path)
        close(self.descriptor)
    }

    private static func removeIfAbandoned(_ path: String) {
        let descriptor = open(path, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC)
        guard descriptor >= 0 else {
            return
        }
        defer { close(descriptor) }
        var status = stat()
        if fstat(descriptor, &status) == 0, status.st_uid == geteuid(),
            time(nil) - status.st_mtim.tv_sec > self.abandonedAfterSeconds, flock(descriptor, LOCK_EX | LOCK_NB) == 0
        {
            Directory.remove(path)
        }
    }

}
