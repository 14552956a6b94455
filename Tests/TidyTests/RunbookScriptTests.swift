// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import RunbookSource
import RunbookYAML
import TestSupport
import Testing

/// Runs ShellCheck on the scripts inside the shipped runbooks and examples.
///
/// The parts of the failover are left out, because they assemble their scripts from expressions.
@Suite struct RunbookScriptTests {
    /// Returns each `script`, and the text after `sh -c` in each command.
    private static func scripts(in node: YAMLNode) -> [String] {
        let words = node.sequence?.map { $0.scalar?.text ?? "" } ?? []
        let own = node["script"]?.scalar?.text ?? (words.starts(with: ["sh", "-c"]) ? words.dropFirst(2).first : nil)
        return (own.map { [$0] } ?? []) + (node.sequence ?? node.mapping?.map(\.value) ?? []).flatMap(self.scripts)
    }

    @Test func `every script passes ShellCheck`() async throws {
        let directory = FileManager.default.temporaryDirectory.appending(path: "scripts-\(UUID())")
        try FileManager.default.createDirectory(at: directory, withIntermediateDirectories: true)
        defer { try? FileManager.default.removeItem(at: directory) }
        var files: [String] = []
        for parent in ["runbooks", "examples"] {
            for name in try Repository.names(in: parent) where name.hasSuffix(".yaml") && !name.hasPrefix("failover_") {
                let file = try Repository.file("\(parent)/\(name)")
                let root = YAMLDocument.parse(SourceFile(path: file.path, text: file.text), features: .runbook).root
                let scripts: [String] = root.map(Self.scripts) ?? []
                // A script that is one expression comes from a setting.
                for script in scripts where !script.hasPrefix("${{") {
                    let copy = "\(name)-\(files.count + 1)"
                    try Data(script.utf8).write(to: directory.appending(path: copy))
                    files.append(copy)
                }
            }
        }
        let words = ["shellcheck", "--shell=sh", "--format=gcc"] + files
        let check = try await TestProcess("/usr/bin/env", words, directory: directory.path, output: .merged).end()
        #expect(files.count > 20 && check.status == 0, "\(check.output)")
    }
}
