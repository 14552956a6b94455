// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunbookYAML

extension YAMLNode {
    /// Returns this node overridden by `other`.
    ///
    /// Mappings are merged recursively by key, and anything else is replaced. Every value keeps its source position.
    func overlaid(by other: YAMLNode) -> YAMLNode {
        guard let own = self.mapping, let theirs = other.mapping else {
            return other
        }
        var pairs = own
        for pair in theirs {
            if let index = pairs.firstIndex(where: { $0.key.text == pair.key.text }) {
                let value = pairs[index].value.overlaid(by: pair.value)
                pairs[index] = YAMLPair(key: pair.key, value: value)
            } else {
                pairs.append(pair)
            }
        }
        return YAMLNode(kind: .mapping(pairs), span: other.span, alias: other.alias)
    }

    /// The lists that a case extends instead of replacing.
    ///
    /// The last matching answer wins, but the first matching command entry does, so the more specific entries go last
    /// or first accordingly.
    private static let adding = ["timeline", "answers", "commands"]

    /// Merges a case or a row over the values that it inherits.
    func given(to other: YAMLNode) -> YAMLNode {
        guard let pairs = other.mapping else {
            return self.overlaid(by: other)
        }
        let summed = pairs.map { pair in
            guard Self.adding.contains(pair.key.text), let ours = self[pair.key.text]?.sequence,
                let theirs = pair.value.sequence
            else {
                return pair
            }
            let isFirst = pair.key.text == "commands"
            let sum = YAMLNode(kind: .sequence(isFirst ? theirs + ours : ours + theirs), span: pair.value.span)
            return YAMLPair(key: pair.key, value: sum)
        }
        return self.overlaid(by: YAMLNode(kind: .mapping(summed), span: other.span, alias: other.alias))
    }

    /// A mapping without some of its keys.
    func without(_ keys: [String]) -> YAMLNode {
        guard let pairs = self.mapping else {
            return self
        }
        return YAMLNode(
            kind: .mapping(pairs.filter { !keys.contains($0.key.text) }),
            span: self.span,
            alias: self.alias
        )
    }
}
