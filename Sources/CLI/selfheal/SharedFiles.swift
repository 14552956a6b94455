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
        for directory in self.directories {
            if case .success(let bytes) = TextFile.read("\(directory)/\(path)") {
                return bytes
            }
        }
        return nil
    }

    /// Returns the directory with this path in the working directory, or else the one that ships with the program.
    static func directory(_ path: String) -> String {
        ([path] + self.directories.map { "\($0)/\(path)" }).first { !TestFiles.names(in: $0).isEmpty } ?? path
    }

    private static var directories: [String] {
        var directories = [Environment["SELFHEAL_SHARE"]].compactMap { $0 }
        var directory = (try? ExecutablePath.own()).map { TextFile.directory(of: $0) } ?? "."
        for _ in 0..<self.levels where directory != "/" {
            directories += ["\(directory)/share/selfheal", directory]
            directory = TextFile.directory(of: directory)
        }
        return directories
    }
}
