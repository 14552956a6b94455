// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import ServerFixtures
import TestSupport
import Testing

/// Runs the documented commands that need no host, and compares their output.
@Suite struct ReadmeTests {
    /// A documented command and its documented output.
    struct Shown: Sendable, CustomTestStringConvertible {
        let page: String
        let words: [String]
        let lines: [String]

        var testDescription: String { "\(self.page): \(self.words.joined(separator: " "))" }
    }

    private static let pages = [
        "docs/write-runbooks/writing.md", "docs/write-runbooks/verify.md", "docs/language/expressions.md",
    ]

    /// The commands that only read files.
    private static let harmless: Set<String> = ["check", "eval", "explain", "graph", "simulate", "test", "verify"]

    static let shown: [Shown] = pages.flatMap { page in
        let text = try? String(contentsOfFile: "\(Selfheal.repository)/\(page)", encoding: .utf8)
        return text.map { Self.pairs(in: $0, page) } ?? []
    }

    /// Returns each single-command block that is directly followed by a block without a language.
    private static func pairs(in text: String, _ page: String) -> [Shown] {
        text.matches(of: /```sh\n(selfheal [^\n]+)\n```\n\n```\n([^`]+)\n```/).compactMap { match in
            let words = Self.words(of: String(match.output.1)).dropFirst()
            guard let verb = words.first, self.harmless.contains(verb) else {
                return nil
            }
            let lines = match.output.2.split(separator: "\n").map(String.init)
            return Shown(page: page, words: Array(words), lines: lines)
        }
    }

    /// Splits a command as a shell would.
    ///
    /// The documentation uses only quotes.
    private static func words(of command: String) -> [String] {
        var words: [String] = []
        var word = ""
        var quote: Character?
        for character in command {
            if let open = quote {
                if character == open {
                    quote = nil
                } else {
                    word.append(character)
                }
            } else if character == "'" || character == "\"" {
                quote = character
            } else if character == " " {
                words.append(word)
                word = ""
            } else {
                word.append(character)
            }
        }
        return words + [word]
    }

    @Test(arguments: pages) func `each page shows at least one command`(page: String) {
        #expect(Self.shown.contains { $0.page == page })
    }

    @Test(arguments: shown) func `a command prints the output that its page shows, in order`(shown: Shown) async throws
    {
        let outcome = try await Selfheal.run(shown.words)
        var rest = outcome.output + outcome.complaint
        for line in shown.lines {
            let range = try #require(rest.range(of: line), "'\(line)' is not among\n\(outcome)")
            rest = String(rest[range.upperBound...])
        }
    }

    @Test func `the README shows the example that it tests`() throws {
        let page = try String(contentsOfFile: "\(Selfheal.repository)/README.md", encoding: .utf8)
        let file = try String(contentsOfFile: "\(Selfheal.repository)/examples/start_web.yaml", encoding: .utf8)
        #expect(page.contains("```yaml\n\(file)```"))
    }

    @Test func `the excerpt of the first runbook matches its file`() throws {
        let path = "docs/write-runbooks/writing.md"
        let page = try String(contentsOfFile: "\(Selfheal.repository)/\(path)", encoding: .utf8)
        let file = try String(contentsOfFile: "\(Selfheal.repository)/examples/first_runbook.yaml", encoding: .utf8)
        let match = try #require(page.firstMatch(of: /\n```\n(  - title: Is every member serving[^`]+)```\n/))
        #expect(file.contains(match.output.1))
    }
}
