// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunbookSource

/// Detects unquoted flow values that a comma has split, as in `{ in: all.filter(x, x.open), serial: 1 }`, which has
/// three keys.
///
/// Each fragment produces its own error, but together they are one mistake.
enum CommaSplitValues {
    /// Replaces the diagnostics inside each split value with a single one.
    static func merged(_ diagnostics: [Diagnostic], in file: SourceFile) -> [Diagnostic] {
        var lines: Set<Int> = []
        var values: [SourceSpan] = []
        for diagnostic in diagnostics where diagnostic.isFatal && !diagnostic.span.isWholeFile {
            let line = diagnostic.span.start.line
            if diagnostic.span.path == file.path, lines.insert(line).inserted {
                values += self.values(in: file.utf8[file.utf8Range(ofLine: line)]).map { file.span(utf8Range: $0) }
            }
        }
        func value(around diagnostic: Diagnostic) -> SourceSpan? {
            // A YAML error may be reported just after its cause.
            let offset = diagnostic.span.start.offset - (diagnostic.code.number < 100 ? 1 : 0)
            return values.first {
                $0.path == diagnostic.span.path
                    && ($0.utf8Range.contains(offset) || $0.utf8Range.contains(diagnostic.span.start.offset))
            }
        }
        let broken = values.isEmpty ? [] : Set(diagnostics.compactMap(value))
        guard !broken.isEmpty else {
            return diagnostics
        }
        return (diagnostics.filter { value(around: $0) == nil } + broken.map { .cutByComma(at: $0) }).inSourceOrder()
    }

    /// The values of a line that have a comma between parentheses, and no quotes around them.
    private static func values(in line: ArraySlice<UInt8>) -> [Range<Int>] {
        var found: [Range<Int>] = []
        var depth = 0
        var index = line.startIndex
        while index < line.endIndex {
            switch line[index] {
            case UInt8(ascii: "{"), UInt8(ascii: "["): depth += 1
            case UInt8(ascii: "}"), UInt8(ascii: "]"): depth -= 1
            case UInt8(ascii: " "), UInt8(ascii: ","), UInt8(ascii: ":"): break
            case UInt8(ascii: "#"): return found
            case UInt8(ascii: "\""), UInt8(ascii: "'"):
                index = line[(index + 1)...].firstIndex(of: line[index]) ?? line.endIndex - 1
            default:
                let (end, isCut) = self.plainValue(line[index...])
                if isCut, depth > 0 {
                    found.append(index..<end)
                }
                index = end
                continue
            }
            index += 1
        }
        return found
    }

    /// Returns the intended end of an unquoted value, and whether a comma inside its parentheses ends it earlier.
    private static func plainValue(_ text: ArraySlice<UInt8>) -> (end: Int, isCut: Bool) {
        var parentheses = 0
        var isCut = false
        var index = text.startIndex
        while index < text.endIndex {
            switch text[index] {
            case UInt8(ascii: "("): parentheses += 1
            case UInt8(ascii: ")"): parentheses -= 1
            case UInt8(ascii: "\""), UInt8(ascii: "'"):
                index = text[(index + 1)...].firstIndex(of: text[index]) ?? text.endIndex - 1
            case UInt8(ascii: ",") where parentheses > 0: isCut = true
            case UInt8(ascii: ","), UInt8(ascii: "{"), UInt8(ascii: "}"), UInt8(ascii: "["), UInt8(ascii: "]"):
                return (index, isCut && parentheses == 0)
            case UInt8(ascii: ":") where parentheses == 0 && text.dropFirst(index + 1 - text.startIndex).first == 0x20:
                return (index, false)
            default: break
            }
            index += 1
        }
        return (text.endIndex, false)
    }
}

extension Diagnostic {
    fileprivate static func cutByComma(at span: SourceSpan) -> Self {
        Self(
            code: Code(25),
            severity: .error,
            message: "a value that contains ',' must be quoted here",
            span: span,
            help: "put the whole value in quotes; inside '{ }' and '[ ]' a comma ends a value"
        )
    }
}
