// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// Finds a quote that a shell script never closes.
///
/// It gives up at the syntax that has quoting rules of its own, such as a here-document, so that every finding is a
/// syntax error in any shell.
enum QuoteScanner {
    /// Returns the UTF-8 offset of the quote that is still open at the end of the script.
    static func unclosedQuote(in script: String) -> Int? {
        let bytes = Array(script.utf8)
        // The offsets of the open double quotes and parentheses, innermost last.
        var open: [Int] = []
        var position = 0
        var startsWord = true
        func find(_ character: Unicode.Scalar) -> Int? {
            bytes[(position + 1)...].firstIndex(of: UInt8(ascii: character))
        }
        func isQuote(_ offset: Int) -> Bool {
            bytes[offset] == UInt8(ascii: "\"")
        }
        while position < bytes.count {
            let isQuoted = open.last.map(isQuote) ?? false
            let character = Unicode.Scalar(bytes[position])
            let next = position + 1 < bytes.count ? Unicode.Scalar(bytes[position + 1]) : " "
            switch (character, next) {
            case ("\\", "\n"):
                position += 2
                continue
            case ("\\", _): position += 1
            case ("`", _): return nil
            case ("$", "{"):
                guard let end = find("}"), !bytes[position..<end].contains(where: "'\"`\\".utf8.contains) else {
                    return nil
                }
                position = end
            case ("$", "("):
                position += 1
                open.append(position)
            case ("\"", _) where isQuoted: open.removeLast()
            case _ where isQuoted: break
            case ("\"", _), ("(", _): open.append(position)
            case (")", _): _ = open.popLast()
            case ("$", "'"), ("<", "<"): return nil
            case ("'", _):
                guard let end = find("'") else {
                    return position
                }
                position = end
            case ("#", _) where startsWord: position = find("\n") ?? bytes.count
            // After these, only the grammar says whether a comment begins.
            case ("#", _) where "()|&".utf8.contains(bytes[position - 1]): return nil
            // The patterns of a `case` end with a parenthesis that closes nothing.
            case ("c", "a") where bytes[position...].starts(with: "case ".utf8) && open.contains(where: isQuote):
                return nil
            default: break
            }
            startsWord = " \t\n;#".unicodeScalars.contains(character) && (character != "#" || startsWord)
            position += 1
        }
        return open.last(where: isQuote)
    }
}
