// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CLinux
import Glibc

/// Lists directories, sorted so that reports do not depend on the file system.
package enum FileTree {
    /// The maximum depth of a search, which is deeper than any repository keeps its runbooks.
    private static let depthLimit = 8
    private static let fileLimit = 10_000

    package static func exists(_ path: String) -> Bool {
        var status = stat()
        return stat(path, &status) == 0 && status.st_mode & S_IFMT == S_IFDIR
    }

    package static func names(in directory: String) -> [String] {
        if directory == EmbeddedFiles.incidents {
            return EmbeddedFiles.names(in: "examples/incidents")
        }
        guard let stream = opendir(directory) else {
            return []
        }
        defer { closedir(stream) }
        var names: [String] = []
        while let entry = readdir(stream) {
            let name = withUnsafeBytes(of: entry.pointee.d_name) { bytes in
                String(decoding: bytes.prefix { $0 != 0 }, as: UTF8.self)
            }
            names.append(name)
        }
        return names.sorted()
    }

    static func path(of name: String, in directory: String) -> String {
        directory == "." ? name : directory.hasSuffix("/") ? directory + name : "\(directory)/\(name)"
    }

    /// Returns the files in and below a directory whose names have one of the endings.
    ///
    /// It leaves out hidden files and directories, and links to directories.
    static func files(below directory: String, endings: [String]) throws(TextFile.Problem) -> [String] {
        var files: [String] = []
        try self.collect(directory, endings, depth: 0, &files)
        return files
    }

    private static func collect(
        _ directory: String,
        _ endings: [String],
        depth: Int,
        _ files: inout [String]
    ) throws(TextFile.Problem) {
        for name in self.names(in: directory) where !name.hasPrefix(".") {
            let path = self.path(of: name, in: directory)
            if self.exists(path) {
                if depth < self.depthLimit, !self.isLink(path) {
                    try self.collect(path, endings, depth: depth + 1, &files)
                }
            } else if endings.contains(where: { name.hasSuffix($0) }) {
                guard files.count < self.fileLimit else {
                    throw TextFile.Problem(reason: "it has more than \(self.fileLimit) such files; name a part of it")
                }
                files.append(path)
            }
        }
    }

    /// Returns the absolute path without symbolic links, or `nil` if there is no such file.
    static func realPath(of path: String) -> String? {
        guard let resolved = realpath(path, nil) else {
            return nil
        }
        defer { free(resolved) }
        return String(cString: resolved)
    }

    /// Returns the real path of a directory, and those above it other than the root, innermost first.
    static func ancestors(of directory: String) -> [String] {
        let parts = self.realPath(of: directory)?.split(separator: "/") ?? []
        return parts.indices.reversed().map { "/" + parts[...$0].joined(separator: "/") }
    }

    private static func isLink(_ path: String) -> Bool {
        var status = stat()
        return lstat(path, &status) == 0 && status.st_mode & S_IFMT == S_IFLNK
    }
}
