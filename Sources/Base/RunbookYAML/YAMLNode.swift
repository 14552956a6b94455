// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunbookSource

/// A YAML value with its source position.
///
/// The tree mirrors the source, except that aliases are expanded. Scalars are not typed until they are read; see
/// ``YAMLScalar/resolved``.
package struct YAMLNode: Hashable, Sendable {
    package enum Kind: Hashable, Sendable {
        case scalar(YAMLScalar)
        case sequence([YAMLNode])
        /// A mapping, with unique keys in file order.
        case mapping([YAMLPair])
    }

    /// A compact form that is half the size of separate kind, span and alias fields, because the tree dominates a long
    /// file's memory.
    private enum Storage: Hashable, Sendable {
        case scalar(YAMLScalar)
        case sequence([YAMLNode], SourceSpan)
        case mapping([YAMLPair], SourceSpan)
        /// A value that was written at another position.
        indirect case moved(Kind, SourceSpan, alias: SourceSpan?)
    }

    private let storage: Storage

    package init(kind: Kind, span: SourceSpan, alias: SourceSpan? = nil) {
        self.storage =
            switch (kind, alias) {
            case (.scalar(let scalar), nil) where scalar.span == span: .scalar(scalar)
            case (.sequence(let nodes), nil): .sequence(nodes, span)
            case (.mapping(let pairs), nil): .mapping(pairs, span)
            default: .moved(kind, span, alias: alias)
            }
    }

    init(_ scalar: YAMLScalar) {
        self.storage = .scalar(scalar)
    }

    package var kind: Kind {
        get {
            switch self.storage {
            case .scalar(let scalar): .scalar(scalar)
            case .sequence(let nodes, _): .sequence(nodes)
            case .mapping(let pairs, _): .mapping(pairs)
            case .moved(let kind, _, _): kind
            }
        }
        set { self = Self(kind: newValue, span: self.span, alias: self.alias) }
    }

    /// The range of the value itself.
    ///
    /// It excludes anchors, comments and surrounding blank lines. An omitted value has an empty span after its colon.
    package var span: SourceSpan {
        get {
            switch self.storage {
            case .scalar(let scalar): scalar.span
            case .sequence(_, let span), .mapping(_, let span), .moved(_, let span, _): span
            }
        }
        set { self = Self(kind: self.kind, span: newValue, alias: self.alias) }
    }

    /// The position of the alias that produced this value, if any.
    ///
    /// `span` is then the anchored value's.
    package var alias: SourceSpan? {
        get { if case .moved(_, _, let alias) = self.storage { alias } else { nil } }
        set { self = Self(kind: self.kind, span: self.span, alias: newValue) }
    }
}

/// A key and its value in a mapping.
package struct YAMLPair: Hashable, Sendable {
    package var key: YAMLScalar
    package var value: YAMLNode

    package init(key: YAMLScalar, value: YAMLNode) {
        self.key = key
        self.value = value
    }

    /// From the key to the end of its value.
    package var span: SourceSpan { self.key.span.joined(with: self.value.alias ?? self.value.span) }
}

extension YAMLNode {
    package var scalar: YAMLScalar? {
        switch self.storage {
        case .scalar(let scalar), .moved(.scalar(let scalar), _, _): scalar
        default: nil
        }
    }

    package var sequence: [YAMLNode]? {
        if case .sequence(let nodes) = self.kind { nodes } else { nil }
    }

    package var mapping: [YAMLPair]? {
        if case .mapping(let pairs) = self.kind { pairs } else { nil }
    }

    /// The value under a key; nil when there is none, and for anything but a mapping.
    package subscript(_ key: String) -> YAMLNode? { self.pair(key)?.value }

    package func pair(_ key: String) -> YAMLPair? { self.mapping?.first { $0.key.text == key } }

    package subscript(_ index: Int) -> YAMLNode? {
        guard let nodes = self.sequence, nodes.indices.contains(index) else { return nil }
        return nodes[index]
    }

    /// Whether the value is left out, or written `null` or `~`.
    package var isNull: Bool {
        if case .scalar(let scalar) = self.kind { scalar.isNull } else { false }
    }

    /// The text with its position, or `nil` for `null` and for collections.
    package var spannedText: Spanned<String>? {
        guard case .scalar(let scalar) = self.kind, !scalar.isNull else { return nil }
        return Spanned(scalar.text, at: self.span)
    }

    /// The kind of this value for use in a message, such as `a list`, `a mapping`, `a number` or `text`.
    package var kindName: String {
        switch self.kind {
        case .scalar(let scalar): scalar.resolved.kindName
        case .sequence: "a list"
        case .mapping: "a mapping"
        }
    }
}
