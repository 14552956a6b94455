// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import RunbookCompiler
import RunbookSource
import TestSupport
import Testing

/// Tests the diagnostic pages for structural and semantic errors in runbooks.
@Suite struct DiagnosticPageTests {
    static let directory = URL(filePath: #filePath).deletingLastPathComponent()
        .appending(path: "../../docs/diagnostics").standardizedFileURL

    /// The codes whose example is not runbook text, or is too long for a page.
    static let shownInWords: Set<UInt16> = [100, 132, 133, 136, 140, 278, 280, 281, 302, 310, 311, 475, 476, 477]

    /// The location of the error in the example, for codes that no other test marks.
    static let marks: [UInt16: String] = [
        236: "order: ❶target.roles❶",
        247: "❶brokr❶",
        263: "❶settle❶:",
        270: "❶never❶:",
        406: "command: [❶kafka-topics.sh, --zookeeper, \"zk1:2181\", --list❶",
        409: "❶if_failed❶",
        417: "in: ❶ensemble❶",
        418: "❶cleanup❶",
        419: "❶nginx -t❶",
        423: "id: ❶promote❶\n",
        424: "id: ❶fence❶\n",
        425: "id: ❶clear❶\n",
        426: "id: ❶clear❶\n",
        427:
            "command: [❶kafka-reassign-partitions.sh, --bootstrap-server, \"kafka1:9092\", --reassignment-json-file, plan.json, --execute❶",
        428: "id: ❶pause_operator❶\n",
        430: "-c, ❶\"echo ruok | nc localhost 2181\"❶",
        433: "until: ❶size(results.filter(r, r.serving)) >= quorum(ensemble)❶",
        434: "targets: ❶steps.look.results.filter(r, r.under_replicated > 0).map(r, r.target)❶",
        436: "id: ❶bring_back❶\n",
        438: "id: ❶look❶\n",
        444: "condition: ❶size(ensemble.filter(n, n.serving)) < size(ensemble)❶",
        446: "autonomy: ❶automatic❶",
        460: "if_unknown: ❶restart❶",
        461: "id: ❶hand_over❶\n",
        462: "consecutive: ❶10❶",
        463: "when: ❶steps.look.results.all(r, !r.serving)❶",
        464: "step: ❶rest❶",
        465: "result.❶under_replicated❶",
        466: "targets: ❶brokers❶, command",
        467: "set: { ❶seen❶: seen",
        468: "❶if_timed_out❶",
        469: "tasks.❶all❶",
        470: "❶if_failed❶",
        471: "❶if_failed❶",
        478: "id: ❶stop❶\n",
        499: "id: ❶restart❶\n",
    ]

    static let codes: [Diagnostic.Code] = {
        let files = (try? FileManager.default.contentsOfDirectory(atPath: directory.path())) ?? []
        return files.compactMap { Diagnostic.Code(String($0.dropLast(".md".count))) }
            .filter { (100..<500).contains($0.number) }.sorted { $0.number < $1.number }
    }()

    @Test func `diagnostic pages are found`() {
        #expect(!Self.codes.isEmpty)
    }

    // Each page has an example that causes its diagnostic, and a fix that causes none. Fragments are first completed to
    // a whole runbook.
    @Test(arguments: codes)
    func `a page's example gives its diagnostic, and its fix gives none`(code: Diagnostic.Code) throws {
        let page = try String(contentsOf: Self.directory.appending(path: "\(code).md"), encoding: .utf8)
        #expect(page.hasPrefix("# \(code): "))
        #expect(page.contains("\n## What it means\n") && page.contains("\n## The fix\n"))
        guard !Self.shownInWords.contains(code.number) else {
            return
        }
        let examples = page.components(separatedBy: "```yaml\n").dropFirst().map {
            $0.components(separatedBy: "```")[0]
        }
        try #require(examples.count == 2, "the page has an example and a fix")
        let mark = Self.marks[code.number]
        let source = Self.completed(
            mark.map { examples[0].replacing($0.replacing("❶", with: ""), with: $0) } ?? examples[0]
        )
        let wrong = compile(source).diagnostics
        #expect(mark == nil || wrong.first?.span == source["❶"])
        #expect(wrong.map(\.code) == [code])
        for diagnostic in wrong {
            let severity =
                diagnostic.isWaivableError ? "error, unless a comment allows it" : diagnostic.severity.rawValue
            #expect(page.contains("*Severity: \(severity)*"))
        }
        let right = compile(Self.completed(examples[1]))
        #expect(right.diagnostics == [])
        #expect(right.plan != nil)
    }

    private static func completed(_ example: String) -> MarkedSource {
        if example.hasPrefix("runbook:") {
            return MarkedSource(example)
        }
        if example.hasPrefix("- ") {
            let steps = example.split(separator: "\n", omittingEmptySubsequences: false).map { "  \($0)" }
            return MarkedSource(runbook(steps.joined(separator: "\n")))
        }
        return MarkedSource(runbook("", head: example.trimmingCharacters(in: .newlines)))
    }
}
