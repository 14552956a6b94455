// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Glibc
import RunVocabulary
import RunbookCompiler
import RunbookEditor
import RunbookLanguage
import RunbookSource
import RunbookYAML
package import SelfhealConfiguration

/// The YAML files in and below a directory, divided into Selfheal's own and the others.
package struct ProjectDirectory: Sendable {
    static let endings = [".yaml", ".yml"]
    private static let configurationName = "selfheal.yaml"

    /// The runbooks, tests, scenarios and files named `selfheal.yaml`.
    package private(set) var own: [String] = []
    /// The files of other programs, and configurations with other names, which may be parts that are not valid alone.
    package private(set) var others: [String] = []

    package init(_ directory: String) throws(TextFile.Problem) {
        for path in try FileTree.files(below: directory, endings: Self.endings) {
            if Self.isOwn(path) {
                self.own.append(path)
            } else {
                self.others.append(path)
            }
        }
        guard !self.own.isEmpty else {
            throw TextFile.Problem(
                reason: "there is no runbook, test, scenario or \(Self.configurationName) in or below it"
            )
        }
    }

    /// Returns the runbooks in and below a directory, or `nil` if the path is none.
    package static func runbooks(in directory: String) throws(TextFile.Problem) -> [FoundRunbook]? {
        guard FileTree.exists(directory) else {
            return nil
        }
        guard access(directory, R_OK | X_OK) == 0 else {
            throw TextFile.Problem(reason: "the directory cannot be read")
        }
        return try FileTree.files(below: directory, endings: self.endings).compactMap { path in
            guard !path.hasSuffix(TestFiles.ending), !path.hasSuffix(self.configurationName), self.isOwn(path) else {
                return nil
            }
            let file = SourceFile(
                path: path,
                text: (try? TextFile.readStored(path).get()).map { String(decoding: $0, as: UTF8.self) } ?? ""
            )
            guard ![.scenario, .tests].contains(DocumentKind(of: file)) else {
                return nil
            }
            // A file with a syntax error keeps its kind, so that its previous version can stay in use.
            let hasTriggers =
                file.text.contains("triggers")
                && YAMLDocument.parse(file).root.map { $0["triggers"]?.sequence?.isEmpty == false }
                    ?? file.text.contains("\ntriggers:")
            return FoundRunbook(path: path, hasTriggers: hasTriggers)
        }
    }

    /// Returns a text that changes when a YAML file in or below the directory is added, removed or changed.
    package static func changeMark(of directory: String) -> String {
        let files = (try? FileTree.files(below: directory, endings: self.endings)) ?? []
        return ContentDigest(of: Array(files.map { "\($0) \(TextFile.changeMark(of: $0))" }.joined().utf8)).description
    }

    /// Returns a runbook's project: the nearest directory with a `selfheal.yaml` or a `.git`, or else its own.
    private static func root(of runbook: String) -> String? {
        let directories = FileTree.ancestors(of: TextFile.directory(of: runbook))
        return directories.first { directory in
            [self.configurationName, ".git"].contains { TextFile.exists("\(directory)/\($0)") }
        } ?? directories.first
    }

    /// Returns the sizes of the roles in a runbook's project, as a check of that project sees them.
    package static func roleSizes(for runbook: String, _ sources: ConfigurationSources) -> [String: Int] {
        guard BuiltinPath.name(in: runbook) == nil, let root = self.root(of: runbook),
            let loaded = RunbookFile.loadToCheck("\(root)/\(self.configurationName)", sources, asProject: true)
                .configuration,
            let inventory = loaded.configuration?.inventory
        else {
            return [:]
        }
        return ConfiguredRoles(inventory, isComplete: loaded.assumedNodes == 0).sizes
    }

    /// Returns whether a path leads to an environment file at the top of a runbook's project.
    static func isOwnEnvironment(_ path: String, in runbook: String) -> Bool {
        guard let real = FileTree.realPath(of: path), let root = self.root(of: runbook) else {
            return false
        }
        // The packaged unit reads the second name.
        return [".env", "environment"].contains { FileTree.realPath(of: "\(root)/\($0)") == real }
    }

    /// Returns the reason that a runbook may not take a script or a file's content from a path, or `nil`.
    static func refusal(toInclude path: String, in runbook: String) -> String? {
        guard let real = FileTree.realPath(of: path) else {
            return nil
        }
        guard let root = self.root(of: runbook), real.hasPrefix(root + "/") else {
            return "it is outside the project"
        }
        // A ConfigMap keeps its files in a directory that begins with two dots.
        let isHidden = real.dropFirst(root.count).split(separator: "/").dropLast().contains {
            $0.hasPrefix(".") && !$0.hasPrefix("..")
        }
        return isHidden ? "it is in a hidden directory" : nil
    }

    private static func isOwn(_ path: String) -> Bool {
        // An unreadable file may be a runbook, so it must fail a check.
        guard !path.hasSuffix(TestFiles.ending),
            path.split(separator: "/").last.map(String.init) != self.configurationName,
            case .success(let bytes) = TextFile.readStored(path)
        else {
            return true
        }
        let text = String(decoding: bytes, as: UTF8.self)
        switch DocumentKind(of: SourceFile(path: path, text: text)) {
        case .runbook, .scenario, .tests: return true
        // Steps identify a runbook whose first key is misspelled.
        case .configuration, nil: return text.split(whereSeparator: \.isNewline).contains { $0.hasPrefix("steps:") }
        }
    }
}
