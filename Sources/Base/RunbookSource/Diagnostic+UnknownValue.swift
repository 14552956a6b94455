// Selfheal
// SPDX-License-Identifier: Apache-2.0

extension Diagnostic {
    /// Reports a value that is not one of the allowed ones.
    package static func unknownWord(_ word: String, for key: String, at span: SourceSpan, known: [String]) -> Self {
        Self(
            code: Code(104),
            severity: .error,
            message: "'\(word)' is not a valid value for '\(key)'",
            span: span,
            help: "use one of \(known.joined(separator: ", "))",
            typo: DidYouMean.typo(for: word, among: known),
            cause: .badKey(key)
        )
    }
}
