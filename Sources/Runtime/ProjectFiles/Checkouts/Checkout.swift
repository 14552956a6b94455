// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Glibc
import RunbookLanguage

/// A git working tree, whose commit and state are read from its files.
package struct Checkout: Hashable, Sendable {
    /// The directory, without symbolic links.
    package let root: String
    private let gitDirectory: String

    /// The files that exist while git changes the working tree, or has stopped halfway.
    private static let busyMarks = ["index.lock", "MERGE_HEAD", "rebase-merge", "rebase-apply"]

    /// Returns `nil` if the directory is in no working tree.
    package init?(containing directory: String) {
        guard let root = FileTree.ancestors(of: directory).first(where: { TextFile.exists("\($0)/.git") }) else {
            return nil
        }
        // A linked working tree, as git-sync makes it, has a file that names the directory.
        let link = Self.firstLine(of: "\(root)/.git").map { String($0.trimmingPrefix("gitdir: ")) }
        (self.root, self.gitDirectory) = (root, Self.resolve(link ?? ".git", from: root))
    }

    /// The commit that is checked out, or `nil` before the first one.
    package var commit: String? {
        guard let head = Self.firstLine(of: "\(self.gitDirectory)/HEAD") else {
            return nil
        }
        var commit: String? = head
        if head.hasPrefix("ref: ") {
            let name = head.dropFirst("ref: ".count)
            let common = Self.resolve(
                Self.firstLine(of: "\(self.gitDirectory)/commondir") ?? ".",
                from: self.gitDirectory
            )
            commit =
                Self.firstLine(of: "\(common)/\(name)")
                ?? TextFile.text(of: "\(common)/packed-refs").split(separator: "\n").first { $0.hasSuffix(" \(name)") }
                .map { String($0.prefix { $0 != " " }) }
        }
        return commit.flatMap { [40, 64].contains($0.utf8.count) && $0.allSatisfy(\.isHexDigit) ? $0 : nil }
    }

    /// The path of the file that shows that git has not finished a change, or `nil`.
    package var busyMark: String? {
        Self.busyMarks.map { "\(self.gitDirectory)/\($0)" }.first(where: TextFile.exists)
    }

    private static func resolve(_ path: String, from directory: String) -> String {
        path.hasPrefix("/") ? path : RunbookLoader.normal("\(directory)/\(path)")
    }

    private static func firstLine(of path: String) -> String? {
        (try? TextFile.readStored(path).get()).map {
            String(decoding: $0.prefix { $0 != UInt8(ascii: "\n") }, as: UTF8.self)
        }
    }
}
