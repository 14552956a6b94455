// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunbookEditor
import RunbookSource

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
