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
    func `the schemas are current`(kind: String) async throws {
        let name = kind == "configuration" ? "selfheal" : kind
        expectRecorded(try await Self.output(of: ["schema", kind]), in: "schemas/\(name).schema.json")
    }

    @Test func `the references of the file formats are current`() throws {
        let configuration = ReferencePage(
            title: "Configuration reference",
            guide: "[Configuration](../production/configuration.md) explains layers, environments and secrets.",
            formats: [.configuration]
        )
        expectRecorded(configuration.text, in: "docs/reference/configuration.md")
        let runbook = ReferencePage(
            title: "Runbook reference",
            guide: "[The runbook language](../language/README.md) explains each verb with examples.",
            formats: [.runbook]
        )
        expectRecorded(runbook.text, in: "docs/reference/runbook.md")
        let scenario = ReferencePage(
            title: "Scenario and test file reference",
            guide:
                "[Scenarios](../write-runbooks/scenarios.md) and [Testing](../write-runbooks/testing.md) have examples.",
            formats: [.scenario, .test]
        )
        expectRecorded(scenario.text, in: "docs/reference/scenarios-and-tests.md")
    }

    @Test func `the table of rules is current`() {
        expectRecorded(RuleReference.text, in: "docs/reference/rules.md")
    }

    @Test func `the probe reference is current`() throws {
        expectRecorded(ProbeReference.text, in: "docs/reference/probes.md")
    }

    @Test func `the command reference is current`() async throws {
        let help = try await JSON(parsing: Self.output(of: ["--experimental-dump-help"]))
        let page = CommandReference(root: try #require(help["command"]))
        expectRecorded(page.text, in: "docs/reference/commands.md")
    }

    @Test func `the outline of the failover is current, and fits on a page`() async throws {
        let site = Self.root.appending(path: "examples/mirrormaker/selfheal.yaml").path
        let plan = try await Self.output(of: ["plan", "builtin:multi_dc_failover", "--config", site])
        let outline = plan.components(separatedBy: "\n").drop { !$0.hasPrefix("1. ") }.prefix { !$0.isEmpty }
        #expect((1...60).contains(outline.count))
        let path = "docs/runbooks/multi_dc_failover.md"
        var parts = try String(contentsOf: Self.root.appending(path: path), encoding: .utf8)
            .components(separatedBy: "```")
        let block = try #require(parts.firstIndex { $0.hasPrefix("text\n1. ") })
        parts[block] = "text\n\(outline.joined(separator: "\n"))\n"
        expectRecorded(parts.joined(separator: "```"), in: path)
    }

    @Test func `the lists of diagnostics are current`() throws {
        let lists = try DiagnosticLists(pages: Self.root.appending(path: "docs/diagnostics"))
        expectRecorded(lists.embeddedPages, in: "Sources/System/CPages/pages.c")
        expectRecorded(lists.codes, in: "Sources/Base/RunbookSource/DiagnosticRegistry+Codes.swift")
    }

    @Test func `the list of embedded files is current`() throws {
        expectRecorded(try EmbeddedFileList.text(root: Self.root), in: "Sources/System/CPages/files.c")
    }

    private static let root = URL(filePath: #filePath).deletingLastPathComponent().appending(path: "../..")
        .standardizedFileURL

    /// Runs the `selfheal` of this build and returns its standard output.
    private static func output(of arguments: [String]) async throws -> String {
        let binary = URL(filePath: "/proc/self/exe").resolvingSymlinksInPath().deletingLastPathComponent()
            .appending(path: "selfheal")
        let outcome = try await TestProcess(binary.path, arguments, output: .captured).end()
        try #require(outcome.status == 0, "selfheal \(arguments.joined(separator: " ")) failed: \(outcome.complaint)")
        return outcome.output
    }
}
