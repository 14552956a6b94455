// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunReports
import RunVocabulary

/// Builds a Markdown document in which text from runbooks, hosts and operators stays text.
struct Markdown {
    /// The maximum number of characters of one such text.
    private static let textLimit = 1_000

    private var blocks: [String] = []

    var text: String { self.blocks.joined(separator: "\n\n") }

    /// Adds a block that is Markdown already.
    mutating func add(_ block: String) {
        self.blocks.append(block)
    }

    mutating func list(_ items: [String]) {
        self.blocks += items.isEmpty ? [] : [items.map { "- \($0)" }.joined(separator: "\n")]
    }

    mutating func table(_ head: [String], _ rows: [[String]]) {
        let lines = ([head, head.map { _ in "---" }] + rows).map { "| \($0.joined(separator: " | ")) |" }
        self.add(lines.joined(separator: "\n"))
    }

    /// Adds preformatted lines; their continuations are indented, so that none can close the block.
    mutating func preformatted(_ lines: [String]) {
        let safe = lines.map { $0.printableLines.replacing("\n", with: "\n" + String(repeating: " ", count: 25)) }
        self.add((["```text"] + safe + ["```"]).joined(separator: "\n"))
    }

    /// Returns the text on one line, with everything escaped that has a meaning within a line.
    static func plain(_ text: String) -> String {
        let scalars = Array(text.shortened(to: self.textLimit).printable.unicodeScalars)
        func isAlphanumeric(_ index: Int) -> Bool {
            scalars.indices.contains(index)
                && (scalars[index].properties.isAlphabetic || ("0"..."9").contains(scalars[index]))
        }
        var escaped = ""
        for (index, scalar) in scalars.enumerated() {
            // An underscore within a word is not emphasis.
            let isInWord = scalar == "_" && isAlphanumeric(index - 1) && isAlphanumeric(index + 1)
            if #"\`*_[]<>|&~$"#.unicodeScalars.contains(scalar), !isInWord {
                escaped += "\\"
            }
            escaped.unicodeScalars.append(scalar)
        }
        return escaped
    }
}
