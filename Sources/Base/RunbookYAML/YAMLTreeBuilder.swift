// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunbookSource

/// Builds the tree from parser events, and rejects the YAML features that are not allowed.
struct YAMLTreeBuilder {
    let file: SourceFile
    let features: YAMLFeatures
    let limits: YAMLLimits
    private(set) var diagnostics: [Diagnostic]

    private var open: [YAMLFrame] = []
    /// The contents of the open lists and mappings, with the innermost last.
    private var openNodes: [YAMLNode] = []
    private var openPairs: [YAMLPair] = []
    private var root: YAMLNode?
    private var anchors: [String: Anchored] = [:]
    private var nodes = 0
    private let nodeLimit: Int
    private var hasTooManyAliases = false
    /// The position of the last key or scalar.
    private var lastText: SourceSpan?

    /// An anchored value that aliases can refer to.
    private struct Anchored {
        let node: YAMLNode
        /// The number of values that it expands to.
        let weight: Int
    }

    init(file: SourceFile, features: YAMLFeatures, limits: YAMLLimits, diagnostics: [Diagnostic]) {
        self.file = file
        self.features = features
        self.limits = limits
        self.nodeLimit = limits.nodes(inFileOf: file.utf8.count)
        self.diagnostics = diagnostics
    }

    /// The tree, or nil when reading had to stop.
    mutating func read(from reader: consuming YAMLEventReader) -> YAMLNode? {
        do {
            while try self.handle(try reader.next()) {}
        } catch {
            let troubles = YAMLErrorMessages(
                in: self.file,
                innermost: self.open.last?.asContext,
                lastText: self.lastText
            )
            self.report(troubles.diagnostic(for: error))
            return nil
        }
        guard self.open.isEmpty else { return nil }
        if self.root == nil, !self.diagnostics.hasErrors {
            self.report(.emptyFile(self.file))
        }
        return self.root
    }

    /// Handles one event, and returns whether to continue.
    private mutating func handle(_ event: YAMLEvent) throws(YAMLSyntaxError) -> Bool {
        switch event.kind {
        case .streamStart, .documentStart:
            return true
        case .streamEnd:
            return false
        case .documentEnd:
            self.checkRest(behind: event.end)
            return false
        case .alias(let anchor):
            self.expand(anchor, event)
        case .scalar(let text, let style, let properties):
            self.addScalar(text, style, properties, event)
        case .sequenceStart(let isFlow, let properties), .mappingStart(let isFlow, let properties):
            guard self.open.count < self.limits.depth else {
                self.report(.nestedTooDeep(limit: self.limits.depth, at: self.span(event.start, event.start)))
                return false
            }
            var isMapping = false
            if case .mappingStart = event.kind { isMapping = true }
            let start = self.contentStart(event, properties)
            self.open.append(
                YAMLFrame(
                    isMapping: isMapping,
                    isFlow: isFlow,
                    anchor: properties.anchor,
                    start: start,
                    first: isMapping ? self.openPairs.count : self.openNodes.count
                )
            )
        case .collectionEnd:
            self.close(event)
        }
        if let frame = self.open.last, frame.isMapping, self.openPairs.count - frame.first > self.limits.keys {
            self.report(.tooManyKeys(limit: self.limits.keys, at: self.span(event.start, event.end)))
            return false
        }
        guard self.nodes <= self.nodeLimit else {
            self.report(.tooManyValues(limit: self.nodeLimit, at: self.span(event.start, event.end)))
            return false
        }
        return true
    }

    private mutating func report(_ diagnostic: Diagnostic) {
        guard self.diagnostics.count < self.limits.diagnostics else { return }
        self.diagnostics.append(diagnostic)
    }

    private func span(_ start: SourcePosition, _ end: SourcePosition) -> SourceSpan {
        SourceSpan(self.file.pathNumber, start: start, end: end)
    }
}

// MARK: Values

extension YAMLTreeBuilder {
    private mutating func addScalar(
        _ text: String,
        _ style: YAMLScalar.Style,
        _ properties: YAMLEvent.Properties,
        _ event: YAMLEvent
    ) {
        let start = self.contentStart(event, properties)
        let end = style == .literal || style == .folded ? self.trimmed(event.end, from: start) : event.end
        let span = self.span(start, end)
        self.lastText = span
        let scalar = YAMLScalar(text: text, style: style, span: span, file: self.file)
        if self.isAtKey {
            self.takeKey(scalar, properties)
            return
        }
        let node = YAMLNode(kind: .scalar(scalar), span: span)
        if let anchor = properties.anchor {
            self.anchors[anchor] = Anchored(node: node, weight: 1)
        }
        self.nodes += 1
        // Distinguish an empty document from one that contains only `null`.
        guard !self.open.isEmpty || style != .plain || !text.isEmpty else { return }
        self.add(node, weight: 1, end: end)
    }

    private mutating func close(_ event: YAMLEvent) {
        guard let frame = self.open.popLast() else { return }
        // libyaml ends a block collection where the next token starts, which may be far below.
        let end = frame.isFlow ? event.end : max(frame.lastEnd, frame.start)
        let kind: YAMLNode.Kind =
            frame.isMapping ? .mapping(self.takePairs(of: frame)) : .sequence(self.takeNodes(of: frame))
        let node = YAMLNode(kind: kind, span: self.span(frame.start, end))
        self.nodes += 1
        if let anchor = frame.anchor {
            self.anchors[anchor] = Anchored(node: node, weight: frame.weight)
        }
        self.add(node, weight: frame.weight, end: end)
    }

    private mutating func expand(_ anchor: String, _ event: YAMLEvent) {
        let place = self.span(event.start, event.end)
        var node = YAMLNode(kind: .scalar(YAMLScalar(text: "", style: .plain, span: place)), span: place)
        var weight = 1
        if let anchored = self.anchors[anchor] {
            if self.nodes + anchored.weight <= self.nodeLimit {
                node = anchored.node
                node.alias = place
                weight = anchored.weight
            } else if !self.hasTooManyAliases {
                // Report this once, because in an alias bomb nearly every alias exceeds the limit.
                self.hasTooManyAliases = true
                self.report(.aliasesExpandTooFar(limit: self.nodeLimit, at: place, anchor: anchored.node.span))
            }
        } else if let frame = self.open.last(where: { $0.anchor == anchor }) {
            self.report(.aliasInsideItself(anchor, at: place, anchor: self.span(frame.start, frame.start)))
        } else {
            self.report(.unknownAlias(anchor, at: place, known: self.anchors.keys.sorted()))
        }
        if self.isAtKey {
            if let scalar = node.scalar {
                self.takeKey(scalar, .init())
            } else {
                self.report(.keyIsNotText(node.kindName, at: place))
                self.open[self.open.count - 1].key = .unusable
            }
            return
        }
        self.nodes += weight
        self.add(node, weight: weight, end: event.end)
    }

    /// Whether what comes next is a key of the innermost mapping.
    private var isAtKey: Bool {
        guard let index = self.open.indices.last, self.open[index].isMapping else { return false }
        return self.open[index].key == nil
    }

    /// Adds a finished value to its parent.
    private mutating func add(_ node: YAMLNode, weight: Int, end: SourcePosition) {
        guard let index = self.open.indices.last else {
            self.root = node
            return
        }
        self.open[index].weight += weight
        self.open[index].lastEnd = max(self.open[index].lastEnd, end)
        guard self.open[index].isMapping else {
            self.openNodes.append(node)
            return
        }
        switch self.open[index].key {
        case nil:
            self.report(.keyIsNotText(node.kindName, at: node.span))
            self.open[index].key = .unusable
            return
        case .unusable:
            break
        case .merge(let key):
            self.open[index].merges.append(YAMLPair(key: key, value: node))
        case .text(let key):
            let pair = self.open[index].isFlow ? self.withoutMissingSpace(key, node) : nil
            self.openPairs.append(pair ?? YAMLPair(key: key, value: node))
        }
        self.open[index].key = nil
    }

    private mutating func takeNodes(of frame: YAMLFrame) -> [YAMLNode] {
        defer { self.openNodes.removeSubrange(frame.first...) }
        return Array(self.openNodes[frame.first...])
    }
}

// MARK: Keys

extension YAMLTreeBuilder {
    private mutating func takeKey(_ key: YAMLScalar, _ properties: YAMLEvent.Properties) {
        let index = self.open.count - 1
        self.open[index].lastEnd = max(self.open[index].lastEnd, key.span.end)
        if let anchor = properties.anchor {
            self.anchors[anchor] = Anchored(node: YAMLNode(kind: .scalar(key), span: key.span), weight: 1)
        }
        if key.style == .plain, key.text == "<<" {
            self.open[index].key = .merge(key)
            if !self.features.contains(.mergeKeys) {
                self.report(.mergeKeyNotAllowed(at: key.span))
                self.open[index].key = .unusable
            }
        } else if key.style == .plain, key.text.isEmpty {
            self.report(.keyIsMissing(at: key.span))
            self.open[index].key = .unusable
        } else if let first = Self.firstUse(of: key, in: &self.open[index], self.openPairs) {
            self.report(.duplicateKey(key.text, at: key.span, first: first))
            self.open[index].key = .unusable
        } else {
            self.open[index].key = .text(key)
        }
    }

    /// Returns the position of an earlier equal key.
    ///
    /// If there is none, the caller must add the key.
    private static func firstUse(of key: YAMLScalar, in frame: inout YAMLFrame, _ pairs: [YAMLPair]) -> SourceSpan? {
        let own = frame.first..<pairs.count
        guard own.count >= YAMLFrame.smallMapping else {
            for index in own where pairs[index].key.text == key.text {
                return pairs[index].key.span
            }
            return nil
        }
        if frame.places.isEmpty {
            for index in own {
                frame.places[pairs[index].key.text] = pairs[index].key.span
            }
        }
        if let place = frame.places[key.text] { return place }
        frame.places[key.text] = key.span
        return nil
    }

    /// Removes and returns the frame's own pairs, followed by the merged pairs that it does not override.
    private mutating func takePairs(of frame: YAMLFrame) -> [YAMLPair] {
        var frame = frame
        for merge in frame.merges {
            let sources = merge.value.sequence ?? [merge.value]
            for source in sources {
                guard let pairs = source.mapping else {
                    self.report(.mergeNeedsMapping(source.kindName, at: source.alias ?? source.span))
                    continue
                }
                for pair in pairs where Self.firstUse(of: pair.key, in: &frame, self.openPairs) == nil {
                    self.openPairs.append(pair)
                }
            }
        }
        defer { self.openPairs.removeSubrange(frame.first...) }
        return Array(self.openPairs[frame.first...])
    }

    /// Handles `{port:80}`, which YAML reads as a key without a value.
    ///
    /// It reports the mistake and returns the intended pair.
    private mutating func withoutMissingSpace(_ key: YAMLScalar, _ value: YAMLNode) -> YAMLPair? {
        guard key.style == .plain, value.span.isEmpty, value.alias == nil,
            let colon = key.text.utf8.firstIndex(of: UInt8(ascii: ":")), colon != key.text.startIndex
        else { return nil }
        let name = String(key.text[..<colon])
        self.report(.spaceIsMissing(key.text, name: name, at: key.span))
        let (start, end) = (key.span.start.offset, key.span.end.offset)
        let nameSpan = self.file.span(utf8Range: start..<start + name.utf8.count)
        let rest = self.file.span(utf8Range: min(nameSpan.end.offset + 1, end)..<end)
        let text = String(key.text[key.text.utf8.index(after: colon)...])
        return YAMLPair(
            key: YAMLScalar(text: name, style: .plain, span: nameSpan, file: self.file),
            value: YAMLNode(
                kind: .scalar(YAMLScalar(text: text, style: .plain, span: rest, file: self.file)),
                span: rest
            )
        )
    }
}

// MARK: Positions

extension YAMLTreeBuilder {
    /// Returns the start of a value after its anchor and tag, and reports any tag.
    private mutating func contentStart(_ event: YAMLEvent, _ properties: YAMLEvent.Properties) -> SourcePosition {
        guard !properties.isEmpty else { return event.start }
        let bytes = self.file.utf8
        var index = event.start.offset
        // The properties of its first key may follow its own, and must not be skipped.
        var remaining = (properties.anchor == nil ? 0 : 1) + (properties.tag == nil ? 0 : 1)
        scan: while index < bytes.count {
            switch bytes[index] {
            case 0x20, 0x09, 0x0A, 0x0D:
                index += 1
            case UInt8(ascii: "#"):
                while index < bytes.count, bytes[index] != 0x0A, bytes[index] != 0x0D { index += 1 }
            case UInt8(ascii: "&") where remaining > 0, UInt8(ascii: "!") where remaining > 0:
                let start = index
                while index < bytes.count, !Self.endsProperty(bytes[index]) { index += 1 }
                remaining -= 1
                if bytes[start] == UInt8(ascii: "!") {
                    self.report(.tag(self.file.span(utf8Range: start..<index), in: self.file))
                }
            default:
                break scan
            }
        }
        // An omitted value ends before the next token.
        guard case .scalar = event.kind, index > event.end.offset else {
            return self.file.position(atUTF8Offset: index)
        }
        return event.end
    }

    private static func endsProperty(_ byte: UInt8) -> Bool {
        switch byte {
        case 0x20, 0x09, 0x0A, 0x0D, UInt8(ascii: ","), UInt8(ascii: "]"), UInt8(ascii: "}"): true
        default: false
        }
    }

    /// Trims the trailing blank lines from a block scalar's range.
    private func trimmed(_ end: SourcePosition, from start: SourcePosition) -> SourcePosition {
        var offset = min(end.offset, self.file.utf8.count)
        while offset > start.offset, [0x20, 0x09, 0x0A, 0x0D].contains(self.file.utf8[offset - 1]) {
            offset -= 1
        }
        return self.file.position(atUTF8Offset: offset)
    }

    /// Checks that only comments follow the document.
    ///
    /// This bypasses libyaml, so a second document is never parsed.
    private mutating func checkRest(behind end: SourcePosition) {
        var isEnded = self.file.utf8[..<end.offset].suffix(3).elementsEqual("...".utf8)
        for line in end.line...max(end.line, self.file.lineCount) {
            var range = self.file.utf8Range(ofLine: line)
            if line == end.line {
                range = min(max(range.lowerBound, end.offset), range.upperBound)..<range.upperBound
            }
            let bytes = self.file.utf8[range]
            guard let first = bytes.first(where: { $0 != 0x20 && $0 != 0x09 }), first != UInt8(ascii: "#") else {
                continue
            }
            if bytes.elementsEqual("...".utf8) {
                isEnded = true
                continue
            }
            let isDocument = isEnded || bytes.starts(with: "---".utf8)
            let span = self.file.span(utf8Range: range)
            self.report(isDocument ? .secondDocument(at: span) : .textBehindValue(at: span))
            return
        }
    }
}
