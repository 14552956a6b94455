// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Glibc

/// Reads and replaces small regular files.
package enum WholeFile {
    package struct Failure: Error {
        /// A sentence that starts with the quoted path.
        package let message: String
    }

    package static func read(_ path: String, limit: Int) throws(Failure) -> [UInt8] {
        // A pipe without a writer would block the open.
        let file = unsafe open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK | O_NOCTTY)
        guard file >= 0 else {
            throw Failure(message: "'\(path)' cannot be read: \(systemErrorText(errno))")
        }
        defer { close(file) }
        var status = stat()
        guard unsafe fstat(file, &status) == 0, status.st_mode & S_IFMT == S_IFREG, status.st_size <= limit else {
            throw Failure(message: "'\(path)' is not a regular file of at most \(limit >> 20) MiB")
        }
        var bytes = [UInt8](repeating: 0, count: status.st_size)
        guard unsafe Glibc.read(file, &bytes, status.st_size) == status.st_size else {
            throw Failure(message: "'\(path)' changed while it was being read")
        }
        return bytes
    }

    /// Replaces a file atomically, so that readers and a crash leave the old or the new contents.
    package static func replace(_ path: String, with bytes: [UInt8], mode: UInt32) throws(Failure) {
        let draft = "\(path).new"
        let file = unsafe open(draft, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, mode)
        defer { if file >= 0 { close(file) } }
        guard file >= 0, unsafe write(file, bytes, bytes.count) == bytes.count, fsync(file) == 0,
            unsafe rename(draft, path) == 0
        else {
            throw Failure(message: "'\(path)' cannot be written: \(systemErrorText(errno))")
        }
    }
}
