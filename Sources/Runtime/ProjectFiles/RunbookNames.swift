// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunbookSource
import RunbookYAML

/// Finds a project's runbook by its name.
package enum RunbookNames {
    /// Returns whether an argument can only be a name, and not a file.
    package static func isName(_ argument: String) -> Bool {
        !argument.contains { "/.:".contains($0) } && (!TextFile.exists(argument) || FileTree.exists(argument))
    }

    /// Returns the file of a runbook.
    ///
    /// The files that the configuration lists come first. Then come the project's directory, and all of `runbooks` in it.
    package static func path(of name: String, listed: [String], project: String) throws(TextFile.Problem) -> String {
        let beside = FileTree.names(in: project).filter { file in
            !file.hasPrefix(".") && ProjectDirectory.endings.contains { file.hasSuffix($0) }
        }
        let runbooks = FileTree.path(of: "runbooks", in: project)
        let unlisted =
            try beside.map { FileTree.path(of: $0, in: project) }
            + FileTree.files(below: runbooks, endings: ProjectDirectory.endings)
        var known: Set<String> = []
        for paths in [listed, unlisted] {
            let named = Set(paths).sorted().compactMap { path in self.name(in: path).map { (name: $0, path: path) } }
            let found = named.filter { $0.name == name }.map(\.path)
            guard found.count <= 1 else {
                let files = found.joined(separator: ", ")
                throw TextFile.Problem(reason: "several files define the runbook '\(name)'; name one of \(files)")
            }
            if let path = found.first {
                return path
            }
            known.formUnion(named.map(\.name))
        }
        let help =
            if (try? RunbookLibrary.bytes(of: name)) != nil {
                "write 'builtin:\(name)' for the built-in runbook"
            } else if let near = DidYouMean.suggestion(for: name, among: known.sorted()) {
                "did you mean '\(near)'?"
            } else if known.isEmpty {
                "give the path of a runbook file"
            } else {
                "available: \(known.sorted().joined(separator: ", "))"
            }
        throw TextFile.Problem(reason: "the project has no runbook '\(name)'\nhelp: \(help)")
    }

    private static func name(in path: String) -> String? {
        guard !path.hasSuffix(TestFiles.ending), case .success(let bytes) = TextFile.readStored(path) else {
            return nil
        }
        guard let root = YAMLDocument.parse(path: path, bytes: bytes).root else {
            // A file with a syntax error counts by its file name, so that the user sees the error.
            return path.split(separator: "/").last?.split(separator: ".").first.map(String.init)
        }
        return root["steps"] == nil ? nil : root["runbook"]?.scalar?.text
    }
}
