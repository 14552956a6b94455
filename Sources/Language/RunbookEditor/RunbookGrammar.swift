// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import KeyTables
import RunbookCompiler

/// Tells an editor which keys and values are valid at each place in a file, from the format's key tables.
package struct RunbookGrammar: Sendable {
    /// The thing that a scalar refers to; the raw value is the name of its type.
    package enum Reference: String, CaseIterable, Sendable {
        case expression
        case text
        case step = "step_name"
        case selection = "selection_name"
        case duration
    }

    package let root: ValueType

    package init(_ format: FileFormat) {
        self.root = .table(format.keys)
    }

    private func tables(of type: ValueType) -> [KeyTable] {
        type.alternatives.compactMap(\.table)
    }

    /// The keys of all tables that the type allows, each name once and without aliases.
    package func keys(of type: ValueType) -> [Key] {
        var seen: Set<String> = []
        return self.tables(of: type).flatMap(\.keys).filter { seen.insert($0.name).inserted }
    }

    package func key(_ name: String, of type: ValueType) -> Key? {
        self.tables(of: type).lazy.compactMap { $0[name] }.first
    }

    /// The type of a key's value, also for keys that the author names.
    package func value(of name: String, in type: ValueType) -> ValueType? {
        self.key(name, of: type)?.type ?? type.alternatives.lazy.compactMap(\.mapValues).first
    }

    package func elements(of type: ValueType) -> ValueType? {
        type.alternatives.lazy.compactMap(\.elements).first
    }

    package func words(of type: ValueType) -> [String] {
        type.alternatives.flatMap { type -> [String] in
            if case .word(let words, _) = type.kind { return words }
            if case .bool = type.kind { return ["true", "false"] }
            return []
        }
    }

    /// The keys that can no longer be added once `present` are there.
    package func excludedKeys(in type: ValueType, besides present: Set<String>) -> Set<String> {
        let tables = self.tables(of: type)
        let fitting = tables.filter { present.allSatisfy($0.contains) }
        var excluded = Set(fitting.isEmpty ? [] : tables.flatMap(\.names)).subtracting(fitting.flatMap(\.names))
        excluded.formUnion(present.compactMap { self.key($0, of: type)?.name })
        for groups in self.exclusiveGroups(in: type) {
            if let chosen = groups.first(where: { !present.isDisjoint(with: $0) }) {
                excluded.formUnion(groups.joined().filter { !chosen.contains($0) })
            }
        }
        return excluded
    }

    /// The keys that exclude each other, such as the verbs of a step.
    package func choices(in type: ValueType) -> [String] {
        self.exclusiveGroups(in: type).flatMap { $0.joined() }
    }

    private func exclusiveGroups(in type: ValueType) -> [[[String]]] {
        self.tables(of: type).flatMap(\.rules).compactMap { rule in
            if case .exactlyOne(let groups) = rule { groups } else { nil }
        }
    }

    package func isNamed(_ name: String, _ type: ValueType) -> Bool {
        type.alternatives.contains { ($0.name ?? $0.table?.name) == name }
    }

    /// Returns the type of a group, if the type is that of an element of a step list.
    func group(in type: ValueType) -> ValueType? {
        type.alternatives.first { $0.table?.name == "group" }
    }

    /// Whether a value may be one of the ``routeWords``.
    func isRoute(_ type: ValueType) -> Bool {
        self.isNamed("escalation", type) && self.references(of: type).contains(.step)
    }

    static let routeWords: [(word: String, meaning: String)] = [
        ("escalate", "Ends the run as escalated, with the step's reason."),
        ("fail", "Fails the run, so that 'on_failure' runs."),
        ("continue", "Continues after the step or the group."),
    ]

    /// Returns the scope of the expressions under a top-level key, outside any step.
    static func place(ofSection key: String) -> NameScopes.Place {
        ["define", "outputs", "if_failed", "if_unknown"].contains(key) ? .end : .head
    }

    package func references(of type: ValueType) -> Set<Reference> {
        Set(type.alternatives.compactMap { $0.name.flatMap(Reference.init) })
    }

    /// Whether the values are never scalars, so that nothing follows the key on its line.
    package func isCollection(_ type: ValueType) -> Bool {
        type.alternatives.allSatisfy { $0.table != nil || $0.elements != nil || $0.mapValues != nil }
    }
}
