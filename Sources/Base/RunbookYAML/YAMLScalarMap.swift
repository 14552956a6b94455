// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunbookSource

/// Maps offsets in a scalar's text to positions in its file.
///
/// Errors in expressions should be underlined exactly, even in folded scalars. libyaml reports only a scalar's start
/// and end, so the source is re-read, and the result is used only if it reproduces libyaml's text.
package struct YAMLScalarMap: Sendable {
    /// A run of text bytes that is contiguous in the file.
    ///
    /// If the lengths differ, it is an escape or a folded line break.
    struct Piece {
        var textStart: Int
        var textLength: Int
        var sourceStart: Int
        var sourceLength: Int
    }

    private let pieces: [Piece]
    private let file: SourceFile?
    private let whole: SourceSpan

    init(of scalar: YAMLScalar, in file: SourceFile?) {
        self.whole = scalar.span
        self.file = file
        guard let file else {
            let (start, end, count) = (scalar.span.start, scalar.span.end, scalar.text.utf8.count)
            let isVerbatim =
                scalar.style == .plain && count > 0 && start.line == end.line && end.offset - start.offset == count
                && end.column - start.column == count
            let whole = Piece(textStart: 0, textLength: count, sourceStart: start.offset, sourceLength: count)
            self.pieces = isVerbatim ? [whole] : []
            return
        }
        self.pieces = ScalarTracer.pieces(of: scalar, in: file) ?? []
    }

    /// Whether positions are exact; otherwise every range is the whole scalar.
    package var isExact: Bool { !self.pieces.isEmpty }

    package func span(ofUTF8Range range: Range<Int>) -> SourceSpan {
        guard let last = self.pieces.last else { return self.whole }
        let end = last.textStart + last.textLength
        let lower = min(max(range.lowerBound, 0), end)
        let upper = min(max(range.upperBound, lower), end)
        let start = self.sourceStart(of: lower)
        let range = start..<(upper > lower ? max(start, self.sourceEnd(of: upper)) : start)
        return self.file?.span(utf8Range: range)
            ?? SourceSpan(
                self.whole.pathNumber,
                start: self.position(range.lowerBound),
                end: self.position(range.upperBound)
            )
    }

    /// Returns a position in a scalar that has one column per byte.
    private func position(_ offset: Int) -> SourcePosition {
        let start = self.whole.start
        return SourcePosition(line: start.line, column: start.column + offset - start.offset, offset: offset)
    }

    private func sourceStart(of position: Int) -> Int {
        let piece = self.piece(at: position)
        let distance = position - piece.textStart
        guard piece.textLength == piece.sourceLength || distance >= piece.textLength else { return piece.sourceStart }
        return piece.sourceStart + min(distance, piece.sourceLength)
    }

    private func sourceEnd(of position: Int) -> Int {
        let piece = self.piece(at: position - 1)
        guard piece.textLength == piece.sourceLength else { return piece.sourceStart + piece.sourceLength }
        return piece.sourceStart + position - piece.textStart
    }

    /// Returns the last piece that starts at or before the position.
    private func piece(at position: Int) -> Piece {
        var low = 0
        var high = self.pieces.count - 1
        while low < high {
            let middle = (low + high + 1) / 2
            if self.pieces[middle].textStart <= position {
                low = middle
            } else {
                high = middle - 1
            }
        }
        return self.pieces[low]
    }
}
