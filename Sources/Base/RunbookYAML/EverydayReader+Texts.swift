// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunbookSource

/// Texts: plain and quoted ones on one line, and blocks.
extension EverydayReader {
    /// A text that ends on its line; the reader then stands right behind it.
    mutating func text(inFlow: Bool) throws(Unsure) -> YAMLScalar {
        switch self.byte {
        case UInt8(ascii: "'"): try self.quotedText(.singleQuoted)
        case UInt8(ascii: "\""): try self.quotedText(.doubleQuoted)
        default: try self.plainText(inFlow: inFlow)
        }
    }

    private func string(_ range: Range<Int>) -> String {
        unsafe String(decoding: UnsafeBufferPointer(rebasing: self.bytes[range]), as: UTF8.self)
    }

    // MARK: Plain

    private mutating func plainText(inFlow: Bool) throws(Unsure) -> YAMLScalar {
        guard self.mayBeginPlainText else { throw Unsure() }
        let start = self.position(self.index)
        var index = self.index
        // Blanks belong to a text only if more of it follows.
        var end = index
        scan: while true {
            let byte = self.byte(at: index)
            if byte.isOfWord {
                index += 1
                end = index
                continue
            }
            switch byte {
            case .lineFeed: break scan
            case .blank:
                index += 1
                if self.byte(at: index) == .hash { break scan }
                continue
            case .colon:
                switch self.byte(at: index + 1) {
                case .blank, .lineFeed: break scan
                case .comma, UInt8(ascii: "?"), UInt8(ascii: "["), UInt8(ascii: "]"), UInt8(ascii: "{"),
                    UInt8(ascii: "}"):
                    if inFlow { throw Unsure() }
                default: break
                }
            case .comma, UInt8(ascii: "["), UInt8(ascii: "]"), UInt8(ascii: "{"), UInt8(ascii: "}"):
                if inFlow { break scan }
            case UInt8(ascii: "?"):
                if inFlow { throw Unsure() }
            case .tab, .carriageReturn: throw Unsure()
            case 0x80..<0xC0: self.columnBase += 1
            default: break
            }
            index += 1
            end = index
        }
        self.index = end
        let span = self.span(from: start)
        // Nearly every scalar is its own map, and each copy of one that holds the file has to count that.
        let isASCII = span.end.column - start.column == end - start.offset
        return YAMLScalar(
            text: self.string(start.offset..<end),
            style: .plain,
            span: span,
            file: isASCII ? nil : self.file
        )
    }

    private var mayBeginPlainText: Bool {
        switch self.byte {
        case .blank, .tab, .lineFeed, .carriageReturn, .hash, .colon, .comma, .bar, .angle, UInt8(ascii: "?"),
            UInt8(ascii: "["), UInt8(ascii: "]"), UInt8(ascii: "{"), UInt8(ascii: "}"), UInt8(ascii: "&"),
            UInt8(ascii: "*"), UInt8(ascii: "!"), UInt8(ascii: "%"), UInt8(ascii: "@"), UInt8(ascii: "`"):
            return false
        case .dash:
            switch self.byte(at: self.index + 1) {
            case .blank, .tab, .lineFeed, .carriageReturn, .comma, UInt8(ascii: "["), UInt8(ascii: "]"),
                UInt8(ascii: "{"), UInt8(ascii: "}"):
                return false
            default: return true
            }
        default: return true
        }
    }

    // MARK: Quoted

    private mutating func quotedText(_ style: YAMLScalar.Style) throws(Unsure) -> YAMLScalar {
        let start = self.position(self.index)
        let quote = self.byte
        self.index += 1
        // What was read, once it is not what stands there.
        var text: [UInt8] = []
        var copied = self.index
        while true {
            let byte = self.byte
            if byte == .lineFeed || byte == .carriageReturn { throw Unsure() }
            let isEscape = quote == UInt8(ascii: "'") ? self.isAt(quote, times: 2) : byte == UInt8(ascii: "\\")
            if isEscape {
                unsafe text.append(contentsOf: self.bytes[copied..<self.index])
                text.append(try Self.meaning(ofEscaped: self.byte(at: self.index + 1)))
                self.index += 2
                copied = self.index
            } else if byte == quote {
                break
            } else {
                self.advance(over: byte)
            }
        }
        let rest = copied..<self.index
        self.index += 1
        if !text.isEmpty {
            unsafe text.append(contentsOf: self.bytes[rest])
        }
        return YAMLScalar(
            text: text.isEmpty ? self.string(rest) : String(decoding: text, as: UTF8.self),
            style: style,
            span: self.span(from: start),
            file: self.file
        )
    }

    /// Of the byte behind a backslash, or of the second of two single quotes.
    private static func meaning(ofEscaped byte: UInt8) throws(Unsure) -> UInt8 {
        switch byte {
        case UInt8(ascii: "'"), UInt8(ascii: "\""), UInt8(ascii: "\\"): byte
        case UInt8(ascii: "n"): .lineFeed
        case UInt8(ascii: "t"): .tab
        default: throw Unsure()
        }
    }

    // MARK: Blocks

    /// `|` or `>`, with the lines below it that are indented deeper than the collection that it is in, and the way to the next line.
    mutating func blockScalar(in column: Int) throws(Unsure) -> YAMLNode {
        let start = self.position(self.index)
        let isFolded = self.byte == .angle
        self.index += 1
        let endsWithLineFeed = self.byte != .dash
        if !endsWithLineFeed { self.index += 1 }
        guard self.byte == .lineFeed else { throw Unsure() }
        self.startLine()
        self.skipBlanks()
        let indentation = self.index - self.columnBase
        guard indentation > column, self.byte != .lineFeed, self.byte != .tab else { throw Unsure() }

        var text: [UInt8] = []
        var end = start
        var isLast = false
        while !isLast {
            // Lines that are indented deeper are not folded.
            if isFolded, self.byte == .blank || self.byte == .tab { throw Unsure() }
            end = try self.copyLine(to: &text) ?? end
            let lineEnds = self.skipEmptyLines(in: indentation)
            isLast = self.index - self.columnBase < indentation
            if isLast {
                if endsWithLineFeed { text.append(.lineFeed) }
            } else if isFolded, lineEnds == 1 {
                text.append(.blank)
            } else {
                text.append(contentsOf: repeatElement(.lineFeed, count: isFolded ? lineEnds - 1 : lineEnds))
            }
        }
        self.index = self.columnBase
        try self.goToContent()
        let span = SourceSpan(self.file.pathNumber, start: start, end: end)
        let style: YAMLScalar.Style = isFolded ? .folded : .literal
        return self.node(
            of: YAMLScalar(text: String(decoding: text, as: UTF8.self), style: style, span: span, file: self.file)
        )
    }

    /// Copies what is left of a line.
    ///
    /// - Returns: where its last visible character ends, if it has one.
    private mutating func copyLine(to text: inout [UInt8]) throws(Unsure) -> SourcePosition? {
        let start = self.index
        var end = start
        while self.byte != .lineFeed {
            let byte = self.byte
            if byte == .carriageReturn { throw Unsure() }
            self.advance(over: byte)
            if byte != .blank, byte != .tab { end = self.index }
        }
        unsafe text.append(contentsOf: self.bytes[start..<self.index])
        return end > start ? self.position(end) : nil
    }

    /// Goes from the end of a line to the next that is not empty, as far in as the block is indented.
    ///
    /// - Returns: how many lines ended on the way.
    private mutating func skipEmptyLines(in indentation: Int) -> Int {
        var lineEnds = 0
        while self.index < self.count, self.byte == .lineFeed {
            self.startLine()
            lineEnds += 1
            while self.byte == .blank, self.index - self.columnBase < indentation { self.index += 1 }
        }
        return lineEnds
    }
}
