// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CPages
import RunbookSource

/// The diagnostic pages from `docs/diagnostics`, embedded in the binary.
enum DiagnosticPages {
    private static let all: [Diagnostic.Code: String] = {
        var count = 0
        let bytes = UnsafeBufferPointer(start: cpages_diagnostics(&count), count: count)
        let pages = bytes.split(separator: 0).compactMap { page -> (Diagnostic.Code, String)? in
            let text = String(decoding: page, as: UTF8.self)
            // The heading is '# RB0207: …'.
            return Diagnostic.Code(String(text.dropFirst(2).prefix(6))).map { ($0, text) }
        }
        return Dictionary(pages) { first, _ in first }
    }()

    static func page(_ code: Diagnostic.Code) -> String? {
        self.all[code]
    }
}
