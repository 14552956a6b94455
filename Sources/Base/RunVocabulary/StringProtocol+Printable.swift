// Selfheal
// SPDX-License-Identifier: Apache-2.0

extension StringProtocol {
    /// What somebody else wrote must not be able to move the cursor, recolour a terminal, turn a line around or begin one of its own.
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

    /// The same of each line.
    package var printableLines: String {
        self.split(separator: "\n", omittingEmptySubsequences: false).map(\.printable).joined(separator: "\n")
    }
}
