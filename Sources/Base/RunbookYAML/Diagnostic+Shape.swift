// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunbookSource

/// Structural errors in a file.
extension Diagnostic {
    /// Reports that a key's value lacks `shape`, which `needed` describes.
    package static func wrongShape(
        _ key: String,
        needed: String,
        shape: Shape = .single,
        found node: YAMLNode,
        help: String?
    ) -> Self {
        Self(
            code: Code(101),
            severity: .error,
            message: "'\(key)' needs \(needed), but this is \(node.kindName)",
            span: node.span,
            help: help ?? self.remedy(for: node, needed, shape),
            cause: .wrongShape(key: key, needed: shape, isEmpty: node.isNull)
        )
    }

    static func notMapping(_ what: String, found node: YAMLNode, help: String?) -> Self {
        let needed = "a mapping of keys to values"
        return Self(
            code: Code(101),
            severity: .error,
            message: "\(what) needs \(needed), but this is \(node.kindName)",
            span: node.span,
            help: help ?? self.remedy(for: node, needed, .mapping),
            cause: .wrongShape(key: nil, needed: .mapping, isEmpty: node.isNull)
        )
    }

    /// Returns generic help for a value of the wrong shape.
    private static func remedy(for node: YAMLNode, _ needed: String, _ shape: Shape) -> String {
        guard shape != .mapping else {
            return "write one 'NAME: …' per line"
        }
        let isSingle = shape != .list
        return switch node.kind {
        case .sequence(let elements) where elements.isEmpty: "add an element to the list, or remove the key"
        case .sequence(let elements) where isSingle:
            if elements.count == 1, let text = elements[0].spannedText?.value, text.utf8.count <= 80 {
                "write \(text) without the list"
            } else {
                "write a single value instead of a list"
            }
        case .mapping where isSingle: "write \(needed) directly after the key, without nested keys"
        case .sequence, .mapping: "begin each element with '- '"
        case .scalar where node.isNull: "write \(needed) after the key, or remove the key"
        case .scalar: "write \(needed)"
        }
    }

    /// Reports an unknown key.
    ///
    /// `lacking` is a required key that is missing.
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
        let need = lacking.map { "it needs '\($0)'; " } ?? ""
        let all = "\(need)valid keys: \(known.sorted().map { "'\($0)'" }.joined(separator: ", "))"
        return Self(
            code: Code(102),
            severity: .error,
            message: "unknown key '\(key)' in \(what)",
            span: span,
            help: isWord ? all : "inside '{ }' a comma starts the next key; quote a value that contains a comma",
            typo: isWord ? DidYouMean.typo(for: key, among: known) : nil,
            cause: .badKey(key)
        )
    }

    package static func tooManyMistakes(_ limit: Int, at span: SourceSpan) -> Self {
        Self(
            code: Code(136),
            severity: .error,
            message: "there are more than \(limit) errors; the rest are not shown",
            span: span,
            help: "start with the first error; this file may be meant for another program, or was generated incorrectly"
        )
    }

    package static func missingKey(_ key: String, in what: String, at span: SourceSpan, help: String?) -> Self {
        Self(
            code: Code(103),
            severity: .error,
            message: "\(what) needs '\(key)'",
            span: span,
            help: help,
            cause: .missingKey(key)
        )
    }

    package static func outOfRange(
        _ key: String,
        _ value: Int,
        _ range: ClosedRange<Int>,
        at span: SourceSpan
    ) -> Self {
        self.badValue(key, "\(value)", at: span, help: "use a value from \(range.lowerBound) to \(range.upperBound)")
    }

    package static func badValue(_ key: String, _ value: String, at span: SourceSpan, help: String) -> Self {
        Self(
            code: Code(106),
            severity: .error,
            message: "'\(key)' cannot be \(value)",
            span: span,
            help: help,
            cause: .badKey(key)
        )
    }

    package static func sameMeaning(
        _ key: String,
        _ other: String,
        at span: SourceSpan,
        first: SourceSpan
    ) -> Self {
        Self(
            code: Code(522),
            severity: .error,
            message: "'\(key)' and '\(other)' cannot both be given",
            span: span,
            notes: [Note(message: "'\(other)' is here", span: first)],
            help: "keep one of them"
        )
    }
}
