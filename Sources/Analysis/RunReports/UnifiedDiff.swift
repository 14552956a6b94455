// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVocabulary

/// The difference between two texts in the unified format, without the header that names the files.
package struct UnifiedDiff {
    /// The most lines that are shown.
    package static let lineLimit = 200
    /// The most characters that are shown of one line.
    private static let widthLimit = 500
    /// The most lines that are compared one by one; a longer range between two changes is shown as replaced.
    private static let comparisonLimit = 2_000
    private static let context = 3

    private struct Line {
        let mark: Character
        /// The bytes with the line break, if there is one.
        let bytes: [UInt8]
    }

    /// Empty if the texts are equal.
    package private(set) var lines: [String] = []

    /// Compares two texts; with `hidesRemoved`, the text of the removed lines is left out.
    package init(from old: String, to new: String, hidesRemoved: Bool) {
        let all = Self.compare(Self.split(old), Self.split(new))
        var hunks: [Range<Int>] = []
        for index in all.indices where all[index].mark != " " {
            let range = max(index - Self.context, 0)..<min(index + Self.context + 1, all.count)
            if let last = hunks.last, last.upperBound >= range.lowerBound {
                hunks[hunks.count - 1] = last.lowerBound..<range.upperBound
            } else {
                hunks.append(range)
            }
        }
        var room = Self.lineLimit
        for hunk in hunks where room > 0 {
            self.lines.append(
                "@@ -\(Self.range(hunk, in: all, without: "+")) +\(Self.range(hunk, in: all, without: "-")) @@"
            )
            self.lines += all[hunk].prefix(room).flatMap { Self.text(of: $0, isHidden: hidesRemoved && $0.mark == "-") }
            room -= min(hunk.count, room)
        }
        let left = hunks.reduce(0) { $0 + $1.count } - Self.lineLimit
        if left > 0 {
            self.lines.append("… \(left.counted("more line")) not shown")
        }
    }

    private static func split(_ text: String) -> [[UInt8]] {
        let parts = text.utf8.split(separator: 0x0A, omittingEmptySubsequences: false)
        return parts.dropLast().map { Array($0) + [0x0A] } + parts.suffix(1).filter { !$0.isEmpty }.map { Array($0) }
    }

    private static func compare(_ old: [[UInt8]], _ new: [[UInt8]]) -> [Line] {
        let head = zip(old, new).prefix { $0 == $1 }.count
        let tail = zip(old[head...].reversed(), new[head...].reversed()).prefix { $0 == $1 }.count
        let (before, after) = (Array(old[head..<old.count - tail]), Array(new[head..<new.count - tail]))
        var (removed, inserted) = (Set(before.indices), Set(after.indices))
        if min(before.count, after.count) > 0, max(before.count, after.count) <= Self.comparisonLimit {
            (removed, inserted) = ([], [])
            for change in after.difference(from: before) {
                switch change {
                case .remove(let offset, _, _): removed.insert(offset)
                case .insert(let offset, _, _): inserted.insert(offset)
                }
            }
        }
        var lines = old[..<head].map { Line(mark: " ", bytes: $0) }
        var (left, right) = (0, 0)
        while left < before.count || right < after.count {
            let mark: Character = removed.contains(left) ? "-" : inserted.contains(right) ? "+" : " "
            lines.append(Line(mark: mark, bytes: mark == "-" ? before[left] : after[right]))
            left += mark == "+" ? 0 : 1
            right += mark == "-" ? 0 : 1
        }
        return lines + old.suffix(tail).map { Line(mark: " ", bytes: $0) }
    }

    /// Returns the first line and the length of a hunk in one of the two texts.
    private static func range(_ hunk: Range<Int>, in all: [Line], without mark: Character) -> String {
        let count = all[hunk].count { $0.mark != mark }
        return "\(all[..<hunk.lowerBound].count { $0.mark != mark } + min(count, 1)),\(count)"
    }

    private static func text(of line: Line, isHidden: Bool) -> [String] {
        let hasBreak = line.bytes.last == 0x0A
        // Masking follows the comparison, so that a changed password is still a changed line.
        let whole = String(decoding: line.bytes.dropLast(hasBreak ? 1 : 0), as: UTF8.self)
        let text = isHidden ? "<hidden>" : whole.maskingCredentials
        let shown = text.count > Self.widthLimit ? "\(text.prefix(Self.widthLimit))…" : text
        return ["\(line.mark)\(shown.printableLines)"] + (hasBreak ? [] : ["\\ No newline at end of file"])
    }
}
