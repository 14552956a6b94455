// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import CELExpressions
package import RunbookSource
package import RunbookYAML

/// An expression with its YAML scalar, which maps its offsets to file positions.
///
/// Like ``TemplateSyntax``, it is a class so that the many absent expressions take little space.
package final class ExpressionSyntax: Sendable {
    package let scalar: YAMLScalar
    /// `nil` if it could not be parsed, which has been reported.
    package let cel: CELExpression?
    /// `nil` if it uses no named expression.
    private let expansion: Expansion?

    init(scalar: YAMLScalar, cel: CELExpression?, expansion: Expansion? = nil) {
        self.scalar = scalar
        self.cel = cel
        self.expansion = expansion
    }

    /// The source text with its named expressions expanded, even if it is invalid.
    package var text: String {
        self.expansion?.text ?? self.scalar.text
    }

    package var span: SourceSpan {
        self.scalar.span
    }

    /// Whether the YAML scalar is quoted.
    package var isQuoted: Bool {
        [.singleQuoted, .doubleQuoted].contains(self.scalar.style)
    }

    /// Returns the position at which the author wrote a range of ``text``, which may be in a named expression.
    package func span(of range: Range<Int>) -> SourceSpan {
        self.expansion?.span(of: range, in: self.scalar) ?? self.scalar.span(ofUTF8Range: range)
    }

    /// Returns a note that points to the use of the named expression that contains the range, if there is one.
    package func notes(for range: Range<Int>) -> [Diagnostic.Note] {
        self.expansion?.notes(for: range, in: self.scalar) ?? []
    }
}

/// A text with `${{ … }}` expressions, with its YAML scalar.
package final class TemplateSyntax: Sendable {
    package let scalar: YAMLScalar
    package let cel: CELTemplate?
    private let expansion: Expansion?

    init(scalar: YAMLScalar, cel: CELTemplate?, expansion: Expansion? = nil) {
        self.scalar = scalar
        self.cel = cel
        self.expansion = expansion
    }

    /// The source text, including its `${{ … }}` expressions, with its named expressions expanded.
    package var text: String {
        self.expansion?.text ?? self.scalar.text
    }

    package var span: SourceSpan {
        self.scalar.span
    }

    package func span(of range: Range<Int>) -> SourceSpan {
        self.expansion?.span(of: range, in: self.scalar) ?? self.scalar.span(ofUTF8Range: range)
    }

    package func notes(for range: Range<Int>) -> [Diagnostic.Note] {
        self.expansion?.notes(for: range, in: self.scalar) ?? []
    }
}

/// An entry of `define`.
package struct DefinitionSyntax: Sendable {
    package let name: Spanned<String>
    /// Whether a step, trigger or property uses it, directly or through another entry.
    package let isUsed: Bool
    /// The expanded expression, or `nil` if it is invalid.
    package let value: ExpressionSyntax?
}
