// Selfheal
// SPDX-License-Identifier: Apache-2.0

extension String {
    /// Whether the UTF-8 of another text occurs in this one, also inside a grapheme cluster.
    ///
    /// On long texts it is much faster than `contains` of the UTF-8 views, which is not specialized.
    package func containsBytes(of other: String) -> Bool {
        guard let first = other.utf8.first else {
            return true
        }
        var text = self
        return text.withUTF8 { bytes in
            bytes.indices.contains { bytes[$0] == first && bytes[$0...].starts(with: other.utf8) }
        }
    }
}

extension BidirectionalCollection<UInt8> {
    /// Returns the whole lines in the last `limit` bytes of UTF-8, or else the whole characters.
    ///
    /// A partial line could begin inside a character or a colour sequence.
    @inlinable package func lastLines(within limit: Int) -> SubSequence {
        let end: SubSequence = self.suffix(limit)
        guard let lineFeed = end.dropLast().firstIndex(of: UInt8(ascii: "\n")) else {
            return end.drop { $0 & 0b1100_0000 == 0b1000_0000 }
        }
        return end[end.index(after: lineFeed)...]
    }
}
