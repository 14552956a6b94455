// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// Reads words, with their quotes and expansions.
extension ShellReader {
    private struct Builder {
        private var text: [UInt8] = []
        private var parts: [ShellWord.Part] = []
        /// The start of the text that is in no part yet.
        private var start = 0
        private var isQuoted = false

        mutating func add(_ bytes: ArraySlice<UInt8>, isQuoted: Bool) {
            if isQuoted != self.isQuoted {
                self.endText()
                self.isQuoted = isQuoted
            }
            self.text += bytes
        }

        mutating func add(_ part: ShellWord.Part, written: ArraySlice<UInt8>) {
            self.endText()
            self.parts.append(part)
            self.text += written
            self.start = self.text.count
        }

        mutating func word(at range: Range<Int>) -> ShellWord {
            self.endText()
            return ShellWord(text: String(decoding: self.text, as: UTF8.self), parts: self.parts, range: range)
        }

        private mutating func endText() {
            if self.start < self.text.count {
                self.parts.append(
                    .text(String(decoding: self.text[self.start...], as: UTF8.self), isQuoted: self.isQuoted)
                )
                self.start = self.text.count
            }
        }
    }

    /// The most bytes in which the end of `((…))` is sought.
    private static let arithmeticLimit = 1_024

    static func endsWord(_ byte: UInt8) -> Bool {
        switch Unicode.Scalar(byte) {
        case " ", "\t", "\r", "\n", ";", "&", "|", "(", ")", "<", ">": true
        default: false
        }
    }

    private static func isSpecial(_ byte: UInt8) -> Bool {
        switch Unicode.Scalar(byte) {
        case "\\", "'", "\"", "$", "`": true
        default: false
        }
    }

    var isAtProcessSubstitution: Bool { self.isAt("<(") || self.isAt(">(") }

    /// Returns `nil` at an operator, a blank or the end.
    mutating func readWord() -> ShellWord? {
        let start = self.position
        var word = Builder()
        while let next = self.current {
            if Self.isSpecial(self.bytes[self.position]) {
                self.readSpecial(into: &word, isQuoted: false)
            } else if !Self.endsWord(self.bytes[self.position]) {
                let from = self.position
                self.skip { !Self.endsWord($0) && !Self.isSpecial($0) }
                word.add(self.bytes[from..<self.position], isQuoted: false)
            } else if self.isAtProcessSubstitution
                || next == "(" && self.position > start && "=@!+*?".utf8.contains(self.bytes[self.position - 1])
            {
                self.readExpansion(into: &word, isQuoted: false)
            } else {
                break
            }
        }
        return self.position > start ? word.word(at: self.range(start, self.position)) : nil
    }

    /// Reads all bytes as the text of a here-document.
    mutating func readExpandedText() -> ShellWord {
        var word = Builder()
        while self.current != nil {
            self.readQuotedPiece(into: &word, escapes: "$`\\")
        }
        return word.word(at: self.range(0, self.position))
    }

    // MARK: Quotes

    private mutating func readSpecial(into word: inout Builder, isQuoted: Bool) {
        let start = self.position
        if self.take("\\\n") {
            return
        } else if self.take("\\") {
            self.position = min(self.position + 1, self.bytes.count)
            word.add(self.bytes[start + 1..<self.position], isQuoted: true)
        } else if self.take("'") {
            self.skip { $0 != UInt8(ascii: "'") }
            word.add(self.bytes[start + 1..<self.position], isQuoted: true)
            self.close("'", openedAt: start)
        } else if self.take("\"") || self.take("$\"") {
            while let next = self.current, next != "\"" {
                self.readQuotedPiece(into: &word, escapes: "$`\\\"")
            }
            self.close("\"", openedAt: start)
        } else if !isQuoted, self.take("$'") {
            while let next = self.current, next != "'" {
                let isEscaped = self.position + 1 < self.bytes.count && self.take("\\")
                let control: UInt8? = !isEscaped ? nil : self.current == "n" ? 0x0A : self.current == "t" ? 0x09 : nil
                word.add([control ?? self.bytes[self.position]], isQuoted: true)
                self.position += 1
            }
            self.close("'", openedAt: start)
        } else {
            self.readExpansion(into: &word, isQuoted: isQuoted)
        }
    }

    private mutating func close(_ quote: StaticString, openedAt start: Int) {
        if !self.take(quote) {
            self.stop(.unclosedQuote(self.offset + start))
        }
    }

    /// Reads an expansion, an escaped character or a run of text, as between double quotes.
    private mutating func readQuotedPiece(into word: inout Builder, escapes: String) {
        if self.current == "$" || self.current == "`" {
            self.readExpansion(into: &word, isQuoted: true)
        } else if !self.take("\\\n") {
            if self.current == "\\", self.position + 1 < self.bytes.count,
                escapes.utf8.contains(self.bytes[self.position + 1])
            {
                self.position += 1
            }
            let start = self.position
            self.position += 1
            self.skip { !Self.isSpecial($0) }
            word.add(self.bytes[start..<self.position], isQuoted: true)
        }
    }

    // MARK: Expansions

    private mutating func readExpansion(into word: inout Builder, isQuoted: Bool) {
        let (start, count) = (self.position, self.substitutions.count)
        let name = self.readVariable()
        guard name != nil || self.skipExpansion(isQuoted: isQuoted) else {
            self.position += 1
            word.add(self.bytes[start..<self.position], isQuoted: isQuoted)
            return
        }
        let part: ShellWord.Part =
            if let name {
                .variable(name, isQuoted: isQuoted)
            } else {
                self.substitutions.count > count ? .output : .computed(self.text(start..<self.position))
            }
        word.add(part, written: self.bytes[start..<self.position])
    }

    private mutating func readVariable() -> String? {
        let start = self.position
        let isBraced = self.take("${")
        if isBraced || self.take("$") {
            let first = self.position
            self.skip(while: \.isInName)
            if !isBraced, self.position > first, self.bytes[first].isDigit {
                self.position = first + 1
            }
            let name = first..<self.position
            if !name.isEmpty, !isBraced || self.take("}") {
                return self.text(name)
            }
        }
        self.position = start
        return nil
    }

    /// Returns `false` at a `$` that stands for itself.
    private mutating func skipExpansion(isQuoted: Bool) -> Bool {
        let start = self.position
        if self.take("${{") {
            // The value of a runbook's expression, which has its own quotes.
            while self.current != nil, !self.take("}}") {
                self.position += 1
            }
        } else if self.take("${") {
            self.skipText(through: "}", isQuoted: isQuoted)
        } else if self.take("`") {
            self.readBackquoted(isQuoted: isQuoted)
        } else if self.take("(") {
            // An array or an extended pattern.
            self.skipText(through: ")", isQuoted: false)
        } else {
            self.position += 1
            if self.bytes[start] == UInt8(ascii: "$"), self.skipArithmetic() {
                return true
            } else if self.take("(") {
                let list = self.readList(closedBy: ")")
                self.substitutions += list
            } else if let next = self.current, "?#@*!$-".unicodeScalars.contains(next) {
                self.position += 1
            } else {
                self.position = start
            }
        }
        return self.position > start
    }

    /// Skips text in which only the substitutions are commands.
    private mutating func skipText(through closer: Unicode.Scalar, isQuoted: Bool) {
        guard self.descend() else {
            return
        }
        defer { self.depth -= 1 }
        var ignored = Builder()
        while let next = self.current {
            if Self.isSpecial(self.bytes[self.position]), !(isQuoted && next == "'") {
                self.readSpecial(into: &ignored, isQuoted: isQuoted)
                continue
            }
            self.position += 1
            if next == closer {
                return
            } else if next == "(", closer == ")" {
                self.skipText(through: ")", isQuoted: isQuoted)
            } else if next == "#", closer == ")", !isQuoted, Self.endsWord(self.bytes[self.position - 2]) {
                self.skip { $0 != UInt8(ascii: "\n") }
            }
        }
    }

    /// Skips `((…))`, unless the parentheses close separately, as those of two subshells do.
    mutating func skipArithmetic() -> Bool {
        guard self.isAt("((") else {
            return false
        }
        var (open, end) = (1, self.position + 2)
        while open > 0, end < min(self.position + Self.arithmeticLimit, self.bytes.count) {
            open += self.bytes[end] == UInt8(ascii: "(") ? 1 : self.bytes[end] == UInt8(ascii: ")") ? -1 : 0
            end += 1
        }
        guard open == 0, end < self.bytes.count, self.bytes[end] == UInt8(ascii: ")") else {
            return false
        }
        self.position += 1
        self.skipText(through: ")", isQuoted: true)
        return true
    }

    private mutating func readBackquoted(isQuoted: Bool) {
        let start = self.position
        var text: [UInt8] = []
        while self.current != nil, !self.take("`") {
            if self.isAt("\\`") || self.isAt("\\\\") || self.isAt("\\$") || isQuoted && self.isAt("\\\"") {
                self.position += 1
            }
            text.append(self.bytes[self.position])
            self.position += 1
        }
        var inner = ShellReader(bytes: text, offset: self.offset + start, depth: self.depth)
        self.substitutions += inner.readList(closedBy: nil)
        self.adoptLimit(of: inner)
    }
}
