// Selfheal
// SPDX-License-Identifier: Apache-2.0

import KeyTables
import RunbookSource
import RunbookYAML

/// The rules by which one configuration layer overrides another.
///
/// - Mappings are merged recursively by key.
/// - Lists of nodes and people are merged by name, so an entry updates an existing one or is added. An upper layer may
///   write such a list as a mapping from names to changes.
/// - All other values, including other lists, are replaced.
/// - `null` removes the lower value.
/// - Aliases of a key, such as `interval` and `interval_seconds`, count as one key, and the upper layer decides which
///   is used.
///
/// Every value keeps its source position.
struct LayerMerge {
    let sink: DiagnosticSink
    /// Whether `null` is allowed for a key that the lower layer lacks.
    var allowsRemovingAbsentKeys = false

    /// Whether the elements of the list at this path have names.
    static func isNamedList(_ path: [String]) -> Bool {
        let isInCluster = path.count == 2 && path[0] == "cluster" || path.count == 3 && path[0] == "clusters"
        return path == ["people"] || isInCluster && NodeList.all.contains { $0.key == path.last }
    }

    /// Groups of keys that give the same setting: the aliases, and the keys with another unit.
    private static let synonyms: [[String]] =
        [["interval", "interval_seconds"], ["timeout", "timeout_seconds"], ["down_after", "health_check_retries"]]
        + FileFormat.configuration.tables.flatMap { $0.table.aliases.map { [$0.key] + $0.value } }

    /// Returns the aliases of a key.
    static func others(of key: String) -> [String] {
        self.synonyms.first { $0.contains(key) }?.filter { $0 != key } ?? []
    }

    func merge(_ lower: YAMLNode, _ upper: YAMLNode, at path: [String]) -> YAMLNode {
        switch (lower.kind, upper.kind) {
        case (.mapping(let below), .mapping(let above)):
            return YAMLNode(kind: .mapping(self.merge(below, above, at: path)), span: lower.span, alias: lower.alias)
        case (.sequence(let below), .sequence(let above)) where Self.isNamedList(path):
            let changes = above.map { ($0, Self.name(of: $0)) }
            return YAMLNode(kind: .sequence(self.merge(below, changes, at: path)), span: lower.span)
        case (.sequence(let below), .mapping(let above)) where Self.isNamedList(path):
            return YAMLNode(kind: .sequence(self.change(below, above, at: path)), span: lower.span)
        case (.mapping, _), (.sequence, _), (.scalar, _): return upper
        }
    }

    private func merge(_ below: [YAMLPair], _ above: [YAMLPair], at path: [String]) -> [YAMLPair] {
        var pairs: [YAMLPair?] = below
        var places: [String: Int] = [:]
        for (index, pair) in below.enumerated() {
            places[pair.key.text] = index
        }
        for pair in above {
            let key = pair.key.text
            let other = Self.others(of: key).first { places[$0] != nil }
            guard let index = places[key] ?? other.flatMap({ places[$0] }), let old = pairs[index] else {
                guard let pair = self.allowsRemovingAbsentKeys ? Self.withoutNulls(pair) : pair else {
                    continue
                }
                places[key] = pairs.count
                pairs.append(pair)
                continue
            }
            places[old.key.text] = nil
            guard !pair.value.isNull else {
                pairs[index] = nil
                continue
            }
            places[key] = index
            let value = old.key.text == key ? self.merge(old.value, pair.value, at: path + [key]) : pair.value
            pairs[index] = YAMLPair(key: value.scalar == nil ? old.key : pair.key, value: value)
            if old.key.text != key {
                pairs[index]?.key = pair.key
            }
        }
        return pairs.compactMap { $0 }
    }

    private static func withoutNulls(_ pair: YAMLPair) -> YAMLPair? {
        guard !pair.value.isNull else {
            return nil
        }
        var pair = pair
        if let pairs = pair.value.mapping {
            pair.value.kind = .mapping(pairs.compactMap(self.withoutNulls))
        }
        return pair
    }

    // MARK: Named lists

    static func name(of node: YAMLNode) -> String? {
        ["name", "node_id", "host"].lazy.compactMap { node[$0]?.scalar?.text }.first
    }

    private func merge(_ below: [YAMLNode], _ above: [(YAMLNode, String?)], at path: [String]) -> [YAMLNode] {
        var nodes = below
        let places = Self.places(of: below)
        for (node, name) in above {
            if let index = name.flatMap({ places[$0] }) {
                nodes[index] = self.merge(nodes[index], node, at: path + [""])
            } else {
                nodes.append(node)
            }
        }
        return nodes
    }

    private func change(_ below: [YAMLNode], _ above: [YAMLPair], at path: [String]) -> [YAMLNode] {
        var nodes: [YAMLNode?] = below
        let places = Self.places(of: below)
        for pair in above {
            guard let index = places[pair.key.text] else {
                let list = path.last ?? ""
                self.sink.report(
                    .nothingToChange(pair.key.text, in: list, at: pair.key.span, known: places.keys.sorted())
                )
                continue
            }
            nodes[index] = pair.value.isNull ? nil : nodes[index].map { self.merge($0, pair.value, at: path + [""]) }
        }
        return nodes.compactMap { $0 }
    }

    private static func places(of nodes: [YAMLNode]) -> [String: Int] {
        let named = nodes.enumerated().compactMap { index, node in self.name(of: node).map { ($0, index) } }
        return Dictionary(named) { first, _ in first }
    }
}
