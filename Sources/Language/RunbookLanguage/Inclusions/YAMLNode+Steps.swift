// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunbookSource
import RunbookYAML

/// Edits a runbook's tree before it is parsed.
extension YAMLNode {
    private static let listKeys: Set<String> = ["steps", "then", "else", "on_failure", "finally"]
    private static let stepKeys: Set<String> = ["undo", "cleanup"]

    /// Returns the tree with each step replaced, or `nil` if `replacement` returns `nil` for all.
    func replacingSteps(_ replacement: (YAMLNode) -> [YAMLNode]?) -> YAMLNode? {
        guard let pairs = self.mapping else {
            return nil
        }
        var changed: [YAMLPair]?
        for (index, pair) in pairs.enumerated() {
            let value: YAMLNode?
            if Self.listKeys.contains(pair.key.text) {
                value = pair.value.replacingInList(replacement)
            } else if Self.stepKeys.contains(pair.key.text) {
                value = replacement(pair.value).flatMap { $0.count == 1 ? $0[0] : nil }
            } else if pair.key.text == "parallel" || pair.key.text == "branches" {
                value = pair.value.replacingInBranches(replacement)
            } else {
                continue
            }
            if let value {
                changed = changed ?? pairs
                changed?[index].value = value
            }
        }
        return changed.map { YAMLNode(kind: .mapping($0), span: self.span) }
    }

    private func replacingInList(_ replacement: (YAMLNode) -> [YAMLNode]?) -> YAMLNode? {
        guard let steps = self.sequence else {
            return self.replacingSteps(replacement)
        }
        let replaced = steps.map { step in
            let inner = step.replacingSteps(replacement)
            return replacement(inner ?? step) ?? inner.map { [$0] }
        }
        guard replaced.contains(where: { $0 != nil }) else {
            return nil
        }
        return YAMLNode(kind: .sequence(zip(replaced, steps).flatMap { $0 ?? [$1] }), span: self.span)
    }

    private func replacingInBranches(_ replacement: (YAMLNode) -> [YAMLNode]?) -> YAMLNode? {
        var changed: YAMLNode?
        for pair in self.mapping ?? [] {
            let isNested = pair.key.text == "branches" && pair.value.mapping != nil
            if let value = isNested
                ? pair.value.replacingInBranches(replacement) : pair.value.replacingInList(replacement)
            {
                changed = (changed ?? self).setting(pair.key.text, to: value)
            }
        }
        return changed
    }

    init(_ pairs: [YAMLPair], at span: SourceSpan) {
        self.init(kind: .mapping(pairs), span: span)
    }

    init(text: String, at span: SourceSpan) {
        self.init(kind: .scalar(YAMLScalar(text: text, style: .doubleQuoted, span: span)), span: span)
    }

    func without(_ keys: Set<String>) -> YAMLNode {
        YAMLNode((self.mapping ?? []).filter { !keys.contains($0.key.text) }, at: self.span)
    }

    /// Returns the mapping with those of the pairs whose keys it lacks.
    func adding(_ pairs: [YAMLPair]) -> YAMLNode {
        YAMLNode((self.mapping ?? []) + pairs.filter { self[$0.key.text] == nil }, at: self.span)
    }

    /// Returns the mapping with a key's value replaced or added.
    func setting(_ key: String, to value: YAMLNode) -> YAMLNode {
        let pairs = (self.mapping ?? []).map { $0.key.text == key ? YAMLPair(key: $0.key, value: value) : $0 }
        return YAMLNode(pairs, at: self.span).adding([YAMLPair(key, value, at: value.span)])
    }
}

extension YAMLPair {
    init(_ key: String, _ value: YAMLNode, at span: SourceSpan) {
        self.init(key: YAMLScalar(text: key, style: .plain, span: span), value: value)
    }
}
