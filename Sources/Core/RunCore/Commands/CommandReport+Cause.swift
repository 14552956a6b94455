// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunVocabulary

/// Selects the line of a failed command's output that its reason quotes.
extension CommandReport {
    /// The characters of ``causeLine`` that are kept.
    package static let causeLength = 200

    /// The beginnings of lines that follow an error without stating it: references to help, and Java's stack frames.
    private static let trailers = ["See ", "Try '", "\tat ", "\t... "]

    /// The words by which programs mark an error, and the system's usual messages, in lower case.
    private static let errorMarks = [
        "error:", ": error", "fatal:", "[emerg]", "no space left", "permission denied", "no such file", "not found",
        "connection refused", "read-only file system",
    ]
    /// The last lines among which an error is sought; an earlier one has often been handled.
    private static let searchedLines = 6

    /// The cleaned lines of the error output, or of the standard output if there is none.
    private var outputLines: [Substring] {
        let errors = self.standardError.plainOutput
        return (errors.isEmpty ? self.standardOutput.plainOutput : errors).split(whereSeparator: \.isNewline)
    }

    /// The ``causeLine`` after the first marked error near it, because statistics or further errors often follow one.
    var errorLine: Substring? {
        let lines = self.outputLines
        let cause = Self.cause(among: lines)
        let marked = lines.suffix(Self.searchedLines).first { line in
            let text = line.lowercased()
            return !text.contains("warn") && Self.errorMarks.contains { text.contains($0) }
        }
        guard let first = marked?.prefix(200), let last = cause, first != last else {
            return cause
        }
        return "\(first) … \(last.drop(while: \.isWhitespace))"
    }

    /// The first 200 characters of the last line that states something.
    package var causeLine: Substring? {
        Self.cause(among: self.outputLines)
    }

    private static func cause(among lines: [Substring]) -> Substring? {
        let cause = lines.last { line in
            !line.allSatisfy(\.isWhitespace) && !Self.trailers.contains { line.hasPrefix($0) }
        }
        return (cause ?? lines.last)?.prefix(Self.causeLength)
    }
}
