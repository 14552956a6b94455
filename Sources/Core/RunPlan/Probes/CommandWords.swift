// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// Splits a plug-in's command into words, without a shell.
package enum CommandWords {
    /// Splits at white space outside single and double quotes; no other character is special.
    ///
    /// Returns `nil` if a quote is not closed, or if the program is missing or has a relative path.
    package static func split(_ line: String) -> [String]? {
        var words: [String] = []
        var word: String?
        var quote: Character?
        for character in line {
            if character == quote {
                quote = nil
            } else if quote == nil, character == "'" || character == "\"" {
                quote = character
                word = word ?? ""
            } else if quote == nil, character.isWhitespace {
                words += word.take().map { [$0] } ?? []
            } else {
                word = (word ?? "") + String(character)
            }
        }
        words += word.map { [$0] } ?? []
        guard quote == nil, let program = words.first, !program.isEmpty,
            program.hasPrefix("/") || !program.contains("/")
        else {
            return nil
        }
        return words
    }
}
