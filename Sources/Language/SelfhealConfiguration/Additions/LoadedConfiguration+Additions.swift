// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunbookSource
import RunbookYAML

/// Tries additions on a configuration, and prints them.
extension LoadedConfiguration {
    /// The arguments with which a configuration was loaded.
    struct Origin: Sendable {
        let document: YAMLDocument
        var sources: ConfigurationSources
        let baseDirectory: String
    }

    /// Loads the configuration again with these entries, as if every secret were available.
    package func adding(_ additions: [Addition]) -> LoadedConfiguration {
        guard var origin = self.origin else {
            return self
        }
        origin.sources.assumesSecrets = true
        origin.sources.settings += Self.grouped(additions, by: \.path).map { group in
            let kept = (group[0].replaced(in: self.tree)?.sequence ?? []).compactMap {
                $0.scalar?.text.debugDescription
            }
            let list = "[\((kept + group.map(\.value)).joined(separator: ", "))]"
            return "\(group[0].path.joined(separator: "."))=\(group[0].isElement ? list : group[0].value)"
        }
        return SelfhealConfiguration.load(origin.document, from: origin.sources, baseDirectory: origin.baseDirectory)
    }

    /// Returns the entries as YAML that can be appended to the main file, or else says that they must be merged.
    package func block(of additions: [Addition], others: [LoadedConfiguration]) -> String {
        let root = self.origin?.document.root
        let new = additions.filter { root?[$0.path[0]] == nil }
        let merged = additions.filter { !new.contains($0) }
        guard merged.isEmpty || root?["base_config"] == nil,
            ([self] + others).allSatisfy({ loaded in additions.allSatisfy { $0.replaced(in: loaded.tree) == nil } })
        else {
            let heading =
                "# Add this to the configuration, with your own values. Merge the sections that it already has."
            return ([heading] + Self.lines(additions)).joined(separator: "\n")
        }
        var lines = ["# Add this to the end of the configuration, with your own values."] + Self.lines(new)
        if !merged.isEmpty {
            lines.append("base_config:  # is merged with your sections of the same names")
            lines += Self.lines(merged).map { "  \($0)" }
        }
        return lines.joined(separator: "\n")
    }

    private static func lines(_ additions: [Addition], depth: Int = 0) -> [String] {
        func text(_ addition: Addition) -> String { addition.value + (addition.comment.map { "  # \($0)" } ?? "") }
        return self.grouped(additions) { $0.path[depth] }.flatMap { group -> [String] in
            let key = group[0].path[depth]
            guard let leaf = group.first(where: { $0.path.count == depth + 1 }) else {
                return ["\(key):"] + self.lines(group, depth: depth + 1).map { "  \($0)" }
            }
            return leaf.isElement ? ["\(key):"] + group.map { "  - \(text($0))" } : ["\(key): \(text(leaf))"]
        }
    }

    /// Returns the groups in the order of their first entries.
    private static func grouped<Key: Hashable>(_ additions: [Addition], by key: (Addition) -> Key) -> [[Addition]] {
        var groups = Dictionary(grouping: additions, by: key)
        return additions.compactMap { groups.removeValue(forKey: key($0)) }
    }

    /// Returns a `data_dir` for each ZooKeeper member of the default cluster that has none.
    package var dataDirectories: [Addition] {
        Addition.toNodes(in: self.tree, lists: ["zookeeper_nodes"], comment: "the directory with 'myid'") { _, node in
            node["data_dir"] == nil ? ["data_dir: /var/lib/zookeeper"] : nil
        }
    }
}
