// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunVocabulary
import RunbookSource
import RunbookYAML

/// The merged configuration, with the origin of every value and with secrets masked.
package struct EffectiveConfiguration: Hashable, Sendable {
    package struct Origin: Hashable, Sendable {
        package enum Kind: String, Hashable, Sendable {
            case file
            /// An entry of `consul.layers`.
            case consul
            /// `--set`, or `--environment`.
            case option
            case `default`
            /// Another key, which takes precedence over this one.
            case key
        }

        package var kind: Kind
        /// The file, the option or the key; empty for a default.
        package var name = ""
        package var line = 0
        package var column = 0
        /// The text with its `${NAME}` or `${file:PATH}`, if the value came from there.
        package var reference: String?
        /// Whether the reference has no value here.
        package var isMissing = false

        package static let `default` = Self(kind: .default)
    }

    package indirect enum Value: Hashable, Sendable {
        case scalar(JSON, Origin)
        case list([Value])
        case mapping([Member])
    }

    package struct Member: Hashable, Sendable {
        package var key: String
        package var value: Value
    }

    package internal(set) var root: Value
    /// The placeholder for secrets.
    package static let mask = "***"

    /// Fails if there is no tree to show.
    ///
    /// `withDefaults` adds the default values, which are known only if there are no errors.
    package init?(_ loaded: LoadedConfiguration, withDefaults: Bool) {
        guard let tree = loaded.tree else {
            return nil
        }
        let reading = EffectiveReading(loaded)
        self.root = reading.value(tree, at: [])
        if withDefaults, let configuration = loaded.configuration {
            self.addDefaults(of: configuration)
        }
    }
}

/// Converts a tree to values and masks its secrets.
private struct EffectiveReading {
    let files: [String: SourceFile]
    let expanded: Set<SourceSpan>
    let broken: Set<SourceSpan>
    let secretSpans: Set<SourceSpan>

    init(_ loaded: LoadedConfiguration) {
        self.files = Dictionary(loaded.files.map { ($0.path, $0) }) { first, _ in first }
        self.expanded = loaded.expanded
        self.broken = loaded.broken
        let found = loaded.tree.map { Array(SecretSpans(in: $0, expanded: loaded.expanded).parts.keys) }
        self.secretSpans = loaded.secretSpans.union(found ?? [])
    }

    func value(_ node: YAMLNode, at path: [String]) -> EffectiveConfiguration.Value {
        switch node.kind {
        case .sequence(let nodes): return .list(nodes.map { self.value($0, at: path) })
        case .mapping(let pairs):
            return .mapping(
                pairs.map { pair in
                    EffectiveConfiguration.Member(
                        key: pair.key.text,
                        value: self.value(pair.value, at: path + [pair.key.text])
                    )
                }
            )
        case .scalar(let scalar):
            let origin = self.origin(of: scalar.span)
            if origin.isMissing {
                return .scalar(.string(origin.reference ?? ""), origin)
            }
            let isMasked = self.secretSpans.contains(scalar.span) || self.hasSecretOrigin(scalar, origin)
            let isPhoneNumber = scalar.text.hasPrefix("+") && ["notifications", "people"].contains(path.first)
            let shown = isPhoneNumber ? .string(scalar.text) : scalar.resolved.json
            return .scalar(isMasked ? .string(EffectiveConfiguration.mask) : shown, origin)
        }
    }

    private func origin(of span: SourceSpan) -> EffectiveConfiguration.Origin {
        let isReference = self.expanded.contains(span) || self.broken.contains(span)
        return EffectiveConfiguration.Origin(
            kind: span.path.hasPrefix("--") ? .option : span.isInConsulLayer ? .consul : .file,
            name: span.path,
            line: span.start.line,
            column: span.start.column,
            reference: isReference ? self.files[span.path].map { Self.reference($0.text(of: span)) } : nil,
            isMissing: self.broken.contains(span)
        )
    }

    /// Returns only the references in a text, because the text around them may be secret.
    private static func reference(_ text: String) -> String {
        var found: [Substring] = []
        var rest = text[...]
        while let start = rest.firstRange(of: "${"), let end = rest[start.upperBound...].firstIndex(of: "}") {
            found.append(rest[start.lowerBound...end])
            rest = rest[rest.index(after: end)...]
        }
        return found.joined(separator: ", ")
    }

    // MARK: Secrets

    /// Whether the source of a value suggests a secret.
    ///
    /// It errs towards masking, because the value can be looked up at its origin.
    private func hasSecretOrigin(_ scalar: YAMLScalar, _ origin: EffectiveConfiguration.Origin) -> Bool {
        if let reference = origin.reference, reference.contains("${file:") || reference.contains("${vault:") {
            return true
        }
        if let reference = origin.reference, reference.contains("${consul:"),
            reference.split(separator: ", ").contains(where: { SecretNames.isLikelySecret(String($0)) })
        {
            return true
        }
        // A variable in the path or query of a URL is usually a token.
        if origin.reference != nil,
            let address = self.files[scalar.span.path]?.text(of: scalar.span).split(separator: "://").dropFirst().first,
            address.drop(while: { $0 != "/" && $0 != "?" }).contains("${")
        {
            return true
        }
        return false
    }
}

extension YAMLScalar.Resolved {
    var json: JSON {
        switch self {
        case .null: .null
        case .bool(let value): .bool(value)
        case .int(let value): .int(value)
        case .double(let value): .double(value)
        case .string(let value): .string(value)
        }
    }
}
