// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions

/// Selects the line of a failed command's output that its reason quotes.
extension CommandReport {
    /// The beginnings of lines that follow an error without stating it: references to help, and Java's stack frames.
    private static let trailers = ["See ", "Try '", "\tat ", "\t... "]

    /// The words by which programs mark an error, and the system's usual messages, in lower case.
    private static let errorMarks = [
        "error:", ": error", "fatal:", "[emerg]", "no space left", "permission denied", "no such file", "not found",
        "connection refused", "read-only file system",
    ]
    /// The last lines among which an error is sought; an earlier one has often been handled.
    private static let searchedLines = 6

    /// The lines of the error output, or of the standard output if there is none.
    var outputLines: [Substring] {
        (self.standardError.isEmpty ? self.standardOutput : self.standardError).split(whereSeparator: \.isNewline)
    }

    /// The ``causeLine``, or a marked error shortly before it, because statistics or a summary often follow an error.
    var errorLine: Substring? {
        let marked = self.outputLines.suffix(Self.searchedLines).last { line in
            Self.errorMarks.contains { line.lowercased().contains($0) }
        }
        return marked?.prefix(200) ?? self.causeLine
    }

    /// The first 200 characters of the last line that states something.
    package var causeLine: Substring? {
        let lines = self.outputLines
        let cause = lines.last { line in
            !line.allSatisfy(\.isWhitespace) && !Self.trailers.contains { line.hasPrefix($0) }
        }
        return (cause ?? lines.last)?.prefix(200)
    }
}
