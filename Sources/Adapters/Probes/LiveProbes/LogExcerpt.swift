// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVocabulary

/// Selects the lines of a log that explain why a server exited.
enum LogExcerpt {
    private static let errorLines = 3
    private static let lastLines = 2
    /// In Unicode scalars, because one character can have any number of them.
    private static let lineLength = 240
    private static let errorWords = ["ERROR", "FATAL", "Exception", "Error:"]

    /// Returns the last errors and the very end as one line, without stack frames and control characters.
    ///
    /// A server prints many lines while it shuts down, so the end alone seldom has the cause.
    static func text(of log: String) -> String {
        let lines = log.split(whereSeparator: \.isNewline).filter { line in
            let words = line.drop(while: \.isWhitespace)
            let isFrame = line.first?.isWhitespace == true && (words.hasPrefix("at ") || words.hasPrefix("... "))
            return !words.isEmpty && !isFrame
        }
        let errors = lines.indices.filter { index in self.errorWords.contains { lines[index].contains($0) } }
        return Set(errors.suffix(self.errorLines)).union(lines.indices.suffix(self.lastLines)).sorted()
            .map { index in
                let scalars = String(lines[index].map { $0 == "\t" ? " " : $0 }).printable.unicodeScalars
                let kept = String(String.UnicodeScalarView(scalars.prefix(self.lineLength)))
                return scalars.count > self.lineLength ? kept + "…" : kept
            }
            .joined(separator: " | ")
    }
}
