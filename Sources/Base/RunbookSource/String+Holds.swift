// Selfheal
// SPDX-License-Identifier: Apache-2.0

extension String {
    /// Whether a text of ASCII stands somewhere inside, byte for byte.
    ///
    /// `contains` of the standard library prepares a search table for every question, which costs more than the search does here.
    package func holds(_ mark: StaticString) -> Bool {
        var text = self
        return text.withUTF8 { bytes in
            mark.withUTF8Buffer { wanted in
                guard let first = wanted.first, bytes.count >= wanted.count else {
                    return wanted.isEmpty
                }
                for start in 0...(bytes.count - wanted.count) where bytes[start] == first {
                    if (1..<wanted.count).allSatisfy({ bytes[start + $0] == wanted[$0] }) {
                        return true
                    }
                }
                return false
            }
        }
    }
}
