// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunbookSource

/// The allowed characters of configured names.
package enum Characters {
    static func isLetterOrDigit(_ byte: UInt8) -> Bool {
        switch byte {
        case UInt8(ascii: "a")...UInt8(ascii: "z"), UInt8(ascii: "A")...UInt8(ascii: "Z"),
            UInt8(ascii: "0")...UInt8(ascii: "9"):
            true
        default: false
        }
    }

    /// Whether the text is a name that is safe in files and shells, such as `kafka-1`, `kafka1.example.com` or
    /// `kafka@data.service`.
    package static func isName(_ text: String) -> Bool {
        self.begins(text, continuingWith: "._-@")
    }

    /// Whether the text is a valid name in expressions.
    static func isExpressionName(_ text: String) -> Bool {
        guard let first = text.utf8.first, (UInt8(ascii: "a")...UInt8(ascii: "z")).contains(first) else {
            return false
        }
        return text.utf8.count <= 64
            && text.utf8.allSatisfy { byte in
                (UInt8(ascii: "a")...UInt8(ascii: "z")).contains(byte) || byte == UInt8(ascii: "_")
                    || (UInt8(ascii: "0")...UInt8(ascii: "9")).contains(byte)
            }
    }

    /// Whether the text is a host name or address that a command cannot mistake for an option.
    package static func isHost(_ text: String) -> Bool {
        self.begins(text, continuingWith: "._-:%") || text.hasPrefix(":") && self.isHost("0" + text)
    }

    private static let nameLimit = 253

    private static func begins(_ text: String, continuingWith others: String) -> Bool {
        guard let first = text.utf8.first, self.isLetterOrDigit(first), text.utf8.count <= self.nameLimit else {
            return false
        }
        return text.utf8.allSatisfy { self.isLetterOrDigit($0) || others.utf8.contains($0) }
    }
}

/// The base directories for resolving local paths.
struct LocalDirectories: Hashable {
    /// The directory of the main configuration file.
    let base: String
    let home: String?
    /// The directories of the other configuration files, by their paths.
    var others: [String: String] = [:]

    /// Resolves a path.
    ///
    /// `~/` is the home directory, and a relative path starts at the file that contains it.
    func resolve(_ path: Spanned<String>) -> String {
        self.resolve(path.value, beside: self.others[path.span.path] ?? self.base)
    }

    /// Resolves a default path relative to the main configuration file.
    func resolve(_ path: String) -> String {
        self.resolve(path, beside: self.base)
    }

    private func resolve(_ path: String, beside directory: String) -> String {
        if path.hasPrefix("/") {
            return path
        }
        if path.hasPrefix("~/"), let home = self.home {
            return home + path.dropFirst()
        }
        return directory.isEmpty || directory == "." ? path : "\(directory)/\(path)"
    }

    /// Returns the directory part of a path.
    static func directory(of path: String) -> String {
        guard let slash = path.lastIndex(of: "/") else {
            return "."
        }
        return slash == path.startIndex ? "/" : String(path[..<slash])
    }
}
