// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunbookSource
import RunbookYAML

/// A channel that is unusable here because environment variables or secret files are missing.
package struct IncompleteChannel: Hashable, Sendable {
    package var name: String
    /// The unvalidated kind from the file, such as `smtp` or `webhook`.
    package var kind: String
    package var missing: [String]
    /// The errors from reading secret files, Vault or Consul; an unset variable has none.
    package var reasons: [String] = []
}

extension YAMLNode {
    /// Removes the channels whose secrets are unavailable, along with their diagnostics.
    mutating func removeIncompleteChannels(_ expansion: inout EnvironmentExpansion) -> [IncompleteChannel] {
        var incomplete: [IncompleteChannel] = []
        self.change("notifications") { notifications in
            notifications.change("channels") { $0.removePairs(&incomplete, &expansion) { _ in true } }
            notifications.removePairs(&incomplete, &expansion) { name in
                ConfigurationReader.shortForms.contains { $0.word.rawValue == name }
            }
        }
        return incomplete
    }

    private mutating func change(_ key: String, _ body: (inout YAMLNode) -> Void) {
        guard var pairs = self.mapping, let index = pairs.firstIndex(where: { $0.key.text == key }) else {
            return
        }
        body(&pairs[index].value)
        self.kind = .mapping(pairs)
    }

    private mutating func removePairs(
        _ incomplete: inout [IncompleteChannel],
        _ expansion: inout EnvironmentExpansion,
        where isChannel: (String) -> Bool
    ) {
        guard let pairs = self.mapping else {
            return
        }
        var kept: [YAMLPair] = []
        for pair in pairs {
            let spans = pair.value.scalarSpans
            let missing = spans.flatMap { expansion.missing[$0] ?? [] }
            guard isChannel(pair.key.text), !missing.isEmpty else {
                kept.append(pair)
                continue
            }
            let kind = pair.value["kind"]?.scalar?.text ?? pair.key.text
            let isMissing = { (diagnostic: Diagnostic) in
                [501, 567].contains(diagnostic.code.number)
                    && spans.contains { $0.contains(diagnostic.span) }
            }
            let reasons = expansion.diagnostics.filter { isMissing($0) && $0.code.number == 567 }.map(\.message)
            incomplete.append(IncompleteChannel(name: pair.key.text, kind: kind, missing: missing, reasons: reasons))
            expansion.diagnostics.removeAll(where: isMissing)
        }
        self.kind = .mapping(kept)
    }

    var scalarSpans: [SourceSpan] {
        switch self.kind {
        case .scalar(let scalar): [scalar.span]
        case .sequence(let nodes): nodes.flatMap(\.scalarSpans)
        case .mapping(let pairs): pairs.flatMap(\.value.scalarSpans)
        }
    }
}
