// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CLinux
import Glibc
import SystemIO

/// A regular file that is read or written from start to end, with blocking calls.
final class OpenFile: Sendable {
    let path: String
    /// The size when it was opened.
    let size: Int
    private let descriptor: Int32

    init(reading path: String) throws(BackupError) {
        let descriptor = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC)
        guard descriptor >= 0 else {
            throw .system("read \(path)", code: errno == ENOENT ? .invalid : .failed)
        }
        var status = stat()
        guard fstat(descriptor, &status) == 0, status.st_mode & S_IFMT == S_IFREG else {
            close(descriptor)
            throw BackupError(.invalid, "\(path) is not a regular file")
        }
        (self.path, self.size, self.descriptor) = (path, status.st_size, descriptor)
    }

    /// Creates a file that only its owner can read, and fails if it exists.
    init(creating path: String) throws(BackupError) {
        let descriptor = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0o600)
        guard descriptor >= 0 else {
            throw .system("create \(path)")
        }
        (self.path, self.size, self.descriptor) = (path, 0, descriptor)
    }

    deinit {
        close(self.descriptor)
    }

    /// Reads the next bytes, which are fewer than `count` only at the end of the file.
    func read(_ count: Int) throws(BackupError) -> [UInt8] {
        var bytes = [UInt8](repeating: 0, count: count)
        var filled = 0
        while filled < count {
            let result = bytes[filled...].withUnsafeMutableBytes {
                Glibc.read(self.descriptor, $0.baseAddress, $0.count)
            }
            guard result != 0 else {
                return Array(bytes[..<filled])
            }
            guard result > 0 || errno == EINTR else {
                throw .system("read \(self.path)")
            }
            filled += max(result, 0)
        }
        return bytes
    }

    func write(_ bytes: [UInt8]) throws(BackupError) {
        var rest = bytes[...]
        while !rest.isEmpty {
            let result = rest.withUnsafeBytes { Glibc.write(self.descriptor, $0.baseAddress, $0.count) }
            guard result > 0 || errno == EINTR else {
                throw .system("write \(self.path)")
            }
            rest = rest.dropFirst(max(result, 0))
        }
    }

    func flush() throws(BackupError) {
        guard fsync(self.descriptor) == 0 else {
            throw .system("write \(self.path)")
        }
    }

    /// Reads a whole file of at most `limit` bytes.
    static func contents(of path: String, limit: Int) throws(BackupError) -> [UInt8] {
        let file = try OpenFile(reading: path)
        guard file.size <= limit else {
            throw BackupError(.invalid, "\(path) is larger than \(limit) bytes")
        }
        return try file.read(file.size)
    }

    /// Creates a file with its directories, and flushes it.
    static func create(_ path: String, _ bytes: [UInt8]) throws(BackupError) {
        try Directory.create(Directory.parent(of: path))
        let file = try OpenFile(creating: path)
        do {
            try file.write(bytes)
            try file.flush()
        } catch {
            unlink(path)
            throw error
        }
        Directory.flush(Directory.parent(of: path))
    }
}

/// Runs blocking work on its own thread, so that the daemon's tasks keep theirs.
func onOwnThread<Value: Sendable>(_ body: @escaping @Sendable () throws -> Value) async throws -> Value {
    try await withCheckedThrowingContinuation { continuation in
        let isStarted = BackgroundThread.start(name: "backup") { continuation.resume(with: Result(catching: body)) }
        if !isStarted {
            continuation.resume(throwing: BackupError(.failed, "cannot start a thread for the backup"))
        }
    }
}
