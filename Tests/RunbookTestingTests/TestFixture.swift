// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import RunPlan
import RunbookCompiler
import RunbookLanguage
import RunbookSource
import RunbookTesting
import RunbookYAML
import Testing

/// Loads test files and their runbooks, from the repository or from text.
enum TestFixture {
    static let repository = URL(filePath: #filePath).deletingLastPathComponent().appending(path: "../..")
        .standardizedFileURL

    static func text(_ path: String) throws -> String {
        try String(contentsOf: self.repository.appending(path: path), encoding: .utf8)
    }

    /// Returns the path of every shipped test file, relative to the repository root.
    static func shipped() throws -> [String] {
        try ["runbooks", "examples"].flatMap { directory in
            try FileManager.default.contentsOfDirectory(atPath: self.repository.appending(path: directory).path())
                .filter { $0.hasSuffix(".test.yaml") }.sorted().map { "\(directory)/\($0)" }
        }
    }

    /// Returns the plan of a runbook that must have no errors.
    static func plan(text: String, path: String = "runbook.yaml") throws -> Plan {
        let file = SourceFile(path: path, text: text)
        let loader = RunbookLoader { path in
            let file = BuiltinPath.name(in: path).map { "runbooks/\($0).yaml" } ?? path
            return (try? self.text(file)).map { SourceFile(path: path, text: $0) }
        }
        let checked = CheckedRunbook(file, loader: loader)
        return try #require(checked.plan, "\(DiagnosticRenderer(files: [file]).render(checked.diagnostics))")
    }

    static func read(_ file: SourceFile, for plan: Plan? = nil) -> (file: TestFile?, diagnostics: [Diagnostic]) {
        let document = YAMLDocument.parse(file)
        guard let root = document.root else {
            return (nil, document.diagnostics)
        }
        let (tests, diagnostics) = TestFileReader.read(root, for: plan)
        return (tests, document.diagnostics + diagnostics)
    }

    /// Runs a test file that must have no errors, and returns its report.
    static func run(_ tests: String, of plan: Plan, only: String? = nil) throws -> TestReport {
        let file = SourceFile(path: "runbook.test.yaml", text: tests)
        let (read, mistakes) = self.read(file)
        #expect(mistakes == [], "\(DiagnosticRenderer(files: [file]).render(mistakes))")
        var report = TestReport()
        let found = report.run(try #require(read), at: file.path, of: plan, only: only)
        #expect(found == [], "\(DiagnosticRenderer(files: [file]).render(found))")
        return report
    }

    /// Returns a runbook that starts stopped members after approval.
    static func firstRunbook() throws -> Plan {
        try self.plan(text: self.text("Tests/Fixtures/first_runbook_with_jumps.yaml"))
    }
}
