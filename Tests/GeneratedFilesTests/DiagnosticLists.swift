// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation

/// The two source files that list the diagnostics, derived from their pages.
struct DiagnosticLists {
    private let pages: [(name: String, number: Int, isError: Bool)]

    private static let header = """
        // Selfheal
        // SPDX-License-Identifier: Apache-2.0

        // Generated from docs/diagnostics by 'make generate'. Do not edit.
        """

    init(pages directory: URL) throws {
        self.pages = try FileManager.default.contentsOfDirectory(atPath: directory.path).sorted().compactMap { name in
            guard let number = name.wholeMatch(of: /RB(\d{4})\.md/).flatMap({ Int($0.1) }) else {
                return nil
            }
            let text = try String(contentsOf: directory.appending(path: name), encoding: .utf8)
            return (name, number, text.contains("\n*Severity: error*\n"))
        }
    }

    /// The C file that embeds the pages for `selfheal explain`.
    var embeddedPages: String {
        let lines = self.pages.map { "#embed \"../../../docs/diagnostics/\($0.name)\" suffix(, 0,)" }
        return """
            \(Self.header)

            #include "CPages.h"

            #pragma clang diagnostic ignored "-Wc23-extensions"

            static const unsigned char diagnostics[] = {
            \(lines.joined(separator: "\n"))
            };

            const unsigned char *cpages_diagnostics(size_t *count) {
                *count = sizeof diagnostics;
                return diagnostics;
            }

            """
    }

    /// The Swift file with the codes of each severity.
    var codes: String {
        """
        \(Self.header)

        extension DiagnosticRegistry {
            /// The codes that are always errors.
            static let errors: [UInt16] = [
        \(self.rows(ofErrors: true))
            ]

            /// The codes that are warnings, always or in some places, or errors that a comment can waive.
            static let warnings: [UInt16] = [
        \(self.rows(ofErrors: false))
            ]
        }

        """
    }

    /// One line for each twenty codes, so that a new code changes one line.
    private func rows(ofErrors: Bool) -> String {
        let numbers = self.pages.filter { $0.isError == ofErrors }.map(\.number)
        return Dictionary(grouping: numbers) { $0 / 20 }.sorted { $0.key < $1.key }
            .map { "        " + $0.value.map { "\($0)," }.joined(separator: " ") }
            .joined(separator: "\n")
    }
}
