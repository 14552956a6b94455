// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// Turns a program's output into the lines that it leaves on a terminal.
///
/// Unlike on a terminal, text that is written into a line replaces the whole rest of that line.
package struct PlainOutput {
    /// The marker for omitted output.
    package static let gap = "\n[…]\n"
    /// The farthest move of the cursor, which bounds the work for one sequence.
    private static let moveLimit = 1_000

    private var lines: [[UInt8]] = [[]]
    /// The column counts bytes, and may lie beyond the end of the line.
    private var cursor = (row: 0, column: 0)
    private var savedCursor: (row: Int, column: Int)?
    /// The rows that the program has most recently gone back to.
    private var redrawn: ClosedRange<Int>?

    /// Reads a part of the output that has no gap.
    fileprivate init(_ bytes: ArraySlice<UInt8>) {
        var (filter, sequence) = (ControlSequenceFilter(), [UInt8]())
        for byte in bytes {
            let wasInSequence = filter.isInSequence
            if filter.keeps(byte) {
                self.write(byte)
            } else if byte == 0x1B {
                sequence.removeAll(keepingCapacity: true)
            } else if wasInSequence {
                sequence.append(byte)
                if !filter.isInSequence { self.perform(sequence) }
            } else if byte == 0x08 {
                self.move(by: -1)
            }
        }
    }

    /// Returns the text; if the output `isCut`, without the lines that were being redrawn, because they are out of date.
    fileprivate func text(isCut: Bool) -> String {
        let end = isCut && self.redrawn?.contains(self.cursor.row) == true ? self.redrawn?.lowerBound : nil
        let bytes = Array(self.lines.prefix(end ?? self.lines.count).joined(separator: [0x0A]))
        let text = String(decoding: bytes, as: UTF8.self)
        return bytes.allSatisfy { $0 < 0x80 } ? text : text.printableLines
    }

    private mutating func write(_ byte: UInt8) {
        switch byte {
        case 0x0D: self.cursor.column = 0
        case 0x0A:
            self.cursor = (self.cursor.row + 1, 0)
            if self.cursor.row == self.lines.count { self.lines.append([]) }
        default:
            self.eraseRestOfLine()
            self.lines[self.cursor.row].append(byte)
            self.cursor.column = self.lines[self.cursor.row].count
        }
    }

    /// Performs a sequence, given without its ESC, if it moves the cursor relative to the text or erases near it.
    private mutating func perform(_ sequence: [UInt8]) {
        let digits = sequence.dropFirst().dropLast()
        guard let last = sequence.last, sequence.count == 1 || sequence.first == UInt8(ascii: "["),
            let number = digits.isEmpty ? 0 : UInt(String(decoding: digits, as: UTF8.self))
        else {
            return
        }
        let count = Int(min(max(number, 1), UInt(Self.moveLimit)))
        switch (sequence.count > 1, Unicode.Scalar(last)) {
        case (true, "A"), (false, "M"): self.go(to: (self.cursor.row - count, self.cursor.column))
        case (true, "B"): self.go(to: (self.cursor.row + count, self.cursor.column))
        case (true, "C"): self.move(by: count)
        case (true, "D"): self.move(by: -count)
        case (true, "E"): self.go(to: (self.cursor.row + count, 0))
        case (true, "F"): self.go(to: (self.cursor.row - count, 0))
        case (true, "G"):
            self.cursor.column = 0
            self.move(by: count - 1)
        case (true, "J") where number == 0:
            self.eraseRestOfLine()
            self.lines.removeSubrange((self.cursor.row + 1)...)
        case (true, "K"):
            self.cursor.column = number == 0 ? self.cursor.column : 0
            self.eraseRestOfLine()
        case (true, "s"), (false, "7"): self.savedCursor = self.cursor
        case (true, "u"), (false, "8"): self.go(to: self.savedCursor ?? self.cursor)
        default: break
        }
    }

    private mutating func go(to place: (row: Int, column: Int)) {
        let row = min(max(place.row, 0), self.lines.count - 1)
        if row < self.cursor.row { self.noteRedraw(of: row...self.cursor.row) }
        self.cursor = (row, place.column)
        while self.isInsideCharacter { self.cursor.column -= 1 }
    }

    /// Moves the cursor within its line by a number of characters.
    private mutating func move(by distance: Int) {
        let end = self.lines[self.cursor.row].count
        self.cursor.column = min(self.cursor.column, end)
        for _ in 0..<abs(distance) {
            guard self.cursor.column != (distance < 0 ? 0 : end) else { return }
            repeat { self.cursor.column += distance.signum() } while self.isInsideCharacter
        }
    }

    private var isInsideCharacter: Bool {
        let (line, column) = (self.lines[self.cursor.row], self.cursor.column)
        return column > 0 && column < line.count && line[column] & 0b1100_0000 == 0b1000_0000
    }

    private mutating func eraseRestOfLine() {
        if self.cursor.column < self.lines[self.cursor.row].count {
            self.lines[self.cursor.row].removeSubrange(self.cursor.column...)
            self.noteRedraw(of: self.cursor.row...self.cursor.row)
        }
    }

    private mutating func noteRedraw(of rows: ClosedRange<Int>) {
        let earlier = self.redrawn.flatMap { $0.overlaps(rows) ? $0 : nil } ?? rows
        self.redrawn = min(earlier.lowerBound, rows.lowerBound)...max(earlier.upperBound, rows.upperBound)
    }
}

extension StringProtocol {
    /// A program's output as printable lines, with its tabs and blanks, and with the last state of a progress bar.
    ///
    /// Clean a text before shortening it or choosing a line of it.
    package var plainOutput: String {
        self.plainOutput(isCut: false)
    }

    /// The ``plainOutput`` on one line, with single blanks between its words.
    package var plainLine: String {
        self.plainOutput.split(whereSeparator: \.isWhitespace).joined(separator: " ")
    }

    /// Returns the ``plainOutput`` of a text, which lacks its end if it `isCut`.
    package func plainOutput(isCut: Bool) -> String {
        guard self.utf8.contains(where: { !(0x20..<0x7F).contains($0) && $0 != 0x0A }) else {
            return String(self)
        }
        let parts = Array(self.utf8).splitAtGaps
        let hasSequences = parts.contains { $0.contains(0x1B) }
        let texts = parts.enumerated().map { index, part in
            PlainOutput(index > 0 && hasSequences ? part.droppingCutColour : part)
                .text(isCut: isCut || index < parts.count - 1)
        }
        let text = texts.joined(separator: PlainOutput.gap)
        return texts.count > 1 && texts[0].isEmpty && !parts[0].isEmpty ? String(text.dropFirst()) : text
    }
}

extension [UInt8] {
    /// The parts between the gaps; `split(separator:)` is too slow for long output.
    fileprivate var splitAtGaps: [ArraySlice<UInt8>] {
        let gap = Array(PlainOutput.gap.utf8)
        var (parts, start) = ([ArraySlice<UInt8>](), 0)
        for index in self.indices where self[index] == 0x0A && index >= start && self[index...].starts(with: gap) {
            parts.append(self[start..<index])
            start = index + gap.count
        }
        return parts + [self[start...]]
    }
}

extension ArraySlice<UInt8> {
    /// The bytes without the end of a colour sequence, such as `32m`, at their start.
    fileprivate var droppingCutColour: Self {
        let rest = self.prefix(40).drop { "[;0123456789".utf8.contains($0) }
        return rest.startIndex > self.startIndex && rest.first == UInt8(ascii: "m")
            ? self[rest.startIndex...].dropFirst() : self
    }
}
