// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVocabulary
import RunbookSource
import RunbookYAML

/// Finds the values of a configuration tree that must not be shown, for `config show` and for diagnostics.
///
/// They are all that ``SecretFinder`` finds, in any section, and all below a key that may hold secrets.
struct SecretSpans {
    /// The parts to mask, by the span of their scalar.
    private(set) var parts: [SourceSpan: [SourceSpan]] = [:]
    /// The classes of the keys so far, because a large inventory repeats a few keys thousands of times.
    private var keys: [String: (isSecret: Bool, mayHoldSecrets: Bool)] = [:]

    private let expanded: Set<SourceSpan>

    /// Searches a tree; in the scalars that are `expanded`, `${…}` is part of the value.
    init(in root: YAMLNode, expanded: Set<SourceSpan> = []) {
        self.expanded = expanded
        self.collect(root, at: [], isSuspect: false, after: "")
    }

    /// Whether the values below a key are masked.
    ///
    /// It accepts a misspelling such as `pasword`, because that is the line that an error message quotes.
    static func isSuspect(_ key: String) -> Bool {
        SecretNames.mayHoldSecrets(key)
            || DidYouMean.typo(for: key.lowercased(), among: ["password", "passphrase", "secret", "token"]) != nil
    }

    private mutating func collect(_ node: YAMLNode, at path: [String], isSuspect: Bool, after option: String) {
        switch node.kind {
        case .sequence(let nodes):
            var option = ""
            for node in nodes {
                self.collect(node, at: path, isSuspect: isSuspect, after: option)
                option = node.scalar?.text ?? ""
            }
        case .mapping(let pairs):
            for pair in pairs {
                let name = pair.key.text
                let key = self.keys[name] ?? (SecretNames.isSecret(name), Self.isSuspect(name))
                self.keys[name] = key
                self.collect(pair.value, at: path + [name], isSuspect: isSuspect || key.mayHoldSecrets, after: "")
            }
        case .scalar(let scalar):
            let text = scalar.text
            // A reference reveals nothing, and messages need to show it.
            if !text.isEmpty, Self.hidesWhole(text, at: path, isSuspect: isSuspect),
                self.expanded.contains(scalar.span) || !SecretFinder.hasReference(text)
            {
                self.parts[scalar.span] = [scalar.span]
                return
            }
            let isSecret = self.keys[path.last ?? ""]?.isSecret == true || SecretNames.isSecret(text, after: option)
            guard isSecret || text.utf8.contains(where: "=: ".utf8.contains), scalar.resolved != .null else {
                return
            }
            for range in SecretFinder(written: text).ranges(key: "", isSecret: isSecret) {
                self.parts[scalar.span, default: []].append(scalar.span(ofUTF8Range: range))
            }
        }
    }

    private static func hidesWhole(_ text: String, at path: [String], isSuspect: Bool) -> Bool {
        if text.utf8.contains(UInt8(ascii: ":")), text.contains("://"),
            text.contains("@") || SecretNames.mayHoldSecrets(query: text)
        {
            return true
        }
        guard path.first == "notifications" else {
            return isSuspect || path.last == "heartbeat_url"
        }
        // A channel named "pagerduty" has these keys.
        if !path.contains("body"), !path.contains("headers"),
            ["kind", "min_severity", "clusters", "sources", "ca_file", "certificate", "server_name"].contains(path.last)
        {
            return false
        }
        return isSuspect || path.last == "url" || path.contains("body") || path.contains("command")
    }
}
