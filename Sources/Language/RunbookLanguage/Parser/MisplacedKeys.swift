// Selfheal
// SPDX-License-Identifier: Apache-2.0

import KeyTables
import RunbookSource
import RunbookYAML

/// Detects keys that are one level too deep or too shallow, and reads them at their correct place.
///
/// Otherwise a `timeout:` inside `wait:` would cause two messages: an unknown key and a missing timeout.
struct MisplacedKeys {
    private enum Move {
        /// Move the key out of this parent key.
        case out(of: String)
        /// Move the key into this sibling key.
        case into(String)

        var help: String {
            switch self {
            case .out(let key): "it belongs next to '\(key):', not inside it"
            case .into(let key): "it belongs inside '\(key):', not next to it"
            }
        }
    }

    private var moves: [SourceSpan: Move] = [:]
    private(set) var diagnostics: [Diagnostic] = []

    /// Takes out of what was found what is about a key that is only misplaced.
    ///
    /// `known` has the key table of each mapping, by its place.
    init?(_ others: inout [Diagnostic], in root: YAMLNode, known: [SourceSpan: KeyTable]) {
        let strange = Set(others.lazy.filter { $0.code.number == 102 }.map(\.span))
        guard !strange.isEmpty else {
            return nil
        }
        self.find(strange, in: root, known)
        guard !self.moves.isEmpty else {
            return nil
        }
        for var diagnostic in others where diagnostic.code.number == 102 {
            if let move = self.moves[diagnostic.span] {
                diagnostic.help = move.help
                diagnostic.typo = nil
                self.diagnostics.append(diagnostic)
            }
        }
        others.removeAll { $0.code.number == 102 && self.moves[$0.span] != nil }
    }

    private mutating func find(_ strange: Set<SourceSpan>, in node: YAMLNode, _ known: [SourceSpan: KeyTable]) {
        switch node.kind {
        case .scalar: break
        case .sequence(let elements):
            for element in elements {
                self.find(strange, in: element, known)
            }
        case .mapping(let pairs):
            /// Whether a mapping accepts this key and does not have it yet.
            func lacks(_ key: String, _ mapping: YAMLNode) -> Bool {
                known[mapping.span]?.contains(key) ?? false && mapping[key] == nil
            }
            let homes = pairs.filter { $0.value.mapping != nil }
            for pair in pairs {
                if strange.contains(pair.key.span),
                    let home = homes.first(where: { $0.key.span != pair.key.span && lacks(pair.key.text, $0.value) })
                {
                    self.moves[pair.key.span] = .into(home.key.text)
                }
                let refused = StepKeys.withoutEffect(beside: pair.key.text)
                let verbs = RunbookParser.verbs
                for inner in pair.value.mapping ?? []
                where strange.contains(inner.key.span) && lacks(inner.key.text, node)
                    && (pair.key.text == "for_each" || !refused.contains(inner.key.text))
                    // A step has only one verb, so do not move another verb out of it.
                    && !(verbs.contains(pair.key.text) && verbs.contains(inner.key.text))
                {
                    self.moves[inner.key.span] = .out(of: pair.key.text)
                }
                self.find(strange, in: pair.value, known)
            }
        }
    }

    /// The tree with each key where it belongs.
    func corrected(_ node: YAMLNode) -> YAMLNode {
        var node = node
        switch node.kind {
        case .scalar: break
        case .sequence(let elements): node.kind = .sequence(elements.map(self.corrected))
        case .mapping(let pairs):
            var kept: [YAMLPair] = []
            var deeper: [String: [YAMLPair]] = [:]
            for var pair in pairs {
                pair.value = self.corrected(pair.value)
                if case .into(let key)? = self.moves[pair.key.span] {
                    deeper[key, default: []].append(pair)
                } else {
                    kept.append(pair)
                }
            }
            for index in kept.indices {
                guard case .mapping(var inner) = kept[index].value.kind else {
                    continue
                }
                let isOut = { (pair: YAMLPair) in
                    if case .out? = self.moves[pair.key.span] { true } else { false }
                }
                kept += inner.filter(isOut)
                inner.removeAll(where: isOut)
                kept[index].value.kind = .mapping(inner + deeper[kept[index].key.text, default: []])
            }
            node.kind = .mapping(kept)
        }
        return node
    }
}
