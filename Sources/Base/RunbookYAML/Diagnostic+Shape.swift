// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunbookSource

/// Mistakes in the shape of a file: what is where, and written how.
extension Diagnostic {
    package static func wrongShape(_ what: String, needed: String, found node: YAMLNode, help: String?) -> Self {
        Self(
            code: Code(101),
            severity: .error,
            message: "\(what) needs \(needed), and this is \(node.kindName)",
            span: node.span,
            help: help ?? self.cure(for: node, needed)
        )
    }

    /// What helps with a value of the wrong shape, whatever it is for.
    private static func cure(for node: YAMLNode, _ needed: String) -> String {
        guard !needed.hasPrefix("a mapping") else {
            return "write 'NAME: …' for each, one below the other"
        }
        let isSingle = !needed.hasPrefix("a list")
        return switch node.kind {
        case .sequence(let elements) where elements.isEmpty: "write something into the list, or take the key out"
        case .sequence(let elements) where isSingle:
            if elements.count == 1, let text = elements[0].spannedText?.value, text.utf8.count <= 80 {
                "write \(text) without making a list of it"
            } else {
                "write one value, and no list"
            }
        case .mapping where isSingle: "write \(needed) behind the key, without keys of its own"
        case .sequence, .mapping: "begin each with '- '"
        case .scalar where node.isNull: "write \(needed) behind the key, or take the key out"
        case .scalar: "write \(needed)"
        }
    }

    /// `lacking` is a required key that is not there.
    package static func unknownKey(
        _ key: String,
        in what: String,
        at span: SourceSpan,
        known: [String],
        lacking: String? = nil
    ) -> Self {
        let isWord = key.unicodeScalars.allSatisfy {
            ["_", "-", ".", " "].contains($0) || ("0"..."9").contains($0) || $0.properties.isAlphabetic
        }
        let need = lacking.map { "it needs '\($0)', and " } ?? "it "
        let all = "\(need)knows \(known.sorted().map { "'\($0)'" }.joined(separator: ", "))"
        return Self(
            code: Code(102),
            severity: .error,
            message: "\(what) has no key '\(key)'",
            span: span,
            help: isWord ? all : "inside '{ }' a comma begins the next key: quote a value that has one in it",
            slip: isWord ? DidYouMean.slip(for: key, among: known) : nil
        )
    }

    package static func tooManyMistakes(_ limit: Int, at span: SourceSpan) -> Self {
        Self(
            code: Code(136),
            severity: .error,
            message: "there are more than \(limit) mistakes, and no more of them are told",
            span: span,
            help: "look at the first: a file like this was mostly meant for another program, or generated wrongly"
        )
    }

    package static func missingKey(_ key: String, in what: String, at span: SourceSpan, help: String?) -> Self {
        Self(code: Code(103), severity: .error, message: "\(what) needs '\(key)'", span: span, help: help)
    }

    package static func outOfRange(
        _ key: String,
        _ value: Int,
        _ range: ClosedRange<Int>,
        at span: SourceSpan
    ) -> Self {
        Self(
            code: Code(106),
            severity: .error,
            message: "'\(key)' cannot be \(value)",
            span: span,
            help: "it is \(range.lowerBound) to \(range.upperBound)"
        )
    }
}
