// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunVocabulary

/// The keys of one kind of YAML mapping.
///
/// Readers take the accepted keys, limits and defaults from it. The JSON Schemas, the editor's help and the reference
/// pages are derived from it too.
package final class KeyTable: Sendable {
    /// A condition on the keys that appear together.
    ///
    /// Rules go into the schema and the reference. Readers check them with their own diagnostics.
    package enum Rule: Sendable {
        /// Exactly one of the groups is present, with all of its keys.
        case exactlyOne([[String]])
        case atLeastOne([String])
        case key(String, needs: String)
        /// Any other rule, as JSON Schema keywords and as a sentence.
        case custom(JSON, String)

        package static func exactlyOne(of keys: [String]) -> Self {
            .exactlyOne(keys.map { [$0] })
        }
    }

    /// The name in the schema's `$defs` and on the reference page, unique within a file format.
    package let name: String
    /// The tables whose keys and rules this one shares.
    package let included: [KeyTable]
    package let ownKeys: [Key]
    package let ownRules: [Rule]
    /// The table's own keys, followed by the included ones.
    package let keys: [Key]
    /// The aliases of each key that has any.
    package let aliases: [String: [String]]
    private let indices: [String: Int]

    package init(_ name: String, including included: [KeyTable] = [], _ keys: [Key], rules: [Rule] = []) {
        self.name = name
        self.included = included
        self.ownKeys = keys
        self.ownRules = rules
        let all = keys + included.flatMap(\.keys)
        self.keys = all
        self.aliases = Dictionary(
            uniqueKeysWithValues: all.filter { !$0.aliases.isEmpty }.map { ($0.name, $0.aliases) }
        )
        self.indices = Dictionary(
            uniqueKeysWithValues: all.enumerated().flatMap { index, key in
                ([key.name] + key.aliases).map { ($0, index) }
            }
        )
    }

    package var rules: [Rule] { self.ownRules + self.included.flatMap(\.rules) }

    /// Every accepted name, including aliases.
    package var names: [String] { self.keys.flatMap { [$0.name] + $0.aliases } }

    package func contains(_ name: String) -> Bool { self.indices[name] != nil }

    /// The key with this name or alias.
    package subscript(_ name: String) -> Key? { self.indices[name].map { self.keys[$0] } }

    /// Returns the table with fewer keys, for a mapping in which one key rules out others.
    package func filter(_ isAccepted: (String) -> Bool) -> KeyTable {
        KeyTable(self.name, self.keys.filter { isAccepted($0.name) })
    }

    // MARK: Look-ups for readers, which trap if the table lacks what the reader relies on

    package func defaultValue<Value: SettingValue>(of name: String) -> Value {
        Value.checked(self[name]?.defaultValue ?? .null, of: name)
    }

    /// The limits of an integer key, or of the integers in a mapping.
    package func range(of name: String) -> ClosedRange<Int> {
        self.find("an integer", name) { if case .int(let range) = $0 { range } else { nil } }
    }

    package func durations(of name: String) -> ClosedRange<Milliseconds> {
        self.find("a duration", name) { if case .duration(let range) = $0 { range } else { nil } }
    }

    /// The table of a key whose value is a mapping.
    package func section(_ name: String) -> KeyTable {
        self.find("a section", name) { if case .table(let table) = $0 { table() } else { nil } }
    }

    private func find<Found>(_ what: String, _ name: String, _ match: (ValueType.Kind) -> Found?) -> Found {
        for type in self[name]?.type.alternatives ?? [] {
            if let found = match(type.kind) ?? type.mapValues.flatMap({ match($0.kind) }) {
                return found
            }
        }
        preconditionFailure("'\(name)' is not \(what) in the key table '\(self.name)'")
    }
}
