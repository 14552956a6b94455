// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVocabulary

extension Fields {
    /// Splits a description into paragraphs of texts and links, all of which the template escapes.
    ///
    /// Only `[text](http://…)` and `[text](https://…)` are links; anything else stays text.
    static func prose(_ text: String?) -> [Fields] {
        let lines = (text ?? "").printableLines.split(separator: "\n", omittingEmptySubsequences: false)
        return lines.split { $0.allSatisfy(\.isWhitespace) }.map {
            ["pieces": self.pieces(of: $0.joined(separator: "\n"))]
        }
    }

    private static func pieces(of paragraph: String) -> [Fields] {
        var (pieces, rest): ([Fields], Substring) = ([], paragraph[...])
        while let link = rest.firstMatch(of: /\[([^\[\]]+)\]\((https?:\/\/[^\s()]+)\)/) {
            pieces.append(["words": String(rest[..<link.range.lowerBound]), "link": nil])
            pieces.append(["words": String(link.1), "link": String(link.2)])
            rest = rest[link.range.upperBound...]
        }
        return pieces + [["words": String(rest), "link": nil]]
    }
}
