// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation

/// The C file that embeds the console, the shipped runbooks, their tests, the incidents and the language pages.
enum EmbeddedFileList {
    private static let directories = [
        ("console", ""), ("console/style", ".css"),
        ("docs/language", ".md"), ("examples/incidents", ".yaml"), ("runbooks", ".yaml"),
    ]

    static func text(root: URL) throws -> String {
        let paths = try self.directories.flatMap { directory, ending in
            try FileManager.default.contentsOfDirectory(atPath: root.appending(path: directory).path)
                .filter { $0.hasSuffix(ending) && $0.contains(".") && !$0.hasPrefix(".") }.sorted().map {
                    "\(directory)/\($0)"
                }
        }
        let entries = paths.map { "{\"\($0)\", (const unsigned char[]){\n#embed \"../../../\($0)\" suffix(,)\n0}}," }
        return """
            // Selfheal
            // SPDX-License-Identifier: Apache-2.0

            // Generated from \(self.directories.map(\.0).joined(separator: ", ")) by 'make generate'. Do not edit.

            #include "CPages.h"

            #pragma clang diagnostic ignored "-Wc23-extensions"

            static const cpages_file files[] = {
            \(entries.joined(separator: "\n"))
            };

            const cpages_file *cpages_files(size_t *count) {
                *count = sizeof files / sizeof *files;
                return files;
            }

            """
    }
}
