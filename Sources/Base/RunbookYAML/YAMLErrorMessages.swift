// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunbookSource

/// Turns libyaml's errors into messages that an author can act on.
///
/// libyaml reports what its scanner expected, but the cause is often a line above. The surrounding source is used to
/// recognize a few common mistakes.
struct YAMLErrorMessages {
    /// The innermost collection that was open.
    struct Context {
        var start: SourcePosition
        var isMapping: Bool
        var isFlow: Bool
    }

    let file: SourceFile
    let innermost: Context?
    /// The position of the last key or scalar that was parsed.
    let lastText: SourceSpan?

    init(in file: SourceFile, innermost: Context?, lastText: SourceSpan?) {
        self.file = file
        self.innermost = innermost
        self.lastText = lastText
    }

    func diagnostic(for syntaxError: YAMLSyntaxError) -> Diagnostic {
        if let leftover = self.leftover(at: syntaxError) { return leftover }
        if let tab = self.tabIndent(at: syntaxError) { return tab }
        if let quote = self.quoteClosedByNext(syntaxError) { return quote }
        switch (syntaxError.problem, syntaxError.context) {
        case ("mapping values are not allowed in this context", _):
            return self.unexpectedColon(syntaxError)
        case ("did not find expected key", _):
            return self.unexpectedInMapping(syntaxError)
        case ("did not find expected '-' indicator", _):
            return self.unexpectedInList(syntaxError)
        case ("did not find expected ',' or ']'", _), ("did not find expected ',' or '}'", _):
            return self.unfinishedFlow(syntaxError)
        case ("did not find expected node content", _):
            return self.missingValue(syntaxError)
        case (_, "while scanning a quoted scalar"):
            return .quoteNotClosed(
                self.character(syntaxError.contextPlace),
                at: self.span(syntaxError.contextPlace, length: 1)
            )
        case ("could not find expected ':'", _):
            return self.missingColon(syntaxError)
        case (_, "while parsing a quoted scalar"):
            return .unknownEscape(self.escape(at: syntaxError.place), at: self.escapeSpan(at: syntaxError.place))
        case ("block sequence entries are not allowed in this context", _):
            return .listOnKeyLine(at: self.span(syntaxError.place, length: 1))
        case (_, "while scanning a block scalar"):
            return .blockHeader(self.character(syntaxError.contextPlace), at: self.restOfLine(syntaxError.place))
        case (_, "while scanning an alias") where syntaxError.place.offset > syntaxError.contextPlace.offset + 1:
            return .aliasOfPart(
                self.file.text(of: self.word(syntaxError.contextPlace)),
                at: self.word(syntaxError.contextPlace)
            )
        case ("found character that cannot start any token", _),
            (_, "while scanning an alias"), (_, "while scanning an anchor"), (_, "while scanning a directive"),
            ("mapping keys are not allowed in this context", _):
            let isNamed = syntaxError.context.hasSuffix("an alias") || syntaxError.context.hasSuffix("an anchor")
            let place = isNamed ? syntaxError.contextPlace : syntaxError.place
            return .cannotStartValue(self.character(place), at: self.span(place, length: 1))
        case ("found undefined tag handle", _), (_, "while scanning a tag"), (_, "while parsing a tag"):
            return .tag(self.word(syntaxError.contextPlace), in: self.file)
        case ("did not find expected <document start>", _):
            return .secondDocument(at: self.restOfLine(syntaxError.place))
        default:
            return .notYAML(syntaxError.problem, at: self.span(syntaxError.place, length: 1))
        }
    }
}

// MARK: Recognizing mistakes

extension YAMLErrorMessages {
    /// Detects a merge conflict marker or patch marker on or above the line.
    private func leftover(at syntaxError: YAMLSyntaxError) -> Diagnostic? {
        for number in [syntaxError.place.line, syntaxError.place.line - 1]
        where (1...self.file.lineCount).contains(number) {
            let range = self.trimmed(self.file.utf8Range(ofLine: number))
            let line = self.file.utf8[range]
            if ["<<<<<<< ", "=======", ">>>>>>> "].contains(where: { line.starts(with: $0.utf8) }) {
                return .mergeConflict(at: self.file.span(utf8Range: range))
            }
            // A patch marks lines in their first column.
            if line.starts(with: "+ ".utf8), range.lowerBound == self.file.utf8Range(ofLine: number).lowerBound {
                return .patchMark(at: self.file.span(utf8Range: range.lowerBound..<range.lowerBound + 1))
            }
        }
        return nil
    }

    /// Detects an unclosed quote, which ends at the next quote some lines below and has text directly after it.
    private func quoteClosedByNext(_ syntaxError: YAMLSyntaxError) -> Diagnostic? {
        guard let text = self.lastText, text.start.line < text.end.line, text.end.offset == syntaxError.place.offset
        else {
            return nil
        }
        let quote = self.character(text.start)
        return ["\"", "'"].contains(quote) ? .quoteNotClosed(quote, at: self.span(text.start, length: 1)) : nil
    }

    private func tabIndent(at syntaxError: YAMLSyntaxError) -> Diagnostic? {
        let line = self.file.utf8Range(ofLine: syntaxError.place.line)
        let blanks = self.file.utf8[line].prefix { $0 == 0x20 || $0 == 0x09 }
        guard let tab = blanks.firstIndex(of: 0x09), syntaxError.place.offset <= blanks.endIndex, !blanks.isEmpty else {
            return nil
        }
        // Count the other lines with tabs, so that they are not reported one by one.
        var others = 0
        let searched = 10_000
        for number in (syntaxError.place.line + 1)..<(syntaxError.place.line + searched)
        where number <= self.file.lineCount {
            others += self.file.utf8[self.file.utf8Range(ofLine: number)].first == 0x09 ? 1 : 0
        }
        return .tabIndent(at: self.file.span(utf8Range: tab..<blanks.endIndex), others: others)
    }

    private func unexpectedColon(_ syntaxError: YAMLSyntaxError) -> Diagnostic {
        let line = self.file.utf8Range(ofLine: syntaxError.place.line)
        let before = self.file.utf8[
            line.lowerBound..<max(line.lowerBound, min(syntaxError.place.offset, line.upperBound))
        ]
        if let colon = Self.separator(in: before) {
            let value = self.file.utf8[(colon + 1)...].firstIndex { $0 != 0x20 } ?? colon
            return .colonInValue(at: self.file.span(utf8Range: value..<line.upperBound))
        }
        let key = self.firstWord(ofLine: syntaxError.place.line)
        if let above = self.lineAbove(syntaxError.place.line) {
            let dashes = self.file.utf8[above].prefix { $0 == UInt8(ascii: "-") || $0 == 0x20 }
            let text = self.file.utf8[above].dropFirst(dashes.count)
            let isItem = dashes.contains(0x20)
            if !text.isEmpty, Self.separator(in: text) == nil, text.last != UInt8(ascii: ":") {
                let diagnostic = self.noColon(in: text.startIndex..<text.endIndex)
                // Below a plain-text item, this line is the one that is wrongly indented.
                if !isItem || text.contains(UInt8(ascii: ":")) { return diagnostic }
            }
        }
        return .indentation(self.file.text(of: key), at: key, mapping: nil)
    }

    private func unexpectedInMapping(_ syntaxError: YAMLSyntaxError) -> Diagnostic {
        let place = syntaxError.place
        let line = self.file.utf8Range(ofLine: place.line)
        let before = self.file.utf8[line.lowerBound..<max(line.lowerBound, min(place.offset, line.upperBound))]
        let character = self.character(place)
        if before.contains(where: { $0 != 0x20 && $0 != UInt8(ascii: "-") }) {
            return "]}".contains(character)
                ? .strayPunctuation(character, at: self.span(place, length: 1))
                : .textBehindValue(at: self.restOfLine(place), others: self.textBehindQuotes(below: place.line))
        }
        if character == ":" { return .keyIsMissing(at: self.span(place, length: 1)) }
        if character == "-", place.column == syntaxError.contextPlace.column {
            return .itemAmongKeys(at: self.restOfLine(place), mapping: self.span(syntaxError.contextPlace, length: 1))
        }
        let key = self.firstWord(ofLine: place.line)
        return .indentation(self.file.text(of: key), at: key, mapping: self.enclosing(syntaxError))
    }

    /// Finds the same mistake in later keys, so that they are not reported one by one.
    private func textBehindQuotes(below line: Int) -> [SourceSpan] {
        let most = 8
        var found: [SourceSpan] = []
        let column = self.firstWord(ofLine: line).start.column
        for number in (line + 1)..<(line + 1_000) where number <= self.file.lineCount && found.count < most {
            let text = self.file.utf8[self.trimmed(self.file.utf8Range(ofLine: number))]
            guard !text.isEmpty, self.firstWord(ofLine: number).start.column == column else {
                return found
            }
            guard let colon = Self.separator(in: text),
                let start = text[(colon + 1)...].firstIndex(where: { $0 != 0x20 }), [0x22, 0x27].contains(text[start]),
                let end = text[(start + 1)...].firstIndex(of: text[start]),
                let rest = text[(end + 1)...].firstIndex(where: { $0 != 0x20 }), rest > end + 1,
                text[rest] != UInt8(ascii: "#")
            else { continue }
            found.append(self.file.span(utf8Range: rest..<text.endIndex))
        }
        return found
    }

    private func unexpectedInList(_ syntaxError: YAMLSyntaxError) -> Diagnostic {
        let key = self.firstWord(ofLine: syntaxError.place.line)
        let line = self.file.utf8Range(ofLine: syntaxError.place.line)
        guard syntaxError.place.offset <= key.start.offset, !line.isEmpty else {
            return .textBehindValue(at: self.restOfLine(syntaxError.place))
        }
        if syntaxError.place.column == syntaxError.contextPlace.column {
            return .keyAmongItems(
                self.file.text(of: key),
                at: key,
                list: self.span(syntaxError.contextPlace, length: 1)
            )
        }
        return .indentation(self.file.text(of: key), at: key, mapping: self.enclosing(syntaxError))
    }

    private func unfinishedFlow(_ syntaxError: YAMLSyntaxError) -> Diagnostic {
        let isList = syntaxError.problem.hasSuffix("']'")
        let opening = self.span(syntaxError.contextPlace, length: 1)
        let isAtEnd = syntaxError.place.offset >= self.file.utf8.count
        if isAtEnd || syntaxError.place.line > syntaxError.contextPlace.line {
            return .bracketNotClosed(
                isList ? "[" : "{",
                at: opening,
                end: isAtEnd ? nil : self.firstWord(ofLine: syntaxError.place.line)
            )
        }
        let before = self.file.utf8[syntaxError.contextPlace.offset..<syntaxError.place.offset]
        return .separatorMissing(
            isList ? "]" : "}",
            at: self.span(syntaxError.place, length: 1),
            opening: opening,
            isExpression: before.last == UInt8(ascii: "$")
        )
    }

    private func missingValue(_ syntaxError: YAMLSyntaxError) -> Diagnostic {
        guard syntaxError.place.offset < self.file.utf8.count else {
            guard let open = self.innermost, open.isFlow else {
                return .notYAML("the file ends where a value should be", at: self.span(syntaxError.place, length: 0))
            }
            return .bracketNotClosed(open.isMapping ? "{" : "[", at: self.span(open.start, length: 1), end: nil)
        }
        let character = self.character(syntaxError.place)
        let span = self.span(syntaxError.place, length: 1)
        return character == ":" ? .keyIsMissing(at: span) : .strayPunctuation(character, at: span)
    }

    private func missingColon(_ syntaxError: YAMLSyntaxError) -> Diagnostic {
        let line = self.file.utf8Range(ofLine: syntaxError.contextPlace.line)
        let start = min(syntaxError.contextPlace.offset, line.upperBound)
        return self.noColon(in: start..<line.upperBound)
    }

    /// Reports a line that should be a key and a value but has no colon.
    private func noColon(in range: Range<Int>) -> Diagnostic {
        let span = self.file.span(utf8Range: range)
        let text = self.file.text(of: span)
        if let colon = text.firstIndex(of: ":"), colon != text.startIndex, text[..<colon].allSatisfy(\.isNameCharacter)
        {
            return .spaceIsMissing(text, name: String(text[..<colon]), at: span)
        }
        return .colonIsMissing(text, at: span)
    }
}

// MARK: Positions

extension YAMLErrorMessages {
    private func span(_ place: SourcePosition, length: Int) -> SourceSpan {
        var end = place.offset
        for _ in 0..<length where end < self.file.utf8.count {
            repeat { end += 1 } while end < self.file.utf8.count && self.file.utf8[end] & 0b1100_0000 == 0b1000_0000
        }
        return self.file.span(utf8Range: place.offset..<end)
    }

    private func character(_ place: SourcePosition) -> String { self.file.text(of: self.span(place, length: 1)) }

    private func restOfLine(_ place: SourcePosition) -> SourceSpan {
        let line = self.file.utf8Range(ofLine: place.line)
        let start = min(max(place.offset, line.lowerBound), line.upperBound)
        let blanks = self.file.utf8[start..<line.upperBound].reversed().prefix { $0 == 0x20 || $0 == 0x09 }.count
        return self.file.span(utf8Range: start..<line.upperBound - blanks)
    }

    private func word(_ place: SourcePosition) -> SourceSpan {
        let rest = self.restOfLine(place).utf8Range
        let end = self.file.utf8[rest].firstIndex { $0 == 0x20 || $0 == 0x09 } ?? rest.upperBound
        return self.file.span(utf8Range: rest.lowerBound..<end)
    }

    /// Returns a line's key without the colon, or else its first word.
    private func firstWord(ofLine line: Int) -> SourceSpan {
        let range = self.trimmed(self.file.utf8Range(ofLine: line))
        let text = self.file.utf8[range]
        let end = text.firstIndex { $0 == UInt8(ascii: ":") || $0 == 0x20 || $0 == 0x09 } ?? range.upperBound
        return self.file.span(utf8Range: range.lowerBound..<max(end, min(range.lowerBound + 1, range.upperBound)))
    }

    /// Returns the nearest line above that has content.
    private func lineAbove(_ line: Int) -> Range<Int>? {
        let searched = 100
        for number in stride(from: line - 1, through: max(1, line - searched), by: -1) where number >= 1 {
            let range = self.trimmed(self.file.utf8Range(ofLine: number))
            if !range.isEmpty, self.file.utf8[range.lowerBound] != UInt8(ascii: "#") { return range }
        }
        return nil
    }

    private func trimmed(_ range: Range<Int>) -> Range<Int> {
        let text = self.file.utf8[range]
        guard let first = text.firstIndex(where: { $0 != 0x20 && $0 != 0x09 }) else {
            return range.upperBound..<range.upperBound
        }
        let last = text.lastIndex { $0 != 0x20 && $0 != 0x09 } ?? first
        return first..<last + 1
    }

    /// Returns the collection that the author probably meant to continue, which is the nearest one with a known start.
    private func enclosing(_ syntaxError: YAMLSyntaxError) -> SourceSpan? {
        guard syntaxError.contextPlace.offset < syntaxError.place.offset else { return nil }
        return self.span(syntaxError.contextPlace, length: 1)
    }

    /// The first `: ` outside quotes.
    private static func separator(in bytes: ArraySlice<UInt8>) -> Int? {
        var quote: UInt8?
        var previous: UInt8 = 0x20
        for index in bytes.indices {
            let byte = bytes[index]
            if byte == quote {
                quote = nil
            } else if quote == nil {
                if byte == 0x22 || byte == 0x27, previous == 0x20 { quote = byte }
                if byte == UInt8(ascii: ":"), index + 1 < bytes.endIndex, bytes[index + 1] == 0x20 { return index }
                if byte == UInt8(ascii: "#"), previous == 0x20 { return nil }
            }
            previous = byte
        }
        return nil
    }

    /// Returns the range of an escape.
    ///
    /// libyaml points at the backslash, or at the digits after `\x`.
    private func escapeSpan(at place: SourcePosition) -> SourceSpan {
        var start = place.offset
        if start < self.file.utf8.count, self.file.utf8[start] != 0x5C {
            start = max(0, start - 2)
        }
        return self.span(self.file.position(atUTF8Offset: start), length: 2)
    }

    private func escape(at place: SourcePosition) -> String { self.file.text(of: self.escapeSpan(at: place)) }
}

extension Character {
    fileprivate var isNameCharacter: Bool {
        self.isLetter || self.isNumber || self == "_" || self == "-" || self == "."
    }
}
