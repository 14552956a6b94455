// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunbookSource

// The diagnostics of ``YAMLErrorMessages``.

extension Diagnostic {
    static func tabIndent(at span: SourceSpan, others: Int) -> Self {
        Self(
            code: Code(21),
            severity: .error,
            message: "the line is indented with a tab",
            span: span,
            notes: others == 0
                ? [] : [Note(message: "\(others) more \(others == 1 ? "line starts" : "lines start") with a tab")],
            help: "indent with spaces; most editors have a setting for this"
        )
    }

    static func indentation(_ word: String, at span: SourceSpan, mapping: SourceSpan?) -> Self {
        Self(
            code: Code(22),
            severity: .error,
            message: mapping == nil
                ? "'\(shortened(word))' is indented deeper than the line above allows"
                : "the indentation of '\(shortened(word))' does not match any line above",
            span: span,
            notes: mapping.map { [Note(message: "the enclosing block starts in column \($0.start.column)", span: $0)] }
                ?? [],
            help: "all keys of a mapping, and all items of a list, must start in the same column"
        )
    }

    static func bracketNotClosed(_ bracket: String, at span: SourceSpan, end: SourceSpan?) -> Self {
        Self(
            code: Code(23),
            severity: .error,
            message: "this '\(bracket)' is never closed",
            span: span,
            notes: end.map { [Note(message: "it should have been closed before this", span: $0)] } ?? [],
            help: "close it with '\(bracket == "[" ? "]" : "}")', or quote the value if it is meant as text"
        )
    }

    static func separatorMissing(
        _ bracket: String,
        at span: SourceSpan,
        opening: SourceSpan,
        isExpression: Bool
    ) -> Self {
        Self(
            code: Code(23),
            severity: .error,
            message: "',' or '\(bracket)' is missing here",
            span: span,
            notes: [Note(message: "opened here", span: opening)],
            help: isExpression
                ? "inside brackets, text with ${{ … }} needs quotes"
                : "quote the value if the following text is part of it"
        )
    }

    static func quoteNotClosed(_ quote: String, at span: SourceSpan) -> Self {
        Self(
            code: Code(24),
            severity: .error,
            message: "this \(quote == "'" ? "single" : "double") quote is never closed",
            span: span,
            help: quote == "'"
                ? "close it; inside single quotes, a single quote is written twice"
                : "close it; inside double quotes, a double quote is written \\\""
        )
    }

    static func colonInValue(at span: SourceSpan) -> Self {
        Self(
            code: Code(25),
            severity: .error,
            message: "a value that contains ': ' must be quoted",
            span: span,
            help: "put the whole value in quotes, or move the nested key to its own line"
        )
    }

    static func colonIsMissing(_ text: String, at span: SourceSpan) -> Self {
        Self(
            code: Code(26),
            severity: .error,
            message: "'\(shortened(text))' has no ':'",
            span: span,
            help: "write 'key: value', or indent the line if it continues the text above"
        )
    }

    static func textBehindValue(at span: SourceSpan, others: [SourceSpan] = []) -> Self {
        Self(
            code: Code(27),
            severity: .error,
            message: "unexpected text after the value",
            span: span,
            notes: others.map { Note(message: "and here", span: $0) },
            help: "put the whole value in one pair of quotes; inside '…' a single quote is written twice"
        )
    }

    static func listOnKeyLine(at span: SourceSpan) -> Self {
        Self(
            code: Code(28),
            severity: .error,
            message: "a list cannot start on the line of its key",
            span: span,
            help: "start it on the next line, or write [a, b]; quote the value if the '-' belongs to it"
        )
    }

    static func itemAmongKeys(at span: SourceSpan, mapping: SourceSpan) -> Self {
        Self(
            code: Code(28),
            severity: .error,
            message: "unexpected list item in a mapping",
            span: span,
            notes: [Note(message: "the mapping starts here", span: mapping)],
            help: "indent it below the key that it belongs to"
        )
    }

    static func keyAmongItems(_ key: String, at span: SourceSpan, list: SourceSpan) -> Self {
        Self(
            code: Code(28),
            severity: .error,
            message: "unexpected '\(shortened(key))' among the items of a list",
            span: span,
            notes: [Note(message: "the list starts here", span: list)],
            help: "start it with '- ', or indent it to make it part of the item above"
        )
    }

    static func cannotStartValue(_ character: String, at span: SourceSpan) -> Self {
        Self(
            code: Code(29),
            severity: .error,
            message: "an unquoted value cannot start with '\(character)' like this",
            span: span,
            help: "put the value in quotes"
        )
    }

    static func aliasOfPart(_ alias: String, at span: SourceSpan) -> Self {
        Self(
            code: Code(18),
            severity: .error,
            message: "'\(shortened(alias))' is not a valid alias: use only letters, digits, '-' and '_'",
            span: span,
            help: "an alias repeats a whole value; to repeat a part of one, give that part an anchor of its own"
        )
    }

    static func unknownEscape(_ escape: String, at span: SourceSpan) -> Self {
        Self(
            code: Code(30),
            severity: .error,
            message: "'\(escape)' is not a valid escape sequence",
            span: span,
            help: "write \\\\ for a backslash, or use single quotes, which have no escapes"
        )
    }

    static func blockHeader(_ indicator: String, at span: SourceSpan) -> Self {
        Self(
            code: Code(31),
            severity: .error,
            message: "invalid start of a text block",
            span: span,
            help: "put only '\(indicator)' after the key, and indent the text below it with spaces"
        )
    }

    static func strayPunctuation(_ character: String, at span: SourceSpan) -> Self {
        Self(
            code: Code(32),
            severity: .error,
            message: "]}".contains(character)
                ? "unmatched '\(character)'" : "there is no value before this '\(character)'",
            span: span,
            help: "delete it, or quote the value if it is meant as text"
        )
    }

    static func mergeConflict(at span: SourceSpan) -> Self {
        Self(
            code: Code(34),
            severity: .error,
            message: "this line is a merge conflict marker",
            span: span,
            help: "choose one of the versions between '<<<<<<<' and '>>>>>>>', and remove the markers"
        )
    }

    static func patchMark(at span: SourceSpan) -> Self {
        Self(
            code: Code(34),
            severity: .error,
            message: "this '+' looks like a leftover from a patch",
            span: span,
            help: "remove it, and check the indentation of the line"
        )
    }

    static func notYAML(_ problem: String, at span: SourceSpan) -> Self {
        Self(
            code: Code(40),
            severity: .error,
            message: "invalid YAML: \(problem)",
            span: span,
            help: "compare the line with the ones around it; quoting the value often helps"
        )
    }
}
