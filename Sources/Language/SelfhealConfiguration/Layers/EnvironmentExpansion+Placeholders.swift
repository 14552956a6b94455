// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunbookSource
import RunbookYAML

extension EnvironmentExpansion {
    /// Replaces each value that is not available with one of the form that its key needs, and returns their number.
    mutating func assumeMissingValues(in tree: inout YAMLNode) -> Int {
        var count = 0
        func assume(_ node: YAMLNode, under key: String) -> YAMLNode {
            var node = node
            switch node.kind {
            case .scalar(var scalar) where self.missing[scalar.span] != nil:
                count += 1
                self.diagnostics.removeAll { scalar.span.contains($0.span) }
                scalar.text = Self.placeholder(for: key, number: count)
                node.kind = .scalar(scalar)
            case .scalar: break
            case .sequence(let elements): node.kind = .sequence(elements.map { assume($0, under: key) })
            case .mapping(let pairs):
                node.kind = .mapping(pairs.map { YAMLPair(key: $0.key, value: assume($0.value, under: $0.key.text)) })
            }
            return node
        }
        tree = assume(tree, under: "")
        return count
    }

    private static func placeholder(for key: String, number: Int) -> String {
        switch key {
        case "postgres": "postgresql://assumed.invalid/selfheal"
        case "port": "1"
        case "listen": "127.0.0.1:1"
        case _ where key.hasSuffix("url") || ["address", "issuer", "proxy", "endpoint"].contains(key):
            "https://assumed-\(number).invalid"
        default: "assumed-value-that-is-not-available-\(number)"
        }
    }
}
