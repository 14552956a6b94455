// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import Testing

/// Tests that only `StepKey` takes the text of a step's key apart.
@Suite struct StepKeyTidyTests {
    /// The files in which `key` is a key of a YAML mapping or a CEL map, and the owner.
    private static let exceptions = ["Sources/Base/", "Sources/Language/"]

    private static func parsers(in file: Repository.File) -> [Int] {
        let parser =
            /\b(?:key|(?:act|gate|lane|stop|premise)\.step)\.text\.(?:hasPrefix|hasSuffix|split|contains|drop|prefix|firstIndex|lastIndex|utf8)/
            .wordBoundaryKind(.simple)
        return file.lines.filter { $0.1.contains(".text.") && $0.1.contains(parser) }.map(\.0)
    }

    @Test func `no other file parses a key`() throws {
        for file in try Repository.swiftFiles(under: "Sources")
        where !Self.exceptions.contains(where: file.path.hasPrefix) {
            for number in Self.parsers(in: file) {
                Issue.record("\(file.path):\(number): ask StepKey for the part, or add a property to it")
            }
        }
    }

    @Test func `the parsing of a key is found`() {
        let lines = [
            "step.key.text.hasPrefix(\"undo/\")", "print(step.key.text)", "act.step.text.split(separator: \"/\")",
        ]
        #expect(
            Self.parsers(in: Repository.File(path: "Example.swift", text: lines.joined(separator: "\n"))) == [1, 3]
        )
    }
}
