// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunbookSource
import RunbookYAML

/// Detects misspelt keys, and reads their values under the intended names.
///
/// Otherwise a misspelt `targets:` would cause a message for every use of a selection.
struct MisspeltKeys {
    /// The diagnostics of the keys, each with its correction.
    private let misspelt: [Diagnostic]
    /// The corrections, by key position.
    private let typos: [SourceSpan: Diagnostic.Typo]

    /// A file with more typos than this is read without corrections.
    private static let limit = 50

    /// Finds the misspelt keys among the diagnostics of the uncorrected tree.
    init?(_ diagnostics: [Diagnostic]) {
        let misspelt = diagnostics.filter { $0.typo != nil && Self.codes.contains($0.code.number) }
        guard !misspelt.isEmpty, misspelt.count <= Self.limit else {
            return nil
        }
        self.misspelt = misspelt
        let places = misspelt.compactMap { diagnostic in diagnostic.typo.map { (diagnostic.span, $0) } }
        self.typos = Dictionary(places) { first, _ in first }
    }

    /// The codes for an unknown key, and for a step without a verb that has a key resembling one.
    private static let codes: Set<UInt16> = [102, 112]

    /// Returns the typo diagnostics, merged with the related diagnostics that it removes from `others`.
    ///
    /// Errors inside a step that uses another tool's verb name are deferred, because its keys would have other names
    /// too.
    func diagnostics(taking others: inout [Diagnostic], in root: YAMLNode) -> [Diagnostic] {
        let verbs = self.misspelt.filter {
            $0.code.number == 112 && $0.typo.map { DidYouMean.isSynonym($0.written) } ?? false
        }
        let guessed = verbs.isEmpty ? [] : self.steps(in: root, atKeys: Set(verbs.map(\.span)))
        others.removeAll { other in self.misspelt.contains(other) || guessed.contains { $0.contains(other.span) } }
        // If the value also has the wrong shape for the intended key, add that to the fix.
        return self.misspelt.map { diagnostic in
            guard let typo = diagnostic.typo, let value = self.value(ofKeyAt: diagnostic.span, in: root),
                let index = others.firstIndex(where: { $0.code.number == 101 && $0.span == value })
            else {
                return diagnostic
            }
            let shape = others.remove(at: index)
            var diagnostic = diagnostic
            diagnostic.help = "\(typo.help) \(shape.help ?? shape.message)"
            diagnostic.typo = nil
            return diagnostic
        }
    }

    private func value(ofKeyAt key: SourceSpan, in node: YAMLNode) -> SourceSpan? {
        guard node.span.contains(key) else {
            return nil
        }
        let pair = node.mapping?.first { $0.key.span == key }
        let inner = node.sequence ?? node.mapping?.map(\.value) ?? []
        return pair?.value.span ?? inner.lazy.compactMap { self.value(ofKeyAt: key, in: $0) }.first
    }

    /// The mappings that have a key in one of the places.
    private func steps(in node: YAMLNode, atKeys keys: Set<SourceSpan>) -> [SourceSpan] {
        switch node.kind {
        case .scalar: return []
        case .sequence(let elements): return elements.flatMap { self.steps(in: $0, atKeys: keys) }
        case .mapping(let pairs):
            guard !pairs.contains(where: { keys.contains($0.key.span) }) else {
                return [node.span]
            }
            return pairs.flatMap { self.steps(in: $0.value, atKeys: keys) }
        }
    }

    /// Returns the tree with the corrected keys.
    func corrected(_ node: YAMLNode) -> YAMLNode {
        var node = node
        switch node.kind {
        case .scalar: break
        case .sequence(let elements): node.kind = .sequence(elements.map(self.corrected))
        case .mapping(let pairs):
            var keys = Set(pairs.map(\.key.text))
            node.kind = .mapping(
                pairs.map { pair in
                    var pair = pair
                    if let typo = self.typos[pair.key.span], typo.written == pair.key.text,
                        keys.insert(typo.meant).inserted
                    {
                        pair.key.text = typo.meant
                    }
                    pair.value = self.corrected(pair.value)
                    return pair
                }
            )
        }
        return node
    }
}
