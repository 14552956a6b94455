// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CPages
import RunbookLanguage
import RunbookSource

/// The repository's files that are embedded in the program: runbooks, their tests, incidents and language pages.
package enum EmbeddedFiles {
    private static let all: [String: [UInt8]] = {
        var count = 0
        let files = UnsafeBufferPointer(start: cpages_files(&count), count: count).map { file in
            (String(cString: file.path), Array(String(cString: file.text).utf8))
        }
        return Dictionary(files) { first, _ in first }
    }()

    /// The built-in runbook behind each other name: a switchover is a failback in either direction.
    private static let aliases = ["multi_dc_switchover": "multi_dc_failback"]

    /// The path under which the incident pack can be read.
    package static let incidents = BuiltinPath.prefix + "incidents"

    /// The names of the shipped runbooks, sorted.
    package static var runbookNames: [String] {
        let files = self.names(in: "runbooks").filter { !$0.hasSuffix(TestFiles.ending) }
        return (files.map { String($0.dropLast(".yaml".count)) } + self.aliases.keys).sorted()
    }

    /// Returns a file by its path in the repository.
    package static func bytes(of path: String) -> [UInt8]? {
        self.all[path]
    }

    /// Returns the sorted names of the files in a directory of the repository.
    package static func names(in directory: String) -> [String] {
        self.all.keys.filter { $0.hasPrefix("\(directory)/") }.map { String($0.dropFirst(directory.count + 1)) }
            .sorted()
    }

    /// Reads the file behind `builtin:NAME`.
    static func read(builtin name: String) -> Result<[UInt8], TextFile.Problem> {
        if let (alias, own) = self.aliases.first(where: { [$0.key, "\($0.key).test"].contains(name) }) {
            return self.read(builtin: own + name.dropFirst(alias.count), as: alias)
        }
        if let bytes = self.all["\(name.hasPrefix("incidents/") ? "examples" : "runbooks")/\(name).yaml"] {
            return .success(bytes)
        }
        if let step = RemovedRunbooks.step(for: BuiltinPath.prefix + name) {
            return .failure(TextFile.Problem(reason: "it is no longer built in; \(step)", isMissing: true))
        }
        let advice =
            DidYouMean.suggestion(for: name, among: self.runbookNames).map { "did you mean '\($0)'?" }
            ?? "'selfheal library list' shows the names"
        return .failure(TextFile.Problem(reason: "there is no such built-in runbook; \(advice)", isMissing: true))
    }

    /// Reads a runbook or its tests, with another name for the runbook.
    private static func read(builtin file: String, as name: String) -> Result<[UInt8], TextFile.Problem> {
        let own = file.prefix { $0 != "." }
        return self.read(builtin: file).map { bytes in
            ["runbook", "tests"].reduce(bytes) { $0.replacing("\n\($1): \(own)".utf8, with: "\n\($1): \(name)".utf8) }
        }
    }
}
