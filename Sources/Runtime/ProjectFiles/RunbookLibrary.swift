// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunbookLanguage
import RunbookSource
import RunbookYAML

/// Lists, reads and copies the shipped runbooks.
package enum RunbookLibrary {
    package struct Entry: Sendable {
        package let name: String
        package let title: String
        /// Whether the runbook has triggers, which the daemon needs to watch it.
        package let hasTriggers: Bool
    }

    /// The result of copying one file.
    package struct Copied: Sendable {
        package let path: String
        /// Whether the file was written, as opposed to existing with the same contents.
        package let isNew: Bool
    }

    package enum Failure: Error {
        case unknownName(reason: String)
        /// Files exist at these paths with other contents.
        case conflict([String])
        case notWritten(path: String, reason: String)
    }

    package static var entries: [Entry] {
        EmbeddedFiles.runbookNames.map { name in
            // The text is parsed but not compiled, which would take most of a second for all runbooks.
            let root = YAMLDocument.parse(path: name, bytes: (try? self.bytes(of: name)) ?? []).root
            return Entry(
                name: name,
                title: root?["title"]?.scalar?.text ?? "",
                hasTriggers: root?["triggers"] != nil
            )
        }
    }

    /// Returns the text of a runbook, whose name may have the prefix `builtin:`.
    package static func bytes(of name: String) throws(Failure) -> [UInt8] {
        switch TextFile.read(self.path(of: name)) {
        case .success(let bytes): return bytes
        case .failure(let problem): throw .unknownName(reason: problem.reason)
        }
    }

    /// Copies a runbook, the runbooks that it calls, and their tests into a directory, which is created if necessary.
    ///
    /// Nothing is written if one of the files exists with other contents.
    package static func copy(_ name: String, to directory: String) throws(Failure) -> [Copied] {
        let path = self.path(of: name)
        guard EmbeddedFiles.runbookNames.contains(BuiltinPath.name(in: path) ?? "") else {
            _ = try self.bytes(of: name)
            throw .unknownName(reason: "it is not a runbook; 'selfheal library list' shows the names")
        }
        let names = RunbookFile.load(path).files.compactMap { BuiltinPath.name(in: $0.path) }
        let files = names.flatMap { [$0, "\($0).test"] }.compactMap { file in
            (try? self.bytes(of: file)).map {
                (path: RunbookLoader.normal("\(directory)/\(file).yaml"), bytes: $0)
            }
        }
        let conflicts = files.filter {
            NewFile.exists($0.path) && (try? TextFile.readStored($0.path).get()) != $0.bytes
        }
        guard conflicts.isEmpty else {
            throw .conflict(conflicts.map(\.path))
        }
        var copied: [Copied] = []
        for file in files {
            let isNew = !NewFile.exists(file.path)
            if isNew {
                do throws(TextFile.Problem) {
                    try NewFile.createDirectory(TextFile.directory(of: file.path))
                    try NewFile.create(file.path, String(decoding: file.bytes, as: UTF8.self))
                } catch {
                    throw .notWritten(path: file.path, reason: error.reason)
                }
            }
            copied.append(Copied(path: file.path, isNew: isNew))
        }
        return copied
    }

    package static func path(of name: String) -> String {
        name.hasPrefix(BuiltinPath.prefix) ? name : BuiltinPath.prefix + name
    }
}
