// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation

/// Formatting that the generated pages share.
enum Markdown {
    static func notice(source: String) -> String {
        "<!-- Generated from \(source) by 'make generate'. Do not edit. -->"
    }

    static func table(_ header: [String], _ rows: [[String]]) -> String {
        let lines = ([header] + rows).map { row in
            "| \(row.map { $0.replacing("|", with: "\\|").replacing("\n", with: " ") }.joined(separator: " | ")) |"
        }
        let rule = "|" + String(repeating: "---|", count: header.count)
        return ([lines[0], rule] + lines.dropFirst()).joined(separator: "\n")
    }

    /// Converts help text, in which code is 'quoted' and variables are bare.
    static func prose(_ text: String) -> String {
        let code = /(^|[\s(])'([^']+)'(?=$|[\s.,;:)])|\$\{\{.*?\}\}|\$\{[^}]*\}|<[^>]+>/
        return text.replacing(code) { match in "\(match.1 ?? "")`\(match.2 ?? match.0)`" }
    }

    /// Joins names as code: `a`, `b` and `c`.
    static func list(_ names: [String], _ conjunction: String = "and") -> String {
        self.join(names.map { "`\($0)`" }, conjunction)
    }

    static func join(_ items: [String], _ conjunction: String) -> String {
        guard let last = items.last, items.count > 1 else {
            return items.joined()
        }
        return "\(items.dropLast().joined(separator: ", ")) \(conjunction) \(last)"
    }
}
