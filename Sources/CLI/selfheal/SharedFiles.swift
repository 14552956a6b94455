// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ProjectFiles

/// Locates the pages and schemas that ship with the program, in the same layout as in the repository.
///
/// They are found relative to the binary: in `share/selfheal` under the installation prefix, or in the checkout that it
/// was built in. `SELFHEAL_SHARE` overrides the directory.
enum SharedFiles {
    /// The number of parent directories to search.
    ///
    /// A build directory is a few levels below the checkout.
    private static let levels = 6

    static func read(_ path: String) -> [UInt8]? {
        for folder in self.folders {
            if case .success(let bytes) = TextFile.read("\(folder)/\(path)") {
                return bytes
            }
        }
        return nil
    }

    /// Returns the directory with this path in the working directory, or else the one that ships with the program.
    static func folder(_ path: String) -> String {
        ([path] + self.folders.map { "\($0)/\(path)" }).first { !TestFiles.names(in: $0).isEmpty } ?? path
    }

    private static var folders: [String] {
        var folders = [Environment["SELFHEAL_SHARE"]].compactMap { $0 }
        var folder = (try? ExecutablePath.own()).map { TextFile.folder(of: $0) } ?? "."
        for _ in 0..<self.levels where folder != "/" {
            folders += ["\(folder)/share/selfheal", folder]
            folder = TextFile.folder(of: folder)
        }
        return folders
    }
}
