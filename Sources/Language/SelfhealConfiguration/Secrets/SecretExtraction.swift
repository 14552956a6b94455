// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary
import RunbookSource
import RunbookYAML

/// Replaces secrets by references in the values of the configuration that are stored with a run.
///
/// A reference must name the same secret when a run is resumed with an edited configuration. The name is therefore the
/// variable's, or else the key with a digest of its place and the surrounding text. It never depends on the secret.
struct SecretExtraction {
    /// The keys that lead to a value.
    private struct Path {
        /// Without the positions in lists.
        var keys: [String] = []
        /// The names of the enclosing nodes, monitors and endpoints.
        var owners: [String] = []
    }

    /// The sections whose values a run stores, at the top level and in each cluster.
    private static let storedSections: Set<String> = ["settings", "defaults", "fixed_parameters", "services"]

    private let substitutions: [SourceSpan: [EnvironmentExpansion.Substitution]]
    /// The variables that are used as a secret somewhere, which makes them secret everywhere.
    private var secretVariables: Set<String>
    private(set) var secrets = ConfiguredSecrets()
    /// The scalars that held a secret.
    private(set) var spans: Set<SourceSpan> = []

    init(_ expansion: EnvironmentExpansion) {
        self.substitutions = expansion.substitutions
        self.secretVariables = expansion.keptVariables
    }

    mutating func extract(from root: YAMLNode) -> YAMLNode {
        let known = self.secretVariables
        let tree = self.extract(from: root, at: Path(), isSecret: false)
        guard self.secretVariables != known else {
            return tree
        }
        self.secrets = ConfiguredSecrets()
        return self.extract(from: root, at: Path(), isSecret: false)
    }

    private mutating func extract(from node: YAMLNode, at path: Path, isSecret: Bool) -> YAMLNode {
        var node = node
        switch node.kind {
        case .scalar(let scalar):
            node.kind = .scalar(self.extract(from: scalar, at: path, isSecret: isSecret))
        case .mapping(let pairs):
            node.kind = .mapping(
                pairs.map { pair in
                    let inner = Path(keys: path.keys + [pair.key.text], owners: path.owners)
                    return YAMLPair(key: pair.key, value: self.extract(from: pair.value, at: inner, isSecret: false))
                }
            )
        case .sequence(let elements):
            let extracted = elements.indices.map { index in
                let element = elements[index]
                let owner = element["name"] ?? element["node_id"] ?? element["host"] ?? element["url"]
                let inner = Path(
                    keys: path.keys,
                    owners: path.owners + [owner?.scalar.map { self.outline(of: $0, without: []) } ?? ""]
                )
                let option = index > 0 ? elements[index - 1].scalar?.text : nil
                let isSecret = SecretNames.isSecret(element.scalar?.text ?? "", after: option ?? "")
                return self.extract(from: element, at: inner, isSecret: isSecret)
            }
            node.kind = .sequence(extracted)
        }
        return node
    }

    /// Returns the secret ranges of a value, or `nil` if runs do not store the value.
    private func ranges(in scalar: YAMLScalar, at keys: [String], isSecret: Bool) -> [Range<Int>]? {
        guard let section = keys.first, let key = keys.last else {
            return []
        }
        if section == "clusters", keys.count > 2 {
            // An entry has the keys of `cluster`, and its own sections of the top level.
            let isSection = Self.storedSections.contains(keys[2])
            let inner = (isSection ? [] : ["cluster"]) + keys.dropFirst(2)
            return self.ranges(in: scalar, at: inner, isSecret: isSecret)
        }
        var finder: SecretFinder {
            SecretFinder(scalar.text, substitutions: self.substitutions[scalar.span] ?? [], known: self.secretVariables)
        }
        let inNode = section == "cluster" ? keys.dropFirst(2).first : nil
        let list = section == "monitoring" ? keys.dropFirst().first : inNode
        let isRoleMonitor = section == "roles" && keys.dropFirst(2).first == "monitor"
        if list == "monitors" || list == "methods" || isRoleMonitor {
            // These are expressions, in which `token="a"` is not an assignment.
            if key == "healthy" || key == "query" { return finder.quotedSecretVariables }
            // Nothing shows which of a plug-in's options takes a password.
            if key == "command", ["plugin", "nagios"].contains(keys.dropLast().last) {
                return finder.ranges(key: key, isSecret: isSecret, adding: finder.variablesInArguments)
            }
            return ["url", "path", "command"].contains(key) ? finder.ranges(key: key, isSecret: isSecret) : []
        }
        if section == "endpoints", keys.dropFirst().first == "headers" {
            return finder.ranges(key: key, isSecret: SecretNames.isLikelySecret(key))
        }
        let isStored =
            Self.storedSections.contains(section) || inNode == "labels" || inNode == "services"
            || keys == ["kubernetes", "url"] || keys == ["endpoints", "proxy"]
        if isStored {
            return finder.ranges(key: key, isSecret: isSecret)
        }
        // The hosts and names of nodes are never secret.
        return section == "cluster" ? [] : nil
    }

    /// Keeps the secrets of a value that stays in the configuration, so that a command's output cannot show them.
    private mutating func keepSecrets(of scalar: YAMLScalar, at keys: [String], isSecret: Bool) {
        let substitutions = self.substitutions[scalar.span] ?? []
        guard let key = keys.last, !substitutions.isEmpty || !SecretFinder.hasReference(scalar.text) else {
            return
        }
        let isCredential =
            keys.first == "notifications" && ["url", "pagerduty"].contains(key) && !substitutions.isEmpty
        let finder = SecretFinder(scalar.text, substitutions: substitutions, known: self.secretVariables)
        let bytes = Array(scalar.text.utf8)
        for range in finder.ranges(key: key, isSecret: isSecret || isCredential) {
            self.secrets.unreferenced.insert(Secret(String(decoding: bytes[range], as: UTF8.self)))
            self.spans.insert(scalar.span)
        }
    }

    private mutating func extract(from scalar: YAMLScalar, at path: Path, isSecret: Bool) -> YAMLScalar {
        let stored = self.ranges(in: scalar, at: path.keys, isSecret: isSecret)
        // `null` is the absence of a value.
        if stored == nil, scalar.resolved != .null {
            self.keepSecrets(of: scalar, at: path.keys, isSecret: isSecret)
        }
        guard let ranges = stored, !ranges.isEmpty, scalar.resolved != .null else {
            return scalar
        }
        let bytes = Array(scalar.text.utf8)
        let substitutions = self.substitutions[scalar.span] ?? []
        let outline = self.outline(of: scalar, without: ranges)
        let digest = ContentDigest(of: Array((path.keys + path.owners + [outline]).joined(separator: "\n").utf8))
        let references = ranges.map { range in
            let variable = substitutions.first { $0.range == range && !$0.isFile }?.name
            if let variable { self.secretVariables.insert(variable) }
            let name = variable ?? "\(path.keys.last ?? "").\(digest.description.suffix(8))"
            return (range, self.secrets.add(String(decoding: bytes[range], as: UTF8.self), named: name))
        }
        self.spans.insert(scalar.span)
        var scalar = scalar
        scalar.text = Self.replacing(references, in: bytes)
        return scalar
    }

    /// The text as it was written, without its secrets, so that another `${HOST}` does not change a reference.
    private func outline(of scalar: YAMLScalar, without secrets: [Range<Int>]) -> String {
        let plain = (self.substitutions[scalar.span] ?? []).filter { !secrets.contains(where: $0.range.overlaps) }
        return Self.replacing(
            secrets.map { ($0, "*") } + plain.map { ($0.range, $0.name) },
            in: Array(scalar.text.utf8)
        )
    }

    private static func replacing(_ parts: [(Range<Int>, String)], in bytes: [UInt8]) -> String {
        var bytes = bytes
        for (range, text) in parts.sorted(by: { ($0.0.lowerBound, $0.0.count) > ($1.0.lowerBound, $1.0.count) }) {
            bytes.replaceSubrange(range, with: text.utf8)
        }
        return String(decoding: bytes, as: UTF8.self)
    }
}
