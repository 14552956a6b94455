// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Glibc
package import RunStorage
import Synchronization

/// The exclusive lock of a store's engine, held until it is released or deinitialized.
///
/// The kernel drops the lock however the process exits. The file is never removed, because two engines could then lock
/// different files with the same name.
package final class EngineLock: Sendable {
    private let descriptor: Mutex<Int32?>

    /// Creates a store's directory if needed, checks its permissions, and locks it.
    package convenience init(directory path: String) throws(StoreError) {
        let directory = StoreDirectory(path: path)
        try directory.prepare()
        try self.init(directory)
    }

    init(_ directory: StoreDirectory) throws(StoreError) {
        let descriptor = open(directory.lock, O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0o600)
        guard descriptor >= 0 else {
            throw StoreError(.cannotOpen, "cannot open \(directory.lock): \(String(cString: strerror(errno)))")
        }
        guard flock(descriptor, LOCK_EX | LOCK_NB) == 0 else {
            let number = errno
            let pid = Self.readProcess(descriptor)
            close(descriptor)
            guard number == EWOULDBLOCK else {
                throw StoreError(.cannotOpen, "cannot lock \(directory.lock): \(String(cString: strerror(number)))")
            }
            throw .heldByAnotherEngine(directory, pid: pid)
        }
        // The pid is only for operators and error messages. The lock itself provides the exclusion.
        let text = Array("\(getpid())\n".utf8)
        _ = ftruncate(descriptor, 0)
        _ = pwrite(descriptor, text, text.count, 0)
        self.descriptor = Mutex(descriptor)
    }

    deinit {
        self.release()
    }

    package func release() {
        let held = self.descriptor.withLock { descriptor in
            defer { descriptor = nil }
            return descriptor
        }
        if let held {
            _ = ftruncate(held, 0)
            // Unlock explicitly, because a child between fork and exec still shares the descriptor and its lock.
            _ = flock(held, LOCK_UN)
            close(held)
        }
    }

    /// Returns the pid in the lock file, or `nil` if the owner has not written it yet.
    private static func readProcess(_ descriptor: Int32) -> Int32? {
        var bytes = [UInt8](repeating: 0, count: 16)
        let count = pread(descriptor, &bytes, bytes.count, 0)
        return count > 0 ? Int32(String(decoding: bytes[..<(count - 1)], as: UTF8.self)) : nil
    }
}

extension StoreError {
    fileprivate static func heldByAnotherEngine(_ directory: StoreDirectory, pid: Int32?) -> Self {
        let owner = pid.map { "process \($0)" } ?? "another process"
        return Self(
            .heldByAnotherEngine(pid: pid),
            "the store in '\(directory.path)' is in use by \(owner); only one engine can use a store at a time"
        )
    }
}
