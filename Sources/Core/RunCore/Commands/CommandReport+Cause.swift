// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions

/// Selects the line of a failed command's output that its reason quotes.
extension CommandReport {
    /// The beginnings of lines that follow an error without stating it: references to help, and Java's stack frames.
    private static let trailers = ["See ", "Try '", "\tat ", "\t... "]

    /// The lines of the error output, or of the standard output if there is none.
    var outputLines: [Substring] {
        (self.standardError.isEmpty ? self.standardOutput : self.standardError).split(whereSeparator: \.isNewline)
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
