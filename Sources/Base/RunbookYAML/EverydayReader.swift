// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunbookSource

/// Reads the YAML that nearly every runbook is written in, several times as fast as libyaml does.
///
/// It knows no mistakes and nothing rare: at the first thing that it is not sure of it gives up, and libyaml reads the file from its
/// beginning. What it does read is what libyaml would have given, node for node and place for place; tests hold the two against one
/// another.
///
/// It reads mappings and lists in blocks, flow collections and texts that end on their line, and the usual block scalars. It gives up at
/// anchors, tags, keys that are given twice, texts and flow collections of several lines, tabs between values and the like.
@safe struct EverydayReader: ~Copyable {
    /// Says that somebody else has to read the file.
    struct Unsure: Error {}

    let file: SourceFile
    let bytes: UnsafeBufferPointer<UInt8>
    let count: Int
    private let limits: YAMLLimits

    /// Where the next byte is read.
    var index = 0
    var line = 1
    /// The offset from which columns count: of the line's first byte, and moved on by every byte that begins no scalar.
    var columnBase = 0
    /// How far the line is indented on which a block goes on; -1 at the end of the file.
    private var indentation = -1

    private var depth = 0
    private var nodeCount = 0
    /// What is inside of the open lists, and of the open mappings, those of the innermost one last.
    private var openNodes = MovingStack<YAMLNode>()
    private var openPairs = MovingStack<YAMLPair>()

    /// The bytes must be the file's, and stay where they are as long as the reader lives.
    init(reading bytes: UnsafeBufferPointer<UInt8>, of file: SourceFile, limits: YAMLLimits) {
        unsafe self.bytes = bytes
        self.count = bytes.count
        self.file = file
        self.limits = limits
    }

    /// The tree of the whole file.
    mutating func read() throws(Unsure) -> YAMLNode {
        // What libyaml makes of a last line without an end has corners of its own.
        guard !self.file.hasByteOrderMark, self.count > 0, self.byte(at: self.count - 1) == .lineFeed else {
            throw Unsure()
        }
        try self.goToContent()
        if self.indentation == 0, self.startsDocument {
            self.index += 3
            try self.endLine()
        }
        guard self.indentation == 0 else { throw Unsure() }
        let root = try self.block()
        guard self.indentation < 0, self.nodeCount <= self.limits.nodes(inFileOf: self.count) else {
            throw Unsure()
        }
        return root
    }
}

// MARK: Bytes and lines

extension EverydayReader {
    /// The byte at an offset; behind the end of the file comes another end of a line.
    func byte(at offset: Int) -> UInt8 {
        offset < self.count ? unsafe self.bytes[offset] : .lineFeed
    }

    var byte: UInt8 { self.byte(at: self.index) }

    func position(_ offset: Int) -> SourcePosition {
        SourcePosition(line: self.line, column: offset - self.columnBase + 1, offset: offset)
    }

    func span(from start: SourcePosition) -> SourceSpan {
        SourceSpan(self.file.pathNumber, start: start, end: self.position(self.index))
    }

    /// Passes a byte of a text.
    mutating func advance(over byte: UInt8) {
        self.index += 1
        if byte & 0b1100_0000 == 0b1000_0000 { self.columnBase += 1 }
    }

    mutating func startLine() {
        self.index += 1
        self.line += 1
        self.columnBase = self.index
    }

    mutating func skipBlanks() {
        while self.byte == .blank { self.index += 1 }
    }

    /// A carriage return ends it, too, and what stands behind that counts.
    private mutating func skipComment() {
        while self.byte != .lineFeed, self.byte != .carriageReturn { self.index += 1 }
    }

    /// Whether only a comment follows on the line; the reader then stands at its end.
    mutating func isAtLineEnd() -> Bool {
        self.skipBlanks()
        if self.byte == .hash, self.index > self.columnBase, self.byte(at: self.index - 1) == .blank {
            self.skipComment()
        }
        return self.byte == .lineFeed
    }

    /// Goes from behind a value to the next line that says something.
    mutating func endLine() throws(Unsure) {
        guard self.isAtLineEnd() else { throw Unsure() }
        try self.goToContent()
    }

    /// Goes to the first line that says something, from the end or the beginning of one.
    mutating func goToContent() throws(Unsure) {
        while self.index < self.count {
            if self.byte == .lineFeed {
                self.startLine()
                continue
            }
            let start = self.index
            self.skipBlanks()
            switch self.byte {
            case .lineFeed: continue
            case .hash: self.skipComment()
            case .tab, .carriageReturn, UInt8(ascii: "%"): throw Unsure()
            default:
                self.indentation = self.index - start
                // A second document, or the end of this one.
                if self.indentation == 0, self.line > 1 && self.startsDocument || self.endsDocument { throw Unsure() }
                return
            }
        }
        self.indentation = -1
    }

    func isAt(_ byte: UInt8, times count: Int) -> Bool {
        (0..<count).allSatisfy { self.byte(at: self.index + $0) == byte }
    }

    private var startsDocument: Bool { self.isAt(.dash, times: 3) }

    private var endsDocument: Bool { self.isAt(UInt8(ascii: "."), times: 3) }
}

// MARK: Blocks

extension EverydayReader {
    /// Whether a `-` that begins an item stands here.
    private var isAtItem: Bool {
        self.byte == .dash && (self.byte(at: self.index + 1) == .blank || self.byte(at: self.index + 1) == .lineFeed)
    }

    /// The value that begins here, on a line of its own or behind a `-`.
    private mutating func block() throws(Unsure) -> YAMLNode {
        if self.isAtItem { return try self.list() }
        let node: YAMLNode
        if self.beginsFlowCollection {
            node = try self.flowCollection()
        } else {
            let column = self.index - self.columnBase
            let scalar = try self.text(inFlow: false)
            if self.byte == .colon { return try self.mapping(at: column, first: scalar) }
            node = self.node(of: scalar)
        }
        try self.endLine()
        return node
    }

    private mutating func list() throws(Unsure) -> YAMLNode {
        let column = self.index - self.columnBase
        let start = self.position(self.index)
        let first = self.openNodes.count
        var end = start
        try self.enter()
        repeat {
            self.index += 1
            let behindDash = self.position(self.index)
            let node: YAMLNode
            if self.isAtLineEnd() {
                try self.goToContent()
                node = self.indentation > column ? try self.block() : self.nothing(at: behindDash)
            } else if self.byte == .bar || self.byte == .angle {
                node = try self.blockScalar(in: column)
            } else {
                node = try self.block()
            }
            end = node.span.end
            self.openNodes.push(node)
        } while self.indentation == column && self.isAtItem
        self.depth -= 1
        return YAMLNode(
            kind: .sequence(self.openNodes.pop(from: first)),
            span: SourceSpan(self.file.pathNumber, start: start, end: end)
        )
    }

    /// A mapping whose first key has been read, up to its colon.
    private mutating func mapping(at column: Int, first key: YAMLScalar) throws(Unsure) -> YAMLNode {
        let start = key.span.start
        let first = self.openPairs.count
        var end = start
        var key = key
        try self.enter()
        while true {
            try self.checkKey(key, among: first)
            self.index += 1
            guard self.byte == .blank || self.byte == .lineFeed else { throw Unsure() }
            let node = try self.value(in: column)
            end = node.span.end
            self.openPairs.push(YAMLPair(key: key, value: node))
            guard self.indentation == column else { break }
            guard !self.isAtItem else { throw Unsure() }
            key = try self.text(inFlow: false)
            guard self.byte == .colon else { throw Unsure() }
        }
        // Deeper lines are a mistake, or more of the last text.
        guard self.indentation < column else { throw Unsure() }
        self.depth -= 1
        return YAMLNode(
            kind: .mapping(self.openPairs.pop(from: first)),
            span: SourceSpan(self.file.pathNumber, start: start, end: end)
        )
    }

    /// What stands behind the colon of a mapping's key, and the way to the next line.
    private mutating func value(in column: Int) throws(Unsure) -> YAMLNode {
        let behindColon = self.position(self.index)
        if self.isAtLineEnd() {
            try self.goToContent()
            if self.indentation > column { return try self.block() }
            // A list may stand as far left as the key that it belongs to.
            return self.indentation == column && self.isAtItem ? try self.list() : self.nothing(at: behindColon)
        }
        if self.byte == .bar || self.byte == .angle { return try self.blockScalar(in: column) }
        guard !self.isAtItem else { throw Unsure() }
        let node = self.beginsFlowCollection ? try self.flowCollection() : self.node(of: try self.text(inFlow: false))
        try self.endLine()
        return node
    }

    /// Keys that mean something, are missing or are given twice are for others to judge.
    func checkKey(_ key: YAMLScalar, among first: Int) throws(Unsure) {
        guard !key.text.isEmpty, key.text != "<<", self.index - key.span.start.offset <= Self.longestKey,
            self.openPairs.count - first < Self.mostKeys, !self.openPairs.hasKey(key.text, from: first)
        else { throw Unsure() }
    }

    /// libyaml does not take much longer texts for keys.
    private static var longestKey: Int { 1_000 }
    /// In a mapping of more keys, looking for each among the others would take long.
    private static var mostKeys: Int { 64 }

    mutating func enter() throws(Unsure) {
        self.depth += 1
        self.nodeCount += 1
        guard self.depth <= self.limits.depth else { throw Unsure() }
    }

    mutating func node(of scalar: YAMLScalar) -> YAMLNode {
        self.nodeCount += 1
        return YAMLNode(scalar)
    }

    /// A value that is left out.
    private mutating func nothing(at place: SourcePosition) -> YAMLNode {
        let span = SourceSpan(self.file.pathNumber, start: place, end: place)
        return self.node(of: YAMLScalar(text: "", style: .plain, span: span, file: self.file))
    }
}

// MARK: Flow collections

extension EverydayReader {
    private var beginsFlowCollection: Bool { self.byte == UInt8(ascii: "[") || self.byte == UInt8(ascii: "{") }

    private mutating func flowCollection() throws(Unsure) -> YAMLNode {
        let start = self.position(self.index)
        let isMapping = self.byte == UInt8(ascii: "{")
        let closing = isMapping ? UInt8(ascii: "}") : UInt8(ascii: "]")
        let firstNode = self.openNodes.count
        let firstPair = self.openPairs.count
        try self.enter()
        self.index += 1
        self.skipBlanks()
        while self.byte != closing {
            if isMapping {
                let key = try self.text(inFlow: true)
                try self.checkKey(key, among: firstPair)
                guard self.byte == .colon, self.byte(at: self.index + 1) == .blank else { throw Unsure() }
                self.index += 1
                self.skipBlanks()
                self.openPairs.push(YAMLPair(key: key, value: try self.flowValue()))
            } else {
                self.openNodes.push(try self.flowValue())
            }
            self.skipBlanks()
            if self.byte == .comma {
                self.index += 1
                self.skipBlanks()
            } else if self.byte != closing {
                throw Unsure()
            }
        }
        self.index += 1
        self.depth -= 1
        let kind: YAMLNode.Kind =
            isMapping ? .mapping(self.openPairs.pop(from: firstPair)) : .sequence(self.openNodes.pop(from: firstNode))
        return YAMLNode(kind: kind, span: self.span(from: start))
    }

    private mutating func flowValue() throws(Unsure) -> YAMLNode {
        self.beginsFlowCollection ? try self.flowCollection() : self.node(of: try self.text(inFlow: true))
    }
}

extension UInt8 {
    static var tab: UInt8 { 0x09 }
    static var lineFeed: UInt8 { 0x0A }
    static var carriageReturn: UInt8 { 0x0D }
    static var blank: UInt8 { 0x20 }
    static var hash: UInt8 { UInt8(ascii: "#") }
    static var dash: UInt8 { UInt8(ascii: "-") }
    static var colon: UInt8 { UInt8(ascii: ":") }
    static var comma: UInt8 { UInt8(ascii: ",") }
    static var bar: UInt8 { UInt8(ascii: "|") }
    static var angle: UInt8 { UInt8(ascii: ">") }

    /// Whether it is a letter, a digit, `_`, `-`, `.` or `/`: nearly all bytes of texts are.
    var isOfWord: Bool {
        (self | 0x20) &- 0x61 < 26 || self &- 0x2D < 13 || self == 0x5F
    }
}
