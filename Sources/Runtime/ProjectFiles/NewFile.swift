// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CLinux
import Glibc

/// Creates files without ever replacing one.
package enum NewFile {
    /// Whether anything has this path, including a dangling link.
    package static func exists(_ path: String) -> Bool {
        var status = stat()
        return lstat(path, &status) == 0
    }

    /// Creates a file, and fails if it exists, even if two processes race.
    ///
    /// A file that could not be written completely is removed.
    package static func create(_ path: String, _ text: String) throws(TextFile.Problem) {
        let descriptor = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0o644)
        guard descriptor >= 0 else {
            throw self.lastProblem
        }
        defer { close(descriptor) }
        if let problem = self.write(text, to: descriptor) {
            unlink(path)
            throw problem
        }
    }

    /// Adds lines to a file, which is created if necessary, and keeps its contents.
    package static func append(lines: [String], to path: String) throws(TextFile.Problem) {
        let descriptor = open(path, O_RDWR | O_CREAT | O_APPEND | O_CLOEXEC, 0o644)
        guard descriptor >= 0 else {
            throw self.lastProblem
        }
        defer { close(descriptor) }
        let size = lseek(descriptor, 0, SEEK_END)
        var last = UInt8(ascii: "\n")
        guard size == 0 || pread(descriptor, &last, 1, size - 1) == 1 else {
            throw self.lastProblem
        }
        let text = (last == UInt8(ascii: "\n") ? "" : "\n") + lines.map { $0 + "\n" }.joined()
        if let problem = self.write(text, to: descriptor) {
            // Half a line would make the whole file unreadable.
            _ = ftruncate(descriptor, size)
            throw problem
        }
    }

    /// Creates a directory and its parents, unless they exist.
    package static func createDirectory(_ path: String) throws(TextFile.Problem) {
        guard !self.exists(path) else {
            return
        }
        if case let parent = TextFile.directory(of: path), parent != path {
            try self.createDirectory(parent)
        }
        guard mkdir(path, 0o755) == 0 || errno == EEXIST else {
            throw self.lastProblem
        }
    }

    private static func write(_ text: String, to descriptor: Int32) -> TextFile.Problem? {
        var bytes = Array(text.utf8)[...]
        while !bytes.isEmpty {
            let count = bytes.withUnsafeBytes { Glibc.write(descriptor, $0.baseAddress, $0.count) }
            guard count > 0 || errno == EINTR else {
                return self.lastProblem
            }
            bytes = bytes.dropFirst(max(count, 0))
        }
        return nil
    }

    private static var lastProblem: TextFile.Problem {
        TextFile.Problem(reason: errno == EEXIST ? "it already exists" : String(cString: strerror(errno)).lowercased())
    }
}
