// Selfheal
// SPDX-License-Identifier: Apache-2.0

extension String {
    /// Whether the string contains an ASCII substring, compared byte by byte.
    ///
    /// The standard library's `contains` builds a search table for every call, which costs more than this search.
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
