// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunbookSource
import RunbookYAML

/// A text in which names are replaced by their definitions, with the way back to what the author wrote.
struct Expansion: Sendable {
    /// A name in the written text, with its definition.
    struct Use: Sendable {
        let name: String
        let written: Range<Int>
        let definition: ExpressionSyntax
    }

    private struct Insertion: Sendable {
        let use: Use
        /// The range of the definition's text, without and with any parentheses.
        let inner: Range<Int>
        let outer: Range<Int>
    }

    let text: String
    private let insertions: [Insertion]

    /// Replaces the uses, which must be in the order of the text.
    init(of written: String, _ uses: [Use]) {
        let source = Array(written.utf8)
        var bytes: [UInt8] = []
        var insertions: [Insertion] = []
        var position = 0
        for use in uses {
            bytes += source[position..<use.written.lowerBound]
            position = use.written.upperBound
            let (start, body) = (bytes.count, use.definition.text)
            let isBare = use.written == source.indices || use.definition.cel?.root.bindsTightly ?? false
            bytes += isBare ? [] : [UInt8(ascii: "(")]
            let inner = bytes.count..<bytes.count + body.utf8.count
            bytes += body.utf8
            // A comment at the end of the definition must not swallow what follows it.
            bytes += body.holds("//") ? [UInt8(ascii: "\n")] : []
            bytes += isBare ? [] : [UInt8(ascii: ")")]
            insertions.append(Insertion(use: use, inner: inner, outer: start..<bytes.count))
        }
        self.text = String(decoding: bytes + source[position...], as: UTF8.self)
        self.insertions = insertions
    }

    func span(of range: Range<Int>, in scalar: YAMLScalar) -> SourceSpan {
        if let (insertion, local) = self.insertion(around: range) {
            return insertion.use.definition.span(of: local)
        }
        let start = self.written(range.lowerBound, isEnd: false)
        return scalar.span(ofUTF8Range: start..<max(start, self.written(range.upperBound, isEnd: true)))
    }

    func notes(for range: Range<Int>, in scalar: YAMLScalar) -> [Diagnostic.Note] {
        guard let use = self.insertion(around: range)?.0.use else {
            return []
        }
        return [Diagnostic.Note(message: "'\(use.name)' is used here", span: scalar.span(ofUTF8Range: use.written))]
    }

    /// Returns the definition that contains the range, and the range within it.
    ///
    /// A range that covers a whole definition belongs to its use, because there its value has the wrong type.
    private func insertion(around range: Range<Int>) -> (Insertion, Range<Int>)? {
        guard
            let insertion = self.insertions.first(where: {
                $0.inner.lowerBound <= range.lowerBound && range.upperBound <= $0.inner.upperBound
            }), let root = insertion.use.definition.cel?.root
        else {
            return nil
        }
        let local = range.lowerBound - insertion.inner.lowerBound..<range.upperBound - insertion.inner.lowerBound
        if case .global = root.kind {
            return (insertion, local)
        }
        return local == root.range ? nil : (insertion, local)
    }

    private func written(_ offset: Int, isEnd: Bool) -> Int {
        guard let last = self.insertions.last(where: { $0.outer.lowerBound + (isEnd ? 1 : 0) <= offset }) else {
            return offset
        }
        guard offset < last.outer.upperBound else {
            return last.use.written.upperBound + offset - last.outer.upperBound
        }
        return isEnd ? last.use.written.upperBound : last.use.written.lowerBound
    }
}

extension CELNode {
    /// Whether it can replace a name without parentheses.
    fileprivate var bindsTightly: Bool {
        switch self.kind {
        case .global, .select, .index, .list, .call, .macro, .bind, .has: true
        default: false
        }
    }
}
