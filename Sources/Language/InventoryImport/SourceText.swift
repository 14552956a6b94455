// Selfheal
// SPDX-License-Identifier: Apache-2.0

import SelfhealConfiguration

/// A file to import, decoded from UTF-8 or from UTF-16 with a byte-order mark.
package struct SourceText: Sendable {
    package let path: String
    let text: String

    package init(path: String, bytes: [UInt8]) {
        self.path = path
        let isLittleEndian = bytes.starts(with: [0xFF, 0xFE])
        guard isLittleEndian || bytes.starts(with: [0xFE, 0xFF]) else {
            self.text = String(
                decoding: bytes.dropFirst(bytes.starts(with: [0xEF, 0xBB, 0xBF]) ? 3 : 0),
                as: UTF8.self
            )
            return
        }
        let units = stride(from: 2, to: bytes.count - 1, by: 2).map { index -> UInt16 in
            let unit = UInt16(bytes[index]) << 8 | UInt16(bytes[index + 1])
            return isLittleEndian ? unit.byteSwapped : unit
        }
        self.text = String(decoding: units, as: UTF16.self)
    }

    var whole: SourceLine { SourceLine(path: self.path) }

    /// The trimmed lines that are neither empty nor comments.
    var lines: [(place: SourceLine, text: Substring)] {
        let all = self.text.split(omittingEmptySubsequences: false) { $0 == "\n" || $0 == "\r\n" || $0 == "\r" }
        return all.enumerated().compactMap { index, line in
            let text = line.trimmed
            guard let first = text.first, first != "#", first != ";" else {
                return nil
            }
            return (SourceLine(path: self.path, line: index + 1), text)
        }
    }

    /// Whether the file is YAML or JSON, judged by its name or its first line.
    var isYAML: Bool {
        guard let first = self.lines.first?.text.prefix(while: { !$0.isWhitespace }) else {
            return false
        }
        return [".yml", ".yaml", ".json"].contains(where: self.path.hasSuffix) || first.hasSuffix(":")
            || ["---", "%YAML", "{"].contains { first.hasPrefix($0) }
    }

    var isVault: Bool { self.text.hasPrefix(AnsibleVariable.vaultHeader) }
}

/// An address with an optional port: `host`, `host:22`, `::1` or `[::1]:22`.
struct HostPattern: Hashable, Sendable {
    let host: String
    let port: Int?

    /// Fails if the port is invalid.
    ///
    /// Colons inside brackets belong to the host, so it may contain ranges such as `web[1:3]`.
    init?(_ text: String) {
        let tail = text.lastIndex(of: "]").map { text[$0...].dropFirst() } ?? text[...]
        var host = text[...]
        if tail.count(where: { $0 == ":" }) == 1, let colon = tail.firstIndex(of: ":") {
            guard let port = String(tail[colon...].dropFirst()).asPort else {
                return nil
            }
            (host, self.port) = (text[..<colon], port)
        } else {
            self.port = nil
        }
        let inner = host.dropFirst().dropLast()
        let isIPv6 =
            host.hasPrefix("[") && host.hasSuffix("]") && !inner.contains("]")
            && (inner.contains("::") || inner.count { $0 == ":" } > 2)
        self.host = String(isIPv6 ? inner : host)
    }
}

extension Substring {
    var trimmed: Substring {
        var text = self.drop(while: \.isWhitespace)
        while text.last?.isWhitespace == true {
            text.removeLast()
        }
        return text
    }

    /// Splits the text into words as a shell does, up to a `#` that starts a word.
    ///
    /// Returns `nil` if a quote is not closed.
    var words: [String]? {
        var words: [String] = []
        var word: String?
        var quote: Character?
        var rest = self
        while let character = rest.popFirst() {
            if character == "\\", quote != "'", let next = rest.first, "\"'\\ ".contains(next) {
                word = word ?? ""
                word?.append(rest.removeFirst())
            } else if character == quote {
                quote = nil
            } else if quote == nil, character == "\"" || character == "'" {
                (quote, word) = (character, word ?? "")
            } else if quote == nil, character.isWhitespace {
                words += word.map { [$0] } ?? []
                word = nil
            } else if word == nil, character == "#" {
                break
            } else {
                word = word ?? ""
                word?.append(character)
            }
        }
        return quote == nil ? words + (word.map { [$0] } ?? []) : nil
    }
}

extension String {
    private static let shownLengthLimit = 100
    /// Leaves room for a suffix within the configuration's limit.
    private static let nameLengthLimit = 240

    /// Whether the text has only ASCII letters, digits and the given characters.
    func isPlain(allowing others: String) -> Bool {
        self.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber) || others.contains($0) }
    }

    /// The name in quotes, unless it may be a misplaced `name=secret` or has control characters.
    var quotedIfPlain: String {
        self.count <= Self.shownLengthLimit && self.isPlain(allowing: "._-*?[]") ? "'\(self)'" : "on this line"
    }

    var asPort: Int? {
        Int(self).flatMap { (1...65_535).contains($0) ? $0 : nil }
    }

    /// Whether the text is a user name, which may have a domain prefix.
    package var isAccount: Bool {
        let parts = self.split(separator: "\\", omittingEmptySubsequences: false)
        return parts.count <= 2 && parts.allSatisfy { Characters.isName(String($0)) }
    }

    /// Whether the text can be the path of a key file, as opposed to a template or the key itself.
    var isKeyPath: Bool {
        !self.isEmpty && !self.hasPrefix("-")
            && self.allSatisfy { $0.isLetter || $0.isNumber || "._-/~@+ ".contains($0) }
    }

    /// The text as a valid name of the configuration, with `-` for each other character.
    var asName: String {
        let name = String(self.prefix(Self.nameLengthLimit).map { String($0).isPlain(allowing: "._-@") ? $0 : "-" })
        return Characters.isName(name) ? name : "x" + name
    }

    /// Returns the name, with a number if it is taken, and marks it as taken.
    func unique(among names: inout Set<String>) -> String {
        var (name, number) = (self, 1)
        while !names.insert(name).inserted {
            number += 1
            name = "\(self)-\(number)"
        }
        return name
    }
}
