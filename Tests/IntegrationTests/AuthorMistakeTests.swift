// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import ServerFixtures
import TestSupport
import Testing

/// Plants mistakes in the example procedures, and counts those that `check` or `verify` reports.
@Suite(.enabled(if: getenv("SELFHEAL_INTEGRATION") != nil, "scripts/test runs it"))
struct AuthorMistakeTests {
    private struct Mistake: Decodable {
        let name: String
        let runbook: String
        /// Pairs of a text and its replacement.
        let edits: [[String]]
        let isCaught: Bool
    }

    static let procedures = ["ceph_reboot", "etcd_replace", "pg_resync", "redis_switchover", "web_release"]

    private static func text(of procedure: String) throws -> String {
        try String(contentsOfFile: "\(Selfheal.repository)/examples/procedures/\(procedure).yaml", encoding: .utf8)
    }

    /// Returns the first complaint about a runbook; the planted mistakes need no injected fault.
    private static func complaint(about text: String, _ procedure: String) async throws -> String? {
        let tests = try self.text(of: "\(procedure).test")
        let project = try Project(["\(procedure).yaml": text, "\(procedure).test.yaml": tests])
        let path = "\(project.directory)/\(procedure).yaml"
        let budget = ["--faults", "0", "--lies", "0", "--crashes", "0"]
        for words in [["check", "--strict", path], ["test", path], ["verify", path] + budget] {
            let outcome = try await Selfheal.run(words)
            if outcome.status != 0 || outcome.output.contains("warning") {
                return "\(outcome)"
            }
        }
        return withExtendedLifetime(project) { nil }
    }

    @Test(arguments: procedures)
    func `a correct procedure gets no warning`(procedure: String) async throws {
        #expect(try await Self.complaint(about: try Self.text(of: procedure), procedure) == nil)
    }

    @Test(arguments: procedures)
    func `the usual mistakes are caught`(procedure: String) async throws {
        let data = try Data(contentsOf: URL(filePath: "\(Selfheal.repository)/Tests/Fixtures/mistakes.json"))
        for mistake in try JSONDecoder().decode([Mistake].self, from: data) where mistake.runbook == procedure {
            var text = try Self.text(of: procedure)
            for edit in mistake.edits {
                try #require(text.contains(edit[0]), "\(mistake.name)")
                text = text.replacing(edit[0], with: edit[1], maxReplacements: 1)
            }
            let complaint = try await Self.complaint(about: text, procedure)
            #expect((complaint != nil) == mistake.isCaught, "\(mistake.name): \(complaint ?? "no complaint")")
        }
    }

    /// Returns the runbook with each step dropped, each swapped with the next, and each condition inverted.
    private static func mutants(of text: String) -> [String] {
        let lines = text.split(separator: "\n", omittingEmptySubsequences: false).map(String.init)
        let depth = { (index: Int) in lines[index].prefix { $0 == " " }.count }
        let first = lines.firstIndex(of: "steps:") ?? 0
        let steps = lines.indices.filter { $0 > first && lines[$0].dropFirst(depth($0)).hasPrefix("- ") }.map { start in
            start..<(lines.indices.first { $0 > start && depth($0) <= depth(start) } ?? lines.count)
        }
        var mutants = steps.map { Array(lines[..<$0.lowerBound] + lines[$0.upperBound...]) }
        for step in steps {
            if let next = steps.first(where: {
                $0.lowerBound == step.upperBound && depth($0.lowerBound) == depth(step.lowerBound)
            }) {
                mutants.append(Array(lines[..<step.lowerBound] + lines[next] + lines[step] + lines[next.upperBound...]))
            }
        }
        for (index, line) in lines.enumerated() {
            if let match = line.wholeMatch(of: /( +(?:ensure|if|when|require|until): )"?(.+?)"?/) {
                mutants.append(Array(lines[..<index] + ["\(match.1)\"!(\(match.2))\""] + lines[(index + 1)...]))
            }
        }
        return mutants.map { $0.joined(separator: "\n") }
    }

    @Test func `the share of dropped, swapped and inverted steps that is caught does not fall`() async throws {
        var all = try Self.procedures.flatMap { name in Self.mutants(of: try Self.text(of: name)).map { (name, $0) } }
        let count = getenv("SELFHEAL_TORTURE") == nil ? 24 : all.count
        var (choices, caught) = (SeededGenerator(seed: 1), 0)
        for _ in 0..<count {
            let (procedure, text) = all.remove(at: Int.random(in: all.indices, using: &choices))
            caught += try await Self.complaint(about: text, procedure) == nil ? 0 : 1
        }
        print("caught \(caught) of \(count) mutants")
        #expect(caught * 100 >= count * 45)
    }
}
