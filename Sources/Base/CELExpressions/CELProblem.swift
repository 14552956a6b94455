// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// A problem found while parsing or checking an expression.
///
/// The parser and checker collect problems and continue instead of throwing. Messages are lowercase, have no full stop,
/// and quote the offending text.
package struct CELProblem: Hashable, Sendable {
    package enum Kind: String, Hashable, Sendable {
        /// The text is not CEL.
        case syntax
        /// A limit on length or nesting was reached.
        case limit
        case unknownName
        case unknownField
        case unknownFunction
        /// The function exists, but not for this number or these types of arguments.
        case wrongArguments
        /// An operand, a predicate or the whole expression has the wrong type.
        case wrongType
        /// A `${{ … }}` in a template is malformed.
        case template
        /// A constant regular expression is invalid.
        case pattern
    }

    package var kind: Kind
    package var message: String
    /// UTF-8 byte offsets into the parsed text.
    package var range: Range<Int>
    /// A suggested fix.
    package var help: String?
    /// A spelling correction, if the text at ``range`` resembles an existing name.
    package var typo: Typo?
    package var unresolved: Unresolved?

    /// A reference that the checker could not resolve.
    package enum Unresolved: Hashable, Sendable {
        case name(String)
        case field(String, record: String)
    }

    /// A misspelled name and its correction.
    package struct Typo: Hashable, Sendable {
        package let written: String
        package let meant: String

        /// The help text that suggests the correction.
        package var help: String { "did you mean '\(self.meant)'?" }
    }

    /// Creates a problem.
    ///
    /// If `slip` is given, the help suggests the correct name.
    package init(_ kind: Kind, _ message: String, at range: Range<Int>, help: String? = nil, typo: Typo? = nil) {
        self.kind = kind
        self.message = message
        self.range = range
        self.help = typo?.help ?? help
        self.typo = typo
    }

    /// The same problem for a text in which the expression begins at `offset`.
    package func shifted(by offset: Int) -> Self {
        var copy = self
        copy.range = (self.range.lowerBound + offset)..<(self.range.upperBound + offset)
        return copy
    }
}

/// An error from evaluating an expression.
///
/// `&&`, `||`, `all` and `exists` absorb errors when another operand decides the result. The exception is
/// ``Kind/costExceeded``, which always ends the evaluation.
package struct CELEvaluationError: Error, Hashable, Sendable {
    package enum Kind: String, Hashable, Sendable {
        case unknownName
        case noSuchField
        case noSuchKey
        case noMatchingOverload
        case overflow
        case divisionByZero
        case indexOutOfRange
        case duplicateKey
        case invalidArgument
        /// The evaluation was stopped at its cost limit.
        case costExceeded
        /// A host function failed.
        case hostFunction
    }

    package var kind: Kind
    /// The message, in lowercase without a full stop, with the offending text in quotes.
    package var message: String
    /// UTF-8 byte offsets into the expression; `nil` only until the evaluator has filled it in.
    package var range: Range<Int>?
    package var help: String?

    package init(_ kind: Kind, _ message: String, at range: Range<Int>? = nil, help: String? = nil) {
        self.kind = kind
        self.message = message
        self.range = range
        self.help = help
    }

    func located(at range: Range<Int>) -> Self {
        guard self.range == nil else {
            return self
        }
        var copy = self
        copy.range = range
        return copy
    }
}

/// Input limits, set well above the needs of handwritten expressions.
package enum CELLimits {
    /// The maximum length of an expression in UTF-8 bytes.
    package static let textBytes = 65_536
    /// The maximum depth of a syntax tree.
    ///
    /// Operator chains such as `a + b + c` nest, but `&&` and `||` do not.
    package static let nesting = 200
    /// The maximum number of problems reported for one expression.
    package static let problems = 20
    /// The maximum number of reasons in one ``CELUnknown``.
    package static let unknownReasons = 8
    package static let defaultCost = 100_000
    /// The maximum length of a regular expression in UTF-8 bytes.
    package static let patternBytes = 4_096
    /// The maximum number of instructions in a compiled regular expression.
    package static let patternInstructions = 10_000
    /// The maximum count in `{n}`.
    package static let patternRepetitions = 1_000
}
