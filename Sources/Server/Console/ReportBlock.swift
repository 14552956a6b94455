// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// A block of an incident report, read from the Markdown that `selfheal report` writes.
///
/// That Markdown has no links or HTML, and escapes the text of hosts and users, so this reader knows nothing more.
enum ReportBlock: Equatable {
    /// A run of text in one style.
    struct Piece: Equatable {
        var text: String
        var isStrong = false
        var isCode = false
    }

    case heading(level: Int, [Piece])
    case paragraph([Piece])
    /// A request to the author, such as `_To be completed_`.
    case prompt([Piece])
    case list([[Piece]])
    case table(head: [[Piece]], rows: [[[Piece]]])
    case preformatted(String)

    static func all(in markdown: String) -> [ReportBlock] {
        var lines = markdown.unicodeScalars.split(separator: "\n", omittingEmptySubsequences: false)
            .map { String(Substring($0)) }[...]
        func take(while belongs: (String) -> Bool) -> [String] {
            let taken = Array(lines.prefix(while: belongs))
            lines = lines.dropFirst(taken.count)
            return taken
        }
        var blocks: [ReportBlock] = []
        while let line = lines.popFirst() {
            if line.hasPrefix("```") {
                blocks.append(.preformatted(take { $0 != "```" }.joined(separator: "\n")))
                lines = lines.dropFirst()
            } else if line.hasPrefix("# ") || line.hasPrefix("## ") {
                let level = line.prefix { $0 == "#" }.count
                blocks.append(.heading(level: level, Self.pieces(of: line.dropFirst(level + 1))))
            } else if line.hasPrefix("- ") {
                let items = [line] + take { $0.hasPrefix("-") }
                blocks.append(.list(items.map { Self.pieces(of: $0.dropFirst(2)) }))
            } else if line.hasPrefix("|") {
                let rows = take { $0.hasPrefix("|") }.dropFirst()
                blocks.append(.table(head: Self.cells(of: line), rows: rows.map { Self.cells(of: $0) }))
            } else if line.hasPrefix("_"), line.hasSuffix("_") {
                blocks.append(.prompt(Self.pieces(of: line.dropFirst().dropLast())))
            } else if !line.isEmpty {
                blocks.append(.paragraph(Self.pieces(of: line[...])))
            }
        }
        return blocks
    }

    /// Splits `| a | b |`; a bar inside a cell has a backslash before it, and never a space.
    private static func cells(of line: String) -> [[Piece]] {
        let inside = line.unicodeScalars.dropFirst(2).dropLast(2)
        var cells = [String.UnicodeScalarView()]
        var rest = inside[...]
        while let scalar = rest.popFirst() {
            if scalar == " ", rest.starts(with: "| ".unicodeScalars) {
                cells.append(String.UnicodeScalarView())
                rest = rest.dropFirst(2)
            } else {
                cells[cells.count - 1].append(scalar)
            }
        }
        return cells.map { Self.pieces(of: String($0)[...]) }
    }

    private static func pieces(of text: Substring) -> [Piece] {
        var (pieces, piece, rest) = ([Piece](), Piece(text: ""), text.unicodeScalars)
        while let scalar = rest.popFirst() {
            let isStrongMark = scalar == "*" && rest.first == "*"
            guard isStrongMark || scalar == "`" else {
                piece.text.unicodeScalars.append(scalar == "\\" ? rest.popFirst() ?? scalar : scalar)
                continue
            }
            rest = rest.dropFirst(isStrongMark ? 1 : 0)
            pieces.append(piece)
            piece = Piece(text: "", isStrong: piece.isStrong != isStrongMark, isCode: piece.isCode == isStrongMark)
        }
        return (pieces + [piece]).filter { !$0.text.isEmpty }
    }
}
