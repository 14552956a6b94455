// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import RunbookCompiler
import RunbookLanguage
import RunbookSource
import Testing

/// Tests the conventions for diagnostics and for the shipped runbooks.
@Suite struct DiagnosticTidyTests {
    /// Finds the diagnostic codes in the source, written as `Code(207)`, `.error(207, …`, `code: 207`, or a case of a
    /// switch that selects one.
    private static func codesInSource() throws -> [UInt16: String] {
        let forms = /(?:\bCode\(|\bself\.ssh\(\s*|\.(?:error|warning)\(\s*(?:code:\s*)?|\bcase \.\w+: )(\d{1,4})\b/
            .wordBoundaryKind(.simple)
        var codes: [UInt16: String] = [:]
        for file in try Repository.swiftFiles(under: "Sources")
        where file.text.contains("Code(") || file.path.contains("/Diagnostic+") {
            // Exit statuses are not diagnostic codes.
            for match in file.text.matches(of: forms) where !match.output.0.hasPrefix("ExitCode") {
                if let number = UInt16(match.output.1), !file.text[..<match.range.lowerBound].hasSuffix("Exit") {
                    codes[number] = "\(file.path):\(file.number(of: match.range.lowerBound))"
                }
            }
        }
        return codes
    }

    private static func codesWithPages() throws -> Set<UInt16> {
        Set(
            try Repository.names(in: "docs/diagnostics").compactMap {
                Diagnostic.Code(String($0.dropLast(".md".count)))?.number
            }
        )
    }

    @Test func `every code has a page`() throws {
        let pages = try Self.codesWithPages()
        let codes = try Self.codesInSource()
        #expect(codes.count > 100, "the codes are not found any more: look at how the source writes them")
        for (number, place) in codes.sorted(by: { $0.key < $1.key }) where !pages.contains(number) {
            Issue.record("\(place): docs/diagnostics/\(Diagnostic.Code(number)).md is not there")
        }
    }

    @Test func `every page is about a code that is used`() throws {
        let codes = try Self.codesInSource()
        for number in try Self.codesWithPages().sorted() where codes[number] == nil {
            Issue.record("docs/diagnostics/\(Diagnostic.Code(number)).md explains what nothing reports")
        }
    }

    @Test func `a page is named after its code, and has a meaning and a fix`() throws {
        for name in try Repository.names(in: "docs/diagnostics") {
            let code = String(name.dropLast(".md".count))
            let page = try Repository.file("docs/diagnostics/\(name)").text
            #expect(page.hasPrefix("# \(code): ") == true, "\(name)")
            for part in ["## What it means", "## The fix"] {
                #expect(page.contains("\n\(part)\n"), "\(name) has no part '\(part)'")
            }
        }
    }

    @Test(
        arguments: try Repository.paths(under: "runbooks").filter {
            $0.hasSuffix(".yaml") && !$0.hasSuffix(".test.yaml")
        }
    )
    func `a shipped runbook has no diagnostics`(name: String) throws {
        let file = try Repository.file(name)
        let loader = RunbookLoader { path in
            let file = BuiltinPath.name(in: path).map { "runbooks/\($0).yaml" } ?? path
            return (try? Repository.file(file)).map { SourceFile(path: path, text: $0.text) }
        }
        let checked = CheckedRunbook(path: file.path, text: file.text, loader: loader)
        let problems = checked.diagnostics.map { checked.file.render($0) }.joined(separator: "\n")
        #expect(checked.diagnostics == [], "\(problems)")
        #expect(checked.plan != nil)
        // These run an unclean election, a format, and moves that keep their throttle, each after an approval.
        // restart_http_service also restarts an unhealthy service whose manager cannot report a stop.
        // The last one saves its diagnostics with a command that writes files.
        let mayAllow = [
            "recover_offline_partitions", "replace_broker_disk", "drain_broker", "restart_http_service",
            "restart_service",
        ].contains { name == "runbooks/\($0).yaml" }
        #expect(file.text.contains("# selfheal: allow") == mayAllow, "other runbooks must not silence a warning")
    }
}
