// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import RunbookEditor
import RunbookSource
import TestSupport
import Testing

// One mistake causes one diagnostic, whatever depends on it. The test misspells one word or removes one line of a
// shipped runbook, and counts the diagnostics.
@Suite struct SingleDiagnosticTests {
    @Test(arguments: [
        "runbooks/zookeeper_quorum_loss.yaml", "runbooks/cascade_failure.yaml", "examples/first_runbook.yaml",
    ])
    func `a typo in a shipped runbook usually gives one diagnostic, and rarely more than two`(path: String) throws {
        let root = URL(filePath: #filePath).deletingLastPathComponent().deletingLastPathComponent()
            .deletingLastPathComponent()
        let lines = try String(contentsOf: root.appending(path: path), encoding: .utf8)
            .split(separator: "\n", omittingEmptySubsequences: false).map(String.init)
        let code = lines.indices.filter { index in
            let text = lines[index].drop { $0 == " " }
            return !text.isEmpty && !text.hasPrefix("#")
        }
        var random = SeededGenerator(seed: 7)
        var document = RunbookDocument(path: path, text: "", grammar: EditedRunbook.grammar)
        var counts: [Int: Int] = [:]
        for round in 0..<60 {
            let index = code[Int.random(in: 0..<code.count, using: &random)]
            var damaged = lines
            if round % 2 == 0 {
                damaged.remove(at: index)
            } else {
                damaged[index] = Self.misspelt(lines[index], &random)
            }
            document.replace(text: damaged.joined(separator: "\n"))
            let count = document.diagnostics.count
            counts[count, default: 0] += 1
            // Without their heading, six named expressions become selections, and have the wrong type where they are
            // used.
            #expect(count <= 12, "\(damaged[index]): \(document.diagnostics.map(\.message))")
        }
        #expect(counts[2] ?? 0 <= 9, "\(counts)")
        // A section whose heading is gone becomes part of the one above it.
        #expect(counts.filter { $0.key > 2 }.values.reduce(0, +) <= 3, "\(counts)")
    }

    /// Swaps two adjacent letters of a word.
    private static func misspelt(_ line: String, _ random: inout SeededGenerator) -> String {
        var characters = Array(line)
        let places = characters.indices.dropLast().filter { index in
            characters[index].isLetter && characters[index + 1].isLetter && characters[index] != characters[index + 1]
        }
        guard !places.isEmpty else {
            return line
        }
        let place = places[Int.random(in: 0..<places.count, using: &random)]
        characters.swapAt(place, place + 1)
        return String(characters)
    }
}
