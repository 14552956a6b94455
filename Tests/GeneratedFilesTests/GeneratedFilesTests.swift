// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import KeyTables
import RunSimulator
import RunVocabulary
import RunbookLanguage
import RunbookTesting
import SelfhealConfiguration
import TestSupport
import Testing

/// Compares the generated files with their sources, or rewrites them for `make generate`.
@Suite struct GeneratedFilesTests {
    @Test(arguments: ["runbook", "configuration", "scenario", "test"])
    func `the schemas are current`(kind: String) throws {
        let name = kind == "configuration" ? "selfheal" : kind
        try Self.check("schemas/\(name).schema.json", is: Self.output(of: ["schema", kind]))
    }

    @Test func `the references of the file formats are current`() throws {
        let configuration = ReferencePage(
            title: "Configuration reference",
            guide: "[Configuration](../production/configuration.md) explains layers, environments and secrets.",
            formats: [.configuration]
        )
        try Self.check("docs/reference/configuration.md", is: configuration.text)
        let runbook = ReferencePage(
            title: "Runbook reference",
            guide: "[The runbook language](../language/README.md) explains each verb with examples.",
            formats: [.runbook]
        )
        try Self.check("docs/reference/runbook.md", is: runbook.text)
        let scenario = ReferencePage(
            title: "Scenario and test file reference",
            guide:
                "[Scenarios](../write-runbooks/scenarios.md) and [Testing](../write-runbooks/testing.md) have examples.",
            formats: [.scenario, .test]
        )
        try Self.check("docs/reference/scenarios-and-tests.md", is: scenario.text)
    }

    @Test func `the probe reference is current`() throws {
        try Self.check("docs/reference/probes.md", is: ProbeReference.text)
    }

    @Test func `the command reference is current`() throws {
        let help = try JSON(parsing: Self.output(of: ["--experimental-dump-help"]))
        let page = CommandReference(root: try #require(help["command"]))
        try Self.check("docs/reference/commands.md", is: page.text)
    }

    @Test func `the lists of diagnostics are current`() throws {
        let lists = try DiagnosticLists(pages: Self.root.appending(path: "docs/diagnostics"))
        try Self.check("Sources/System/CPages/pages.c", is: lists.embeddedPages)
        try Self.check("Sources/Base/RunbookSource/DiagnosticRegistry+Codes.swift", is: lists.codes)
    }

    @Test func `the list of embedded files is current`() throws {
        try Self.check("Sources/System/CPages/files.c", is: EmbeddedFileList.text(root: Self.root))
    }

    private static let root = URL(filePath: #filePath).deletingLastPathComponent().appending(path: "../..")
        .standardizedFileURL

    private static func check(_ path: String, is text: String) throws {
        let url = self.root.appending(path: path)
        guard (try? String(contentsOf: url, encoding: .utf8)) != text else {
            return
        }
        if ProcessInfo.processInfo.environment["SELFHEAL_GENERATE"] == "1" {
            try text.write(to: url, atomically: true, encoding: .utf8)
        } else {
            Issue.record("\(path) is generated and out of date; run 'make generate' and commit the result")
        }
    }

    /// Runs the `selfheal` of this build and returns its standard output.
    private static func output(of arguments: [String]) throws -> String {
        let binary = URL(filePath: "/proc/self/exe").resolvingSymlinksInPath().deletingLastPathComponent()
            .appending(path: "selfheal")
        let file = FileManager.default.temporaryDirectory.appending(path: "selfheal-output-\(UUID())")
        defer { try? FileManager.default.removeItem(at: file) }
        let status = try runProgram("/bin/sh", ["-c", #""$@" >"$0""#, file.path, binary.path] + arguments)
        try #require(status == 0, "selfheal \(arguments.joined(separator: " ")) failed")
        return try String(contentsOf: file, encoding: .utf8)
    }
}
