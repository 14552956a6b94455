// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CLinux
import Glibc
import RunbookLanguage

/// Finds the test files that a path refers to.
package enum TestFiles {
    package static let ending = ".test.yaml"

    /// The maximum directory depth, which is deeper than any repository keeps its runbooks.
    private static let depthLimit = 8
    private static let fileLimit = 10_000

    /// Resolves a path to test files.
    ///
    /// A test file resolves to itself, a runbook to the tests next to it, and a directory to all tests below it.
    ///
    /// - Returns: The files, or a failure with the reason if there is no such file or directory.
    package static func find(_ path: String) -> Result<[String], TextFile.Problem> {
        if self.isDirectory(path) {
            var files: [String] = []
            self.collect(path == "." ? "" : path, depth: 0, &files)
            return files.isEmpty
                ? .failure(TextFile.Problem(reason: "there is no '*\(self.ending)' in or below it")) : .success(files)
        }
        if BuiltinPath.name(in: path) != nil, case .failure(let problem) = TextFile.read(path) {
            return .failure(problem)
        }
        guard let beside = self.beside(path) else {
            return .success([path])
        }
        guard TextFile.exists(beside) else {
            return .failure(TextFile.Problem(reason: "there is no '\(beside)' next to it"))
        }
        return .success([beside])
    }

    /// Returns the path where a runbook's tests would be, or `nil` if the path is not a runbook file.
    package static func beside(_ runbook: String) -> String? {
        let runbook = BuiltinPath.name(in: runbook).map { "\(BuiltinPath.prefix)\($0).yaml" } ?? runbook
        guard !runbook.hasSuffix(self.ending), runbook.hasSuffix(".yaml") else {
            return nil
        }
        return String(runbook.dropLast(".yaml".count)) + self.ending
    }

    private static func collect(_ directory: String, depth: Int, _ files: inout [String]) {
        for name in self.names(in: directory.isEmpty ? "." : directory) where !name.hasPrefix(".") {
            let path = directory.isEmpty ? name : directory.hasSuffix("/") ? directory + name : "\(directory)/\(name)"
            if name.hasSuffix(self.ending), files.count < self.fileLimit {
                files.append(path)
            } else if depth < self.depthLimit, self.isDirectory(path), !self.isLink(path) {
                self.collect(path, depth: depth + 1, &files)
            }
        }
    }

    /// Returns the directory's entries, sorted so that reports do not depend on the file system.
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

    private static func isDirectory(_ path: String) -> Bool {
        var status = stat()
        return stat(path, &status) == 0 && status.st_mode & S_IFMT == S_IFDIR
    }

    private static func isLink(_ path: String) -> Bool {
        var status = stat()
        return lstat(path, &status) == 0 && status.st_mode & S_IFMT == S_IFLNK
    }
}
