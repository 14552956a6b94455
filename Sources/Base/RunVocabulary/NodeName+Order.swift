// Selfheal
// SPDX-License-Identifier: Apache-2.0

extension NodeName {
    /// A sort key for people, which puts `web2` before `web10`; journals and digests use the order of the text.
    package var naturalKey: String {
        var (key, digits) = ("", "")
        for character in self.text + " " {
            guard !character.isASCII || !character.isNumber else {
                digits.append(character)
                continue
            }
            key +=
                (digits.isEmpty ? "" : String(repeating: "0", count: max(20 - digits.count, 0)) + digits)
                + String(character)
            digits = ""
        }
        return key + self.text
    }
}

extension Sequence<NodeName> {
    package var inNaturalOrder: [NodeName] {
        self.map { ($0.naturalKey, $0) }.sorted { $0.0 < $1.0 }.map(\.1)
    }
}
