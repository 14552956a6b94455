// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ControlAPI
import RunVocabulary

/// An author's text as paragraphs and lists with links and code.
///
/// Only the author's own characters count as markup, and a link needs a scheme and a host that the author wrote.
struct Prose: Equatable {
    enum Piece: Equatable {
        case text(String)
        case code(String)
        case link(String, to: String)
    }

    struct Block: Equatable {
        enum Kind: Equatable {
            case paragraph
            case bullets
            case numbers(from: Int)
        }

        var kind: Kind
        /// The items of a list, or the one text of a paragraph.
        var items: [[Piece]]
    }

    private typealias Letter = (scalar: Unicode.Scalar, isLiteral: Bool)

    private(set) var blocks: [Block] = []

    init(_ parts: [MessagePart]) {
        let letters = parts.flatMap { part in
            part.text.printableLines.unicodeScalars.map { Letter($0, part.isLiteral) }
        }
        var found: [(kind: Block.Kind, items: [[Letter]])] = []
        var isOpen = false
        for line in letters.split(omittingEmptySubsequences: false, whereSeparator: { $0 == ("\n", true) }) {
            let mask = Self.mask(line)
            if mask.allSatisfy({ $0 == " " }) {
                isOpen = false
            } else if let marker = mask.prefixMatch(of: #/ *(?:[-*]|(\d{1,4})[.)]) +/#) {
                let kind: Block.Kind = marker.1.flatMap { Int($0) }.map { .numbers(from: $0) } ?? .bullets
                let item = Array(line.dropFirst(marker.0.count))
                switch (found.last?.kind, kind) {
                case (.bullets?, .bullets), (.numbers?, .numbers): found[found.count - 1].items.append(item)
                default: found.append((kind, [item]))
                }
                isOpen = true
            } else if isOpen, let last = found.last, last.kind == .paragraph || mask.hasPrefix(" ") {
                let words = line.dropFirst(last.kind == .paragraph ? 0 : mask.prefix { $0 == " " }.count)
                found[found.count - 1].items[last.items.count - 1] += [Letter("\n", true)] + words
            } else {
                found.append((.paragraph, [Array(line)]))
                isOpen = true
            }
        }
        self.blocks = found.map { Block(kind: $0.kind, items: $0.items.map(Self.pieces)) }
    }

    /// Returns one ASCII character for each letter, with `^` for those that cannot be markup.
    private static func mask(_ letters: some Sequence<Letter>) -> String {
        let bytes = letters.map { letter -> UInt8 in
            guard letter.isLiteral else {
                return UInt8(ascii: "^")
            }
            return letter.scalar.properties.isWhitespace
                ? UInt8(ascii: " ") : letter.scalar.isASCII ? UInt8(letter.scalar.value) : UInt8(ascii: "x")
        }
        return String(decoding: bytes, as: UTF8.self)
    }

    private static func pieces(of letters: [Letter]) -> [Piece] {
        let mask = Self.mask(letters)
        func text(_ part: Substring) -> String {
            let start = mask.utf8.distance(from: mask.startIndex, to: part.startIndex)
            return String(String.UnicodeScalarView(letters[start..<start + part.utf8.count].map { $0.scalar }))
        }
        let markup =
            /`([^`]+)`|\[([^\[\]]+)\]\((https?:\/\/[^ ()\/^]+(?:\/[^ ()]*)?)\)|(https?:\/\/[^ ()\/^]+?(?:\/[^ ()]*?)?)(?=[.,;:]?(?:[ )]|$))/
        var (pieces, rest) = ([Piece](), mask[...])
        while let match = rest.firstMatch(of: markup) {
            pieces.append(.text(text(rest[..<match.range.lowerBound])))
            if let code = match.1 {
                pieces.append(.code(text(code)))
            } else if let address = match.3 ?? match.4 {
                pieces.append(.link(text(match.2 ?? address), to: text(address)))
            }
            rest = rest[match.range.upperBound...]
        }
        return (pieces + [.text(text(rest))]).filter { $0 != .text("") }
    }
}
