// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CLinux
import Glibc
import RunbookLanguage

/// Reads files named by the user, whole and up to a size limit.
///
/// A path that begins with `builtin:` names an embedded file.
package enum TextFile {
    package struct Problem: Error {
        package let reason: String
        /// Whether the file does not exist.
        package var isMissing = false

        package init(reason: String, isMissing: Bool = false) {
            self.reason = reason
            self.isMissing = isMissing
        }
    }

    package typealias Reader = @Sendable (_ path: String) -> Result<[UInt8], Problem>

    /// The size limit.
    ///
    /// It exceeds the limit of every format, so that the format's own limit is reported first.
    private static let sizeLimit = 64 << 20

    package static func read(_ path: String) -> Result<[UInt8], Problem> {
        if let name = BuiltinPath.name(in: path) {
            return EmbeddedFiles.read(builtin: name)
        }
        let descriptor = open(path, O_RDONLY | O_CLOEXEC)
        guard descriptor >= 0 else {
            return .failure(self.lastProblem)
        }
        defer { close(descriptor) }
        var bytes: [UInt8] = []
        var status = stat()
        bytes.reserveCapacity(fstat(descriptor, &status) == 0 ? min(status.st_size, self.sizeLimit) : 0)
        var buffer = [UInt8](repeating: 0, count: 64 * 1024)
        while true {
            let count = buffer.withUnsafeMutableBytes { Glibc.read(descriptor, $0.baseAddress, $0.count) }
            guard count >= 0 else {
                if errno == EINTR { continue }
                return .failure(self.lastProblem)
            }
            guard count > 0 else {
                return .success(bytes)
            }
            bytes += buffer[..<count]
            guard bytes.count <= self.sizeLimit else {
                return .failure(Problem(reason: "it is larger than \(self.sizeLimit >> 20) MiB"))
            }
        }
    }

    /// Reads a file like ``read(_:)``, but refuses pipes and devices, which could block.
    ///
    /// Use it for paths that come from a file instead of the user.
    package static func readStored(_ path: String) -> Result<[UInt8], Problem> {
        if let name = BuiltinPath.name(in: path) {
            return EmbeddedFiles.read(builtin: name)
        }
        var status = stat()
        guard stat(path, &status) == 0 else {
            return .failure(self.lastProblem)
        }
        guard status.st_mode & S_IFMT == S_IFREG else {
            return .failure(Problem(reason: "it is not a regular file"))
        }
        return self.read(path)
    }

    /// Returns the file's contents, or an empty string if it can no longer be read.
    package static func text(of path: String) -> String {
        switch self.read(path) {
        case .success(let bytes): String(decoding: bytes, as: UTF8.self)
        case .failure: ""
        }
    }

    /// Returns whether there is a file at the path, even if it cannot be read.
    package static func exists(_ path: String) -> Bool {
        BuiltinPath.name(in: path) == nil ? access(path, F_OK) == 0 : (try? self.read(path).get()) != nil
    }

    /// Returns a text that changes when the file does; that of a pipe never changes.
    package static func changeMark(of path: String) -> String {
        var status = stat()
        guard stat(path, &status) == 0, status.st_mode & S_IFMT == S_IFREG else {
            return "-"
        }
        return "\(status.st_ino) \(status.st_size) \(status.st_mtim.tv_sec).\(status.st_mtim.tv_nsec) "
            + "\(status.st_mode) \(status.st_uid) \(status.st_gid)"
    }

    private static var lastProblem: Problem {
        Problem(reason: String(cString: strerror(errno)).lowercased(), isMissing: errno == ENOENT)
    }
}

extension TextFile {
    /// Returns the directory part of a path.
    package static func directory(of path: String) -> String {
        guard let slash = path.lastIndex(of: "/") else {
            return "."
        }
        return slash == path.startIndex ? "/" : String(path[..<slash])
    }
}
