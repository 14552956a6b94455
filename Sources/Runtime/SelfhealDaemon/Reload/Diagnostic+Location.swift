// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunbookSource

extension Diagnostic {
    /// The message with its file, line and code, on one line.
    var locatedText: String {
        "\(self.span.fileAndLine): \(self.message) [\(self.code)]"
    }

    var locatedTextWithHelp: String {
        self.locatedText + (self.help.map { "; \($0)" } ?? "")
    }
}

extension SourceSpan {
    var fileAndLine: String {
        self.isWholeFile ? self.path : "\(self.path), line \(self.start.line)"
    }
}
