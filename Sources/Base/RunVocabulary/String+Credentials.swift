// Selfheal
// SPDX-License-Identifier: Apache-2.0

extension String {
    /// The text with `***` for each value that follows a secret's name, and for the credentials in each URL.
    ///
    /// It hides the secrets of other programs, which Selfheal knows only by their form: `NAME=VALUE`, `NAME = VALUE`,
    /// `"NAME": "VALUE"`, and a line that is `NAME: VALUE`.
    package var maskingCredentials: String {
        self.masking { _, secret in secret }
    }

    /// The same for a text that can contain shell code, in which a mask ends where a command could begin.
    package var maskingCredentialsInCode: String {
        func masked(_ text: some StringProtocol) -> String {
            var quoting = ShellQuoting()
            return String(text).masking { quoting.data(in: $1, of: $0) }
        }
        guard self.containsBytes(of: " -c '") else {
            return masked(self)
        }
        // A preview shows a script as one quoted word, whose own quotes count only once that is undone.
        var (result, rest) = ("", self[...])
        while let option = rest.firstRange(of: " -c '") {
            let script = rest[option.upperBound...].quotedWord
            result += masked(rest[..<option.lowerBound]) + rest[option]
            result += masked(script.replacing(Substring.escapedQuote, with: "'"))
                .replacing("'", with: Substring.escapedQuote)
            rest = rest[script.endIndex...]
            result += rest.prefix(1)
            rest = rest.dropFirst()
        }
        return result + masked(rest)
    }

    private func masking(_ narrowed: ([UInt8], Range<Int>) -> Range<Int>) -> String {
        let bytes = Array(self.utf8)
        var (masked, copied, position) = ([UInt8](), 0, 0)
        while position < bytes.count {
            guard let found = bytes[...].credential(after: position), !bytes[found].revealsNothing,
                case let secret = narrowed(bytes, found), !secret.isEmpty
            else {
                position += 1
                continue
            }
            masked += bytes[copied..<secret.lowerBound]
            masked += "***".utf8
            (copied, position) = (secret.upperBound, secret.upperBound)
        }
        return copied == 0 ? self : String(decoding: masked + bytes[copied...], as: UTF8.self)
    }

    /// Returns `***` for the whole value of a variable with a secret's name, and otherwise ``maskingCredentials``.
    package func maskingCredentials(asValueOf name: String) -> String {
        SecretNames.isSecret(name) && !self.isEmpty && !ArraySlice(self.utf8).revealsNothing
            ? "***" : self.maskingCredentials
    }
}

extension Substring {
    fileprivate static let escapedQuote = #"'\''"#

    /// The text before the single quote that ends a word.
    fileprivate var quotedWord: Substring {
        var rest = self.drop { $0 != "'" }
        while rest.hasPrefix(Self.escapedQuote) {
            rest = rest.dropFirst(Self.escapedQuote.count).drop { $0 != "'" }
        }
        return self[..<rest.startIndex]
    }
}

/// Follows the quotes of each line, to tell where a value ends for a shell.
private struct ShellQuoting {
    private var position = 0
    private var quote: UInt8?

    /// Returns the start of a value, up to the first byte that may be code.
    ///
    /// The values must come in their order.
    mutating func data(in value: Range<Int>, of bytes: [UInt8]) -> Range<Int> {
        let lead = bytes[value.lowerBound - 1]
        self.advance(to: value.lowerBound - 1, in: bytes)
        let isQuoted = "\"'".utf8.contains(lead) && self.position < value.lowerBound
        if isQuoted, lead == self.quote {
            // The quote ends a text such as "password=".
            return value.prefix(0)
        }
        if isQuoted, self.quote == nil, lead == UInt8(ascii: "'") {
            return value
        }
        // A quoted word can be the program of `sh -c`, so only a value with quotes of its own can hold an operator.
        let isInURL = bytes[value.upperBound...].first == UInt8(ascii: "@")
        let isInJSON = bytes[..<value.lowerBound].dropLast().droppingLast(" ").reversed().starts(with: ":\"".utf8)
        let operators = isInURL || isQuoted && (self.quote == nil || isInJSON) ? "" : ";&|<>)"
        return value.prefix { index in
            !operators.utf8.contains(bytes[index]) && bytes[index] != UInt8(ascii: "`")
                && !bytes[index...].starts(with: "$(".utf8) && (bytes[index] != self.quote || isQuoted)
        }
    }

    private mutating func advance(to end: Int, in bytes: [UInt8]) {
        while self.position < end {
            switch bytes[self.position] {
            case UInt8(ascii: "\n"), self.quote: self.quote = nil
            case UInt8(ascii: "\\") where self.quote != UInt8(ascii: "'"): self.position += 1
            case UInt8(ascii: "\""), UInt8(ascii: "'"): self.quote = self.quote ?? bytes[self.position]
            default: break
            }
            self.position += 1
        }
    }
}

extension ArraySlice<UInt8> {
    /// The end of a name decides whether it is a secret's, so only that much is read.
    private static let nameLimit = 64

    /// Returns the credential that the separator at an index introduces.
    fileprivate func credential(after index: Int) -> Range<Int>? {
        guard self[index] == UInt8(ascii: "=") || self[index] == UInt8(ascii: ":") else {
            return nil
        }
        let (before, rest) = (self[..<index], self[(index + 1)...])
        if self[index] == UInt8(ascii: "=") {
            // In `password= user=a`, the password is empty.
            let head = before.droppingLast(" \t")
            guard let lead = head.beforeSecretName, head.count == before.count || rest.first != UInt8(ascii: "=") else {
                return nil
            }
            let value = head.count == before.count ? rest : rest.dropping(" \t")
            let isInQuery = lead.last.map("?&".utf8.contains) == true
            return value.quotedValue ?? value.word.prefix { !isInQuery || $0 != UInt8(ascii: "&") }.indices
        }
        if rest.starts(with: "//".utf8) {
            return rest.dropFirst(2).userInfo
        }
        let head = before.droppingLast("\"'\\")
        guard let lead = head.beforeSecretName else {
            return nil
        }
        let value = rest.dropping(" \t")
        guard head.count == before.count else {
            return value.quotedValue
        }
        guard value.count < rest.count, lead.droppingLast(" \t+-#|").last ?? 0 < UInt8(ascii: " ") else {
            return lead.droppingLast(" ").last.map("{,".utf8.contains) == true ? value.quotedValue : nil
        }
        // A sentence such as `passwd: user unknown` is no assignment.
        let isAlone = { value.dropFirst(value.word.count).dropping(" \t").first.map("\r\n#".utf8.contains) ?? true }
        return value.quotedValue ?? (isAlone() ? value.word.indices : nil)
    }

    /// The text before the name with which it ends, or `nil` unless that is a secret's name.
    private var beforeSecretName: Self? {
        let length = self.suffix(Self.nameLimit).reversed().prefix { $0.isInName || "-.".utf8.contains($0) }.count
        return SecretNames.isSecret(String(decoding: self.suffix(length), as: UTF8.self)) ? self.dropLast(length) : nil
    }

    private var word: Self {
        self.prefix { $0 > UInt8(ascii: " ") && $0 != UInt8(ascii: "\"") }
    }

    private var quotedValue: Range<Int>? {
        // Inside JSON, the quotes are escaped.
        let start = self.dropFirst(self.first == UInt8(ascii: "\\") ? 1 : 0)
        guard let quote = start.first, "\"'".utf8.contains(quote) else {
            return nil
        }
        // Between plain quotes, an escaped one is part of the value.
        var isEscaped = false
        let value = start.dropFirst().prefix { byte in
            defer { isEscaped = !isEscaped && byte == UInt8(ascii: "\\") && start.count == self.count }
            return (byte != quote || isEscaped) && byte != UInt8(ascii: "\n")
        }
        return value.dropLast(value.last == UInt8(ascii: "\\") ? 1 : 0).indices
    }

    /// The password at the start of a URL's authority, or else the user, which may be a token.
    private var userInfo: Range<Int>? {
        let authority = self.prefix { $0 > UInt8(ascii: " ") && !"/\"".utf8.contains($0) }
        return authority.lastIndex(of: UInt8(ascii: "@")).map { end in
            (authority[..<end].firstIndex(of: UInt8(ascii: ":")).map { $0 + 1 } ?? authority.startIndex)..<end
        }
    }

    /// Whether a value is a switch, a placeholder, or the code that fetches the secret, which an approver must see.
    fileprivate var revealsNothing: Bool {
        // A name has capitals and digits, or else only small letters, unlike a password such as `$ecret1`.
        let name = self.dropFirst().prefix(while: \.isInName)
        let isName = name.allSatisfy { $0 < UInt8(ascii: "a") } || name.allSatisfy { $0 >= UInt8(ascii: "_") }
        let isVariable =
            self.first == UInt8(ascii: "$") && isName && name.first ?? 0 > UInt8(ascii: "9")
            && self.dropFirst(1 + name.count).first.map(";&|)'".utf8.contains) ?? true
        let isCounter = self.starts(with: "0;".utf8)
        return isVariable || isCounter || ["<secret", "<known", "${", "$("].contains { self.starts(with: $0.utf8) }
            || ["true", "false", "|", ">"].contains { self.elementsEqual($0.utf8) }
    }

    private func dropping(_ characters: String) -> Self {
        self.drop(while: characters.utf8.contains)
    }

    fileprivate func droppingLast(_ characters: String) -> Self {
        self.dropLast(self.reversed().prefix(while: characters.utf8.contains).count)
    }
}

extension UInt8 {
    fileprivate var isInName: Bool {
        (UInt8(ascii: "a")...UInt8(ascii: "z")).contains(self | 0x20) || self == UInt8(ascii: "_")
            || (UInt8(ascii: "0")...UInt8(ascii: "9")).contains(self)
    }
}
