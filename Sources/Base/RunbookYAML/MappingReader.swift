// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import KeyTables
package import RunbookSource

/// Collects diagnostics while a tree is read.
///
/// Reading never stops at an error.
package final class DiagnosticSink {
    package private(set) var diagnostics: [Diagnostic] = []

    /// A cache that the reader of one kind of file shares across the file.
    package let memory: AnyObject?
    /// The table of each mapping that has been read, by its place.
    package fileprivate(set) var tables: [SourceSpan: KeyTable] = [:]

    package init(memory: AnyObject? = nil) {
        self.memory = memory
    }

    /// The maximum number of diagnostics, which bounds memory for a file of the wrong kind.
    private static let limit = 2_000

    package func report(_ diagnostic: Diagnostic) {
        if self.diagnostics.count < Self.limit {
            self.diagnostics.append(diagnostic)
        } else if self.diagnostics.count == Self.limit {
            self.diagnostics.append(.tooManyMistakes(Self.limit, at: diagnostic.span))
        }
    }
}

/// Reads the values of a mapping by key, and reports the keys that its table does not have.
///
/// Every `take` reports a value of the wrong shape and returns nothing for it, so that a caller cannot tell it from a missing one; what is
/// *required* is reported once, by ``finish(reportingUnknownKeys:)``, and not at all when it is only misspelt.
package struct MappingReader {
    /// The mapping's name for messages, such as `step 'check'` or `'retry'`.
    package var what: String {
        guard let name = self.name else {
            return self.kind
        }
        return self.kind.isEmpty ? "'\(name)'" : "\(self.kind) '\(name)'"
    }
    /// The kind of mapping, such as `step`.
    ///
    /// Its name is appended only when a message is built.
    package var kind: String
    package var name: String?
    /// The position of the mapping, including its key.
    package let span: SourceSpan
    private let pairs: [YAMLPair]
    package let sink: DiagnosticSink
    /// The accepted keys.
    ///
    /// A caller replaces it if one key decides which others are valid.
    package var table: KeyTable
    /// Keys outside the table that the caller has reported in its own way.
    private var claimed: Set<String> = []
    private var missing: [(key: String, help: String?)] = []

    /// Fails with a diagnostic if the node is not a mapping.
    package init?(
        _ node: YAMLNode,
        what: String,
        keys: KeyTable,
        sink: DiagnosticSink,
        help: @autoclosure () -> String? = nil
    ) {
        self.init(node, kind: what, name: nil, keys: keys, sink: sink, help: help())
    }

    /// Creates a reader for a mapping that messages call `kind 'name'`, or `'name'` if there is no kind.
    package init?(
        _ node: YAMLNode,
        kind: String,
        name: String?,
        keys: KeyTable,
        sink: DiagnosticSink,
        help: @autoclosure () -> String? = nil
    ) {
        self.kind = kind
        self.name = name
        self.span = node.span
        self.sink = sink
        self.table = keys
        self.pairs = node.mapping ?? []
        guard node.mapping != nil else {
            sink.report(.notMapping(self.what, found: node, help: help()))
            return nil
        }
    }

    // MARK: Keys

    /// The value of a key or of one of its aliases.
    package func take(_ key: String) -> YAMLNode? {
        self.pair(key)?.value
    }

    package func pair(_ key: String) -> YAMLPair? {
        assert(self.table.contains(key), "'\(key)' is not in the key table '\(self.table.name)'")
        return self.writtenPair(key) ?? self.table.aliases[key]?.lazy.compactMap(self.writtenPair).first
    }

    private func writtenPair(_ key: String) -> YAMLPair? {
        self.pairs.first { $0.key.text == key }
    }

    /// The pairs with one of these keys, in the order of the file.
    package func pairs(of keys: [String]) -> [YAMLPair] {
        self.pairs.filter { keys.contains($0.key.text) }
    }

    /// Returns the pairs with these keys, and keeps ``finish(reportingUnknownKeys:)`` from reporting them.
    package mutating func claim(_ keys: [String]) -> [YAMLPair] {
        let keys = Set(keys)
        self.claimed.formUnion(keys)
        return self.pairs.filter { keys.contains($0.key.text) }
    }

    /// Returns the first pair with one of these keys, and the second if there is one.
    package func choice(of keys: [String]) -> (pair: YAMLPair, second: YAMLPair?)? {
        let found = self.pairs(of: keys)
        return found.first.map { ($0, found.dropFirst().first) }
    }

    package mutating func require(_ key: String, because help: String? = nil) -> YAMLNode? {
        guard let node = self.take(key) else {
            if !self.missing.contains(where: { $0.key == key }) {
                self.missing.append((key, help))
            }
            return nil
        }
        return node
    }

    /// The maximum number of unknown keys to report.
    ///
    /// A mapping with more is of the wrong kind.
    private static let unknownKeyLimit = 100

    /// Reports unknown keys with a suggestion, missing keys, and keys that are given together with an alias.
    ///
    /// - Parameter reportingUnknownKeys: `false` if the valid keys depend on a key that is missing or invalid. A
    ///   misspelt required key is reported in either case.
    package func finish(reportingUnknownKeys: Bool = true) {
        self.sink.tables[self.span] = self.table
        self.reportRepeatedKeys()
        var misspelt: [String] = []
        let strange = self.unknownPairs
        if !strange.isEmpty {
            let present = Set(self.pairs.map(\.key.text))
            let absent = self.table.names.filter { !present.contains($0) }
            let known = self.table.names.sorted()
            for pair in strange.prefix(Self.unknownKeyLimit) {
                let meant = DidYouMean.suggestion(for: pair.key.text, among: absent)
                // An unknown key was probably meant to be the missing one.
                let lacking =
                    meant == nil && reportingUnknownKeys ? self.missing.first { !misspelt.contains($0.key) }?.key : nil
                (meant ?? lacking).map { misspelt.append($0) }
                if reportingUnknownKeys || self.missing.contains(where: { $0.key == meant }) {
                    self.sink.report(
                        .unknownKey(pair.key.text, in: self.what, at: pair.key.span, known: known, lacking: lacking)
                    )
                }
            }
        }
        for (key, help) in self.missing where !misspelt.contains(key) {
            self.sink.report(.missingKey(key, in: self.what, at: self.span, help: help))
        }
    }

    private func reportRepeatedKeys() {
        for (name, aliases) in self.table.aliases {
            let keys = ([name] + aliases).compactMap { self.writtenPair($0)?.key }
            if keys.count > 1 {
                self.sink.report(.sameMeaning(keys[1].text, keys[0].text, at: keys[1].span, first: keys[0].span))
            }
        }
    }

    /// The place of a key that is written with exactly this name.
    package func keySpan(_ key: String) -> SourceSpan? {
        self.writtenPair(key)?.key.span
    }

    private var unknownPairs: [YAMLPair] {
        self.pairs.filter { !self.table.contains($0.key.text) && !self.claimed.contains($0.key.text) }
    }

    /// The keys that the table does not have.
    package var unknownKeys: [String] {
        self.unknownPairs.map(\.key.text)
    }

    /// The scalar values of unknown keys.
    package var unknownKeyValues: [String] {
        self.unknownPairs.compactMap { $0.value.spannedText?.value }
    }

    /// Whether an unknown key looks like one of these.
    package func hasMisspelling(of keys: [String]) -> Bool {
        self.unknownKeys.contains { DidYouMean.suggestion(for: $0, among: keys) != nil }
    }

    // MARK: Shapes

    package func text(_ key: String) -> Spanned<String>? {
        self.pair(key).flatMap { self.text($0.value, $0.key.text) }
    }

    package mutating func requiredText(_ key: String, because help: String? = nil) -> Spanned<String>? {
        self.require(key, because: help) == nil ? nil : self.text(key)
    }

    package func text(_ node: YAMLNode, _ key: String, isInList: Bool = false) -> Spanned<String>? {
        guard let text = node.spannedText else {
            // `role: sre` in a list is a mapping, and `role:sre` a text.
            let pair = node.mapping.flatMap { isInList && $0.count == 1 ? $0[0] : nil }
            let help = pair.flatMap { pair in
                pair.value.scalar.map {
                    "write \(pair.key.text):\($0.text) without a space, or quote it to keep the space"
                }
            }
            self.sink.report(.wrongShape(key, needed: "text", found: node, help: help))
            return nil
        }
        return text
    }

    /// A list of texts; a single text is a list of one.
    package func texts(_ key: String) -> [Spanned<String>]? {
        guard let pair = self.pair(key) else {
            return nil
        }
        let (key, node) = (pair.key.text, pair.value)
        guard case .sequence(let elements) = node.kind else {
            return self.text(node, key).map { [$0] }
        }
        return elements.compactMap { self.text($0, key, isInList: true) }
    }

    /// An integer within the limits that the table gives.
    package func int(_ key: String) -> Spanned<Int>? {
        self.take(key).flatMap { self.int($0, key, in: self.table.range(of: key)) }
    }

    package func int(_ node: YAMLNode, _ key: String, in range: ClosedRange<Int>) -> Spanned<Int>? {
        guard let number = node.scalar?.wholeNumber, let value = Int(exactly: number) else {
            let help = "write it in digits, without a leading 0"
            self.sink.report(.wrongShape(key, needed: "a whole number", found: node, help: help))
            return nil
        }
        guard range.contains(value) else {
            self.sink.report(.outOfRange(key, value, range, at: node.span))
            return nil
        }
        return Spanned(value, at: node.span)
    }

    /// A boolean, or the table's default.
    package func flag(_ key: String) -> Bool {
        self.bool(key)?.value ?? self.table.defaultValue(of: key)
    }

    package func bool(_ key: String) -> Spanned<Bool>? {
        guard let node = self.take(key) else {
            return nil
        }
        guard case .bool(let value) = node.scalar?.resolved else {
            self.sink.report(
                .wrongShape(
                    key,
                    needed: "true or false",
                    found: node,
                    help: "write true or false, without quotes"
                )
            )
            return nil
        }
        return Spanned(value, at: node.span)
    }

    @inlinable
    package func word<Word: RawRepresentable & CaseIterable & Sendable>(
        _ key: String,
        _ type: Word.Type = Word.self
    ) -> Spanned<Word>? where Word.RawValue == String {
        guard let text = self.text(key) else {
            return nil
        }
        return self.word(text, key)
    }

    @inlinable
    package func word<Word: RawRepresentable & CaseIterable & Sendable>(
        _ node: YAMLNode,
        _ key: String,
        _ type: Word.Type = Word.self
    ) -> Spanned<Word>? where Word.RawValue == String {
        self.text(node, key).flatMap { self.word($0, key) }
    }

    @inlinable
    package func word<Word: RawRepresentable & CaseIterable & Sendable>(
        _ text: Spanned<String>,
        _ key: String,
        besides others: [Word] = []
    ) -> Spanned<Word>? where Word.RawValue == String {
        guard let word = Word(rawValue: text.value),
            others.isEmpty || !others.contains(where: { $0.rawValue == text.value })
        else {
            let known = Word.allCases.filter { word in !others.contains { $0.rawValue == word.rawValue } }
            self.refuse(text, for: key, known: known.map(\.rawValue))
            return nil
        }
        return Spanned(word, at: text.span)
    }

    package func refuse(_ word: Spanned<String>, for key: String, known: [String]) {
        self.sink.report(.unknownWord(word.value, for: key, at: word.span, known: known))
    }

    package func elements(_ key: String, _ needed: String) -> [YAMLNode]? {
        guard let node = self.take(key) else {
            return nil
        }
        guard case .sequence(let elements) = node.kind else {
            let help = node.scalar.flatMap { $0.isNull ? nil : "write \(key): [\($0.text)]" }
            self.sink.report(.wrongShape(key, needed: needed, shape: .list, found: node, help: help))
            return nil
        }
        return elements
    }

    /// Reads the pairs of a mapping with user-defined keys.
    package func named(_ key: String, _ needed: String) -> [(name: Spanned<String>, value: YAMLNode)]? {
        guard let node = self.take(key) else {
            return nil
        }
        guard case .mapping(let pairs) = node.kind else {
            self.sink.report(.wrongShape(key, needed: needed, shape: .mapping, found: node, help: nil))
            return nil
        }
        return pairs.map { (Spanned($0.key.text, at: $0.key.span), $0.value) }
    }
}

extension MappingReader {
    /// Returns a reader without pairs, for reading the scalars of a list.
    package static func forTexts(_ sink: DiagnosticSink, at span: SourceSpan) -> MappingReader? {
        MappingReader(empty: "a list", span: span, sink: sink)
    }

    private init(empty what: String, span: SourceSpan, sink: DiagnosticSink) {
        self.kind = what
        self.span = span
        self.pairs = []
        self.sink = sink
        self.table = .userDefined
    }
}

extension KeyTable {
    /// The table of a mapping whose keys the user chooses; its reader is not finished.
    package static let userDefined = KeyTable("user_defined", [])
}
