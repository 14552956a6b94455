// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunbookLanguage

/// Finds the test files that a path refers to.
package enum TestFiles {
    package static let ending = ".test.yaml"

    /// Resolves a path to test files.
    ///
    /// A test file resolves to itself, a runbook to the tests next to it, and a directory to all tests below it.
    ///
    /// - Returns: The files, or a failure with the reason if there is no such file or directory.
    package static func find(_ path: String) -> Result<[String], TextFile.Problem> {
        if FileTree.exists(path) {
            do {
                let files = try FileTree.files(below: path, endings: [self.ending])
                let none = TextFile.Problem(reason: "there is no '*\(self.ending)' in or below it")
                return files.isEmpty ? .failure(none) : .success(files)
            } catch {
                return .failure(error)
            }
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
}
