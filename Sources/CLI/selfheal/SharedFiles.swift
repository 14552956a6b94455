// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ProjectFiles

/// Reads the pages that ship with the program, by their paths in the repository.
///
/// They are embedded. A file in the directory `SELFHEAL_SHARE` overrides the embedded one.
enum SharedFiles {
    static func read(_ path: String) -> [UInt8]? {
        Environment["SELFHEAL_SHARE"].flatMap { try? TextFile.read("\($0)/\(path)").get() }
            ?? EmbeddedFiles.bytes(of: path)
    }
}
