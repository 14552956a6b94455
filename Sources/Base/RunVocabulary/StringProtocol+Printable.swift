// Selfheal
// SPDX-License-Identifier: Apache-2.0

extension StringProtocol {
    /// The text without control characters, so that untrusted text cannot move the cursor, change colours, reverse a
    /// line or start a new one.
    package var printable: String {
        guard self.utf8.contains(where: { !(0x20..<0x7F).contains($0) }) else {
            return String(self)
        }
        let scalars = self.unicodeScalars.map { scalar -> Unicode.Scalar in
            let isControl = [.control, .lineSeparator, .paragraphSeparator].contains(scalar.properties.generalCategory)
            return isControl && scalar != "\t" || scalar.properties.isBidiControl ? "\u{FFFD}" : scalar
        }
        return String(String.UnicodeScalarView(scalars))
    }

    /// The text with ``printable`` applied to each line.
    package var printableLines: String {
        self.split(separator: "\n", omittingEmptySubsequences: false).map(\.printable).joined(separator: "\n")
    }
}
