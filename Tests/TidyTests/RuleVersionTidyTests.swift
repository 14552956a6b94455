// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import Testing

/// Tests that one table decides which rule version has which behaviour.
@Suite struct RuleVersionTidyTests {
    private static let owners = ["Sources/Core/RunPlan/RunBinding.swift", "Sources/Core/RunPlan/RunBehavior.swift"]

    /// Returns the numbers of the lines that name the rule version or one of its cases.
    private static func mentions(in file: Repository.File) -> [Int] {
        // A member of a value, such as `pair.second`, is not a case.
        let mention = /[rR]uleVersion|[ (\[]\.(?:second|third|fourth|fifth)(?!\w)/
        let words = ["uleVersion", ".second", ".third", ".fourth", ".fifth"].filter { file.text.contains($0) }
        var numbers: [Int] = []
        for (number, line) in file.lines where words.contains(where: { line.contains($0) }) {
            if line.contains(mention) {
                numbers.append(number)
            }
        }
        return numbers
    }

    @Test func `only the binding and the table of behaviours name a rule version`() throws {
        for file in try Repository.swiftFiles(under: "Sources") where !Self.owners.contains(file.path) {
            for number in Self.mentions(in: file) {
                Issue.record("\(file.path):\(number): add a case to RunBehavior, and ask 'binding.follows(_:)'")
            }
        }
    }

    @Test func `a comparison of versions is found`() {
        let lines = [
            "if binding.ruleVersion == nil {", "case .fourth: break", "let all: [RunBinding.RuleVersion] = []",
            "if binding.follows(.forecastsGates) {", "wait(pair.second, .seconds(1))",
        ]
        let file = Repository.File(path: "Example.swift", text: lines.joined(separator: "\n"))
        #expect(Self.mentions(in: file) == [1, 2, 3])
    }
}
