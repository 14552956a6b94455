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
