// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// A word of a command.
package struct ShellWord: Hashable, Sendable {
    package enum Part: Hashable, Sendable {
        case text(String, isQuoted: Bool)
        /// `$NAME`, `${NAME}` or `$1`.
        case variable(String, isQuoted: Bool)
        /// Any other expansion that runs no command, as it is written.
        case computed(String)
        /// An expansion that runs a command.
        case output
    }

    /// The word without its quotes, and with its expansions as they are written.
    package let text: String
    package let parts: [Part]
    /// The UTF-8 offsets in the script; empty for an argument that no shell reads.
    package let range: Range<Int>

    init(text: String, parts: [Part], range: Range<Int>) {
        (self.text, self.parts, self.range) = (text, parts, range)
    }

    /// Creates an argument that reaches its program unchanged.
    package init(argument: String) {
        self.init(text: argument, parts: [.text(argument, isQuoted: true)], range: 0..<0)
    }

    /// The variable that it sets, if it has the form `NAME=…`, `NAME+=…` or `NAME[…]=…`.
    package var assignedName: String? {
        let bytes = self.text.utf8
        let name = bytes.prefix(while: \.isInName)
        var rest = bytes[name.endIndex...]
        if rest.first == UInt8(ascii: "[") {
            rest = rest.drop { $0 != UInt8(ascii: "]") }.dropFirst()
        }
        let isAssignment = name.first?.isDigit == false && (rest.starts(with: "=".utf8) || rest.starts(with: "+=".utf8))
        return isAssignment ? String(name) : nil
    }

    /// Whether it is nothing but an expansion or a runbook's value, and so may stand for any words or for none.
    var isExpansion: Bool {
        let hasText = self.parts.contains { if case .text = $0 { true } else { false } }
        return !hasText && !self.parts.isEmpty || self.text.hasPrefix("${{") && self.text.hasSuffix("}}")
    }

    func replacing(_ mark: String, with value: String) -> ShellWord {
        guard self.text.utf8.contains(where: { $0 == mark.utf8.first }) else {
            return self
        }
        let parts = self.parts.map { part in
            if case .text(let text, let isQuoted) = part {
                Part.text(text.replacing(mark, with: value), isQuoted: isQuoted)
            } else {
                part
            }
        }
        return ShellWord(text: self.text.replacing(mark, with: value), parts: parts, range: self.range)
    }

    /// The text that another shell would read, without the commands that this one has already run.
    var code: String {
        self.parts.map { part in
            switch part {
            case .text(let text, _), .computed(let text): text
            case .variable(let name, _): "${\(name)}"
            case .output: "$()"
            }
        }.joined()
    }
}

extension UInt8 {
    var isDigit: Bool { self >= 0x30 && self <= 0x39 }

    /// Whether it may occur in the name of a variable.
    var isInName: Bool { self.isDigit || self | 0x20 >= 0x61 && self | 0x20 <= 0x7A || self == 0x5F }
}
