// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions

/// A small map of named values.
///
/// It uses linear search, which is faster than hashing at this size.
struct NamedValues: Hashable, Sendable {
    struct Entry: Hashable, Sendable {
        let name: String
        let value: CELValue
        /// Whether the value contains nodes, whose facts keep changing.
        let containsNodes: Bool
        /// The value with the configuration's references sealed, or `nil` if it has no references.
        let sealed: CELValue?

        init(_ name: String, _ value: CELValue, sealed: CELValue? = nil) {
            self.sealed = sealed
            self.name = name
            self.value = value
            self.containsNodes = NodeValue.containsNodes(value)
        }
    }

    /// The entries, with unique names.
    private(set) var entries: [Entry] = []

    subscript(name: String) -> CELValue? {
        self.entry(name)?.value
    }

    func entry(_ name: String) -> Entry? {
        self.entries.first { $0.name.isSame(as: name) }
    }

    mutating func set(_ name: String, to value: CELValue, sealed: CELValue? = nil) {
        let entry = Entry(name, value, sealed: sealed)
        if let index = self.entries.firstIndex(where: { $0.name == name }) {
            self.entries[index] = entry
        } else {
            self.entries.append(entry)
        }
    }
}

extension NamedValues: ExpressibleByDictionaryLiteral {
    init(dictionaryLiteral values: (String, CELValue)...) {
        self.entries = values.map { Entry($0, $1) }
    }
}

extension String {
    /// Compares two names, checking the length first because different ASCII names usually differ in length.
    func isSame(as name: String) -> Bool {
        self.utf8.count == name.utf8.count && self == name
    }
}
