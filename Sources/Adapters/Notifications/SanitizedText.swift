// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// Sanitizes untrusted text for display.
enum SanitizedText {
    /// One line: every line break and control character becomes a space.
    static func line(_ text: String, limit: Int) -> String {
        let (kept, _) = self.prefix(of: text, limit: limit)
        let isCut = kept.utf8.count < text.utf8.count
        let scalars = kept.unicodeScalars.map { Self.isControl($0) ? " " : $0 }
        return String(String.UnicodeScalarView(scalars)) + (isCut ? "…" : "")
    }

    /// Several lines, separated by LF alone; other control characters become visible as U+FFFD.
    static func lines(_ text: String, limit: Int) -> String {
        let (kept, left) = self.prefix(of: text, limit: limit)
        var scalars = String.UnicodeScalarView()
        var previous: Unicode.Scalar?
        for scalar in kept.unicodeScalars {
            switch scalar {
            case "\n" where previous == "\r": break
            case "\r": scalars.append("\n")
            case "\n", "\t": scalars.append(scalar)
            default: scalars.append(Self.isControl(scalar) ? "\u{FFFD}" : scalar)
            }
            previous = scalar
        }
        let shown = String(scalars)
        return left == 0 ? shown : "\(shown)\n… [cut: \(left) of \(text.utf8.count) bytes left out]"
    }

    /// Returns a prefix of at most `limit` bytes that ends at a scalar boundary, and the number of bytes cut off.
    private static func prefix(of text: String, limit: Int) -> (Substring, left: Int) {
        guard text.utf8.count > limit else { return (text[...], 0) }
        var end = text.utf8.index(text.utf8.startIndex, offsetBy: limit)
        while end.samePosition(in: text.unicodeScalars) == nil { end = text.utf8.index(before: end) }
        return (text[..<end], text.utf8.distance(from: end, to: text.utf8.endIndex))
    }

    private static func isControl(_ scalar: Unicode.Scalar) -> Bool {
        switch scalar.properties.generalCategory {
        case .control, .lineSeparator, .paragraphSeparator: true
        // Bidirectional control characters can make a text appear to say something else.
        default: (0x202A...0x202E).contains(scalar.value) || (0x2066...0x2069).contains(scalar.value)
        }
    }
}
