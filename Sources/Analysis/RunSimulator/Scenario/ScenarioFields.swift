// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import KeyTables
package import RunVocabulary
package import RunbookSource
package import RunbookYAML

/// Collects a scenario's diagnostics while it is read.
package final class ScenarioErrors {
    package private(set) var diagnostics: [Diagnostic] = []

    package init() {}

    package func report(_ diagnostic: Diagnostic) {
        self.diagnostics.append(diagnostic)
    }
}

/// Takes the values of one mapping of a scenario by key, and reports the keys that its table does not have.
package struct ScenarioFields {
    package let what: String
    package let span: SourceSpan
    private let pairs: [YAMLPair]
    private let mistakes: ScenarioErrors
    /// The accepted keys.
    ///
    /// A caller replaces it if one key decides which others are valid.
    package var table: KeyTable

    /// Fails with a diagnostic if the node is not a mapping.
    ///
    /// A null value counts as an empty mapping.
    package init?(_ node: YAMLNode, what: String, keys: KeyTable, _ mistakes: ScenarioErrors) {
        self.table = keys
        self.what = what
        self.span = node.span
        self.mistakes = mistakes
        switch node.kind {
        case .mapping(let pairs): self.pairs = pairs
        case .scalar where node.isNull: self.pairs = []
        case .scalar, .sequence:
            mistakes.report(.scenarioShape(what, needed: "a mapping of keys to values", found: node))
            return nil
        }
    }

    package func take(_ key: String) -> YAMLNode? {
        self.pair(key)?.value
    }

    package func pair(_ key: String) -> YAMLPair? {
        assert(self.table.contains(key), "'\(key)' is not in the key table '\(self.table.name)'")
        return self.pairs.first { $0.key.text == key }
    }

    package func require(_ key: String, because help: String? = nil) -> YAMLNode? {
        guard let node = self.take(key) else {
            if !self.isMisspelt(key) {
                self.mistakes.report(.scenarioMissing(key, in: self.what, at: self.span, help: help))
            }
            return nil
        }
        return node
    }

    /// Whether an unknown key is probably a misspelling of this one.
    ///
    /// `finish` then reports it, so that one mistake gives one message.
    package func isMisspelt(_ key: String) -> Bool {
        self.pairs.contains {
            !self.table.contains($0.key.text) && DidYouMean.typo(for: $0.key.text, among: [key]) != nil
        }
    }

    package func finish() {
        for pair in self.pairs where !self.table.contains(pair.key.text) {
            self.mistakes.report(
                .scenarioUnknownKey(pair.key.text, in: self.what, at: pair.key.span, known: self.table.names)
            )
        }
    }

    /// Reports only the misspellings of these keys, for mappings whose other keys depend on them.
    package func finish(onlyMisspellingsOf keys: [String]) {
        for pair in self.pairs where !self.table.contains(pair.key.text) {
            if DidYouMean.typo(for: pair.key.text, among: keys) != nil {
                self.mistakes.report(
                    .scenarioUnknownKey(pair.key.text, in: self.what, at: pair.key.span, known: keys)
                )
            }
        }
    }

    // MARK: Shapes

    package func text(_ key: String) -> String? {
        self.take(key).flatMap { self.text(of: $0, key) }
    }

    package func text(of node: YAMLNode, _ key: String) -> String? {
        guard let scalar = node.scalar, !node.isNull else {
            self.mistakes.report(.scenarioShape("'\(key)'", needed: "text", found: node))
            return nil
        }
        return scalar.text
    }

    /// A list of texts; a single text is a list of one.
    package func texts(_ key: String) -> [(text: String, span: SourceSpan)]? {
        self.take(key).map { self.texts(of: $0, key) }
    }

    package func texts(of node: YAMLNode, _ key: String) -> [(text: String, span: SourceSpan)] {
        (node.sequence ?? [node]).compactMap { element in
            self.text(of: element, key).map { ($0, element.span) }
        }
    }

    /// An integer within the limits that the table gives, or else the table's default.
    package func int(_ key: String) -> Int64? {
        self.take(key).flatMap { self.int(of: $0, key) } ?? self.table[key]?.defaultValue?.intValue
    }

    /// An integer within the limits of `key`; for a value in a mapping, `name` is the value's own key.
    package func int(of node: YAMLNode, _ key: String, name: String? = nil, least: Int? = nil) -> Int64? {
        let limits = self.table.range(of: key)
        let (key, range) = (name ?? key, Int64(least ?? limits.lowerBound)...Int64(limits.upperBound))
        guard let value = node.scalar?.wholeNumber else {
            self.mistakes.report(.scenarioShape("'\(key)'", needed: "a whole number", found: node))
            return nil
        }
        guard range.contains(value) else {
            self.mistakes.report(.scenarioOutOfRange(key, value, range, at: node.span))
            return nil
        }
        return value
    }

    /// A boolean, or the table's default.
    package func flag(_ key: String) -> Bool {
        self.bool(key) ?? self.table.defaultValue(of: key)
    }

    package func bool(_ key: String) -> Bool? {
        guard let node = self.take(key) else {
            return nil
        }
        guard case .bool(let value) = node.scalar?.resolved else {
            self.mistakes.report(.scenarioShape("'\(key)'", needed: "true or false", found: node))
            return nil
        }
        return value
    }

    package func word<Word: RawRepresentable & CaseIterable>(
        _ key: String,
        _ type: Word.Type = Word.self
    ) -> Word? where Word.RawValue == String {
        guard let node = self.take(key), let text = self.text(of: node, key) else {
            return nil
        }
        let word = Word(rawValue: text)
        if word == nil {
            self.mistakes.report(
                .scenarioUnknownWord(text, for: key, at: node.span, known: Word.allCases.map(\.rawValue))
            )
        }
        return word
    }

    package func duration(_ key: String) -> Milliseconds? {
        self.take(key).flatMap { self.duration(of: $0, key) }
    }

    /// A duration within the limits that the table gives.
    package func limitedDuration(_ key: String) -> Milliseconds? {
        guard let node = self.take(key), let length = self.duration(of: node, key) else {
            return nil
        }
        let range = self.table.durations(of: key)
        guard range.contains(length) else {
            self.mistakes.report(.scenarioOutOfRange(key, length, range, at: node.span))
            return nil
        }
        return length
    }

    package func duration(of node: YAMLNode, _ key: String) -> Milliseconds? {
        guard let text = self.text(of: node, key) else {
            return nil
        }
        guard let duration = Milliseconds(text: text) else {
            self.mistakes.report(.scenarioDuration(text, at: node.span))
            return nil
        }
        return duration
    }

    /// `30s`, or `{ min: 20s, max: 1m }`, perhaps with `p50` and `p95`.
    package func length(_ key: String) -> DurationDistribution? {
        self.take(key).flatMap { self.length(of: $0, key) }
    }

    package func length(of node: YAMLNode, _ key: String) -> DurationDistribution? {
        guard node.mapping != nil else {
            return self.duration(of: node, key).map { .always($0) }
        }
        guard let fields = ScenarioFields(node, what: "'\(key)'", keys: .distribution, self.mistakes) else {
            return nil
        }
        let least = fields.require("min").flatMap { fields.duration(of: $0, "min") }
        let half = fields.duration("p50")
        let nearlyAll = fields.duration("p95")
        let most = fields.require("max").flatMap { fields.duration(of: $0, "max") }
        fields.finish()
        guard let least, let most else {
            return nil
        }
        guard least <= most else {
            self.mistakes.report(.scenarioReversed(key, least, most, at: node.span))
            return nil
        }
        let marks = [("min", least), ("p50", half), ("p95", nearlyAll), ("max", most)].compactMap { name, length in
            length.map { (name, $0) }
        }
        for (before, after) in zip(marks, marks.dropFirst()) where before.1 > after.1 {
            self.mistakes.report(.scenarioPercentiles(key, before, after, at: node.span))
            return nil
        }
        let percentiles: [(UInt64, Milliseconds?)] = [(50, half), (95, nearlyAll)]
        return DurationDistribution(
            least...most,
            percentiles: percentiles.compactMap { percent, length in
                length.map { (percent, $0) }
            }
        )
    }

    /// Reads a probability in percent.
    package func chance() -> Int? {
        self.take("chance").flatMap { self.int(of: $0, "chance") }.map { Int($0) }
    }

    package func elements(_ key: String) -> [YAMLNode] {
        guard let node = self.take(key) else {
            return []
        }
        guard let elements = node.sequence else {
            self.mistakes.report(.scenarioShape("'\(key)'", needed: "a list", found: node))
            return []
        }
        return elements
    }

    /// The pairs of a mapping whose keys are names.
    package func named(_ key: String) -> [YAMLPair] {
        guard let node = self.take(key), !node.isNull else {
            return []
        }
        guard let pairs = node.mapping else {
            self.mistakes.report(.scenarioShape("'\(key)'", needed: "a mapping of names", found: node))
            return []
        }
        return pairs
    }
}
