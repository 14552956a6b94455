// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunbookSource

// The diagnostics of ``YAMLTreeBuilder``.

extension Diagnostic {
    static func emptyFile(_ file: SourceFile) -> Self {
        let hasText = file.utf8.contains { $0 > 0x20 }
        return Self(
            code: Code(1),
            severity: .error,
            message: hasText ? "the file contains only comments" : "the file is empty",
            span: .wholeFile(file.path)
        )
    }

    static func nestedTooDeep(limit: Int, at span: SourceSpan) -> Self {
        Self(
            code: Code(8),
            severity: .error,
            message: "lists and mappings are nested more than \(limit) levels deep here",
            span: span,
            help: "check for brackets that are never closed"
        )
    }

    static func tooManyValues(limit: Int, at span: SourceSpan) -> Self {
        Self(
            code: Code(9),
            severity: .error,
            message: "the file has more than \(limit) values",
            span: span,
            help: "split it into several files"
        )
    }

    static func tooManyKeys(limit: Int, at span: SourceSpan) -> Self {
        Self(
            code: Code(9),
            severity: .error,
            message: "this mapping has more than \(limit) keys",
            span: span,
            help: "check the program that generated the file"
        )
    }

    static func secondDocument(at span: SourceSpan) -> Self {
        Self(
            code: Code(10),
            severity: .error,
            message: "a second document starts here",
            span: span,
            help: "use one document per file"
        )
    }

    static func tag(_ span: SourceSpan, in file: SourceFile) -> Self {
        let tag = file.text(of: span)
        return Self(
            code: Code(12),
            severity: .error,
            message: "the tag '\(shortened(tag))' is not allowed",
            span: span,
            help: tag.hasPrefix("!!")
                ? "delete it; to make a value text, put it in quotes"
                : "an unquoted '!' starts a tag; put the value in quotes if it is an expression"
        )
    }

    static func duplicateKey(_ key: String, at span: SourceSpan, first: SourceSpan) -> Self {
        Self(
            code: Code(13),
            severity: .error,
            message: "'\(shortened(key))' is given twice",
            span: span,
            notes: [Note(message: "first given here", span: first)],
            help: "delete one of them"
        )
    }

    static func keyIsNotText(_ kindName: String, at span: SourceSpan) -> Self {
        Self(
            code: Code(14),
            severity: .error,
            message: "\(kindName) cannot be a key",
            span: span,
            help: "quote it if it is meant as text; inside '{ }' and '[ ]', '${{ … }}' must be quoted"
        )
    }

    static func keyIsMissing(at span: SourceSpan) -> Self {
        Self(
            code: Code(15),
            severity: .error,
            message: "a key is missing before ':'",
            span: span,
            help: "name the key, or quote the value if the ':' belongs to it"
        )
    }

    static func mergeKeyNotAllowed(at span: SourceSpan) -> Self {
        Self(
            code: Code(16),
            severity: .error,
            message: "the merge key '<<' is not allowed in this file",
            span: span,
            help: "write out the keys, so that readers can see what the file does"
        )
    }

    static func mergeNeedsMapping(_ kindName: String, at span: SourceSpan) -> Self {
        Self(
            code: Code(17),
            severity: .error,
            message: "'<<' can merge only mappings, but this is \(kindName)",
            span: span,
            help: "write '<<: *anchor', or '<<: [*first, *second]'"
        )
    }

    static func unknownAlias(_ name: String, at span: SourceSpan, known: [String]) -> Self {
        let suggestion = DidYouMean.suggestion(for: name, among: known).map { "did you mean '*\($0)'?" }
        // `*base.monitoring` looks like a field of `&base`, but is a different anchor name.
        let whole = name.firstIndex(of: ".").map { String(name[..<$0]) }
        let part = whole.flatMap { whole in
            known.contains(whole)
                ? "an alias cannot select a part of '&\(shortened(whole))'; give that part its own anchor" : nil
        }
        return Self(
            code: Code(18),
            severity: .error,
            message: "the anchor '&\(shortened(name))' is not defined before this alias",
            span: span,
            help: part ?? suggestion ?? "quote the value if it is meant to start with '*'"
        )
    }

    static func aliasInsideItself(_ name: String, at span: SourceSpan, anchor: SourceSpan) -> Self {
        Self(
            code: Code(19),
            severity: .error,
            message: "'*\(shortened(name))' is inside the value that it refers to",
            span: span,
            notes: [Note(message: "the value starts here", span: anchor)],
            help: "refer to a smaller part, or write it out"
        )
    }

    static func aliasesExpandTooFar(limit: Int, at span: SourceSpan, anchor: SourceSpan) -> Self {
        Self(
            code: Code(20),
            severity: .error,
            message: "aliases expand to more than \(limit) values",
            span: span,
            notes: [Note(message: "the anchor is here", span: anchor)],
            help: "write out the values instead of nesting aliases"
        )
    }

    static func spaceIsMissing(_ text: String, name: String, at span: SourceSpan) -> Self {
        Self(
            code: Code(26),
            severity: .error,
            message: "a space is missing after the ':' in '\(shortened(text))'",
            span: span,
            help: "write '\(shortened(name)): …'"
        )
    }

    /// Reports an unquoted text that other YAML readers would parse as another type.
    ///
    /// Checkers that expect text use it for a scalar that ``YAMLScalar/looksAmbiguous``.
    package static func ambiguousScalar(_ scalar: YAMLScalar) -> Self {
        Self(
            code: Code(33),
            severity: .warning,
            message:
                "'\(shortened(scalar.text))' is text here, but older YAML parsers read it as "
                + "\(scalar.ambiguity ?? "another type")",
            span: scalar.span,
            help: "put it in quotes"
        )
    }
}

/// Truncates a name for quoting in a message.
func shortened(_ text: String) -> String {
    let limit = 60
    let line = text.prefix { !$0.isNewline }
    return line.count > limit || line.endIndex != text.endIndex ? line.prefix(limit) + "…" : text
}
