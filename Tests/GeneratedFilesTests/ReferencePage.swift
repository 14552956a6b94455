// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import KeyTables
import RunVocabulary

/// The reference page of one or more file formats, with a section for each key table.
struct ReferencePage {
    let title: String
    /// A sentence that links to the guide.
    let guide: String
    let formats: [FileFormat]

    var text: String {
        var parts = [
            Markdown.notice(source: "the key tables"), "# \(self.title)",
            (self.formats.map { Markdown.prose($0.description) } + [self.guide]).joined(separator: " "),
        ]
        var shown: [KeyTable] = []
        func add(_ table: KeyTable, _ use: String) {
            guard !shown.contains(where: { $0 === table }) else { return }
            shown.append(table)
            parts += Self.section(table, use)
            for included in table.included {
                add(included, "Keys that several mappings share.")
            }
        }
        for (table, path) in self.formats.flatMap(\.tables) {
            add(table, path.isEmpty ? "The top level of the file." : "Used at `\(path)`.")
        }
        return parts.joined(separator: "\n\n") + "\n"
    }

    private static func section(_ table: KeyTable, _ use: String) -> [String] {
        let shared = Markdown.join(table.included.map(self.link), "and")
        let sentences = [use] + (shared.isEmpty ? [] : ["It also takes the keys of \(shared)."])
        let rows = table.ownKeys.map { key in
            [
                Markdown.list([key.name] + key.aliases, "or"), self.label(key.type), self.initialValue(key),
                Markdown.prose(key.description),
            ]
        }
        return ["## \(table.name)", (sentences + table.ownRules.map(self.sentence)).joined(separator: " ")]
            + (rows.isEmpty ? [] : [Markdown.table(["Key", "Value", "Default", "Description"], rows)])
    }

    private static func link(_ table: KeyTable) -> String {
        "[\(table.name)](#\(table.name))"
    }

    private static func initialValue(_ key: Key) -> String {
        guard let value = key.defaultValue else {
            return key.isRequired ? "required" : ""
        }
        let members = value.members?.map { "\($0.name): \($0.value.stringValue ?? $0.value.text)" }
        let text = members.map { "{ \($0.joined(separator: ", ")) }" } ?? value.stringValue ?? value.text
        return key.isRequired ? "required; `\(text)` without the section" : "`\(text)`"
    }

    private static func label(_ type: ValueType) -> String {
        if let label = type.label {
            return label
        }
        switch type.kind {
        case .table(let table): return self.link(table())
        case .list(let element): return "list of \(self.nestedLabel(element))"
        case .map(let value, _): return "map of \(self.nestedLabel(value))"
        case .either(let types) where types.count == 2 && types[1].elements === types[0]:
            return "\(self.nestedLabel(types[0])) or a list"
        case .either(let types): return Markdown.join(types.map(self.label), "or")
        case .text, .path, .bool, .int, .duration, .word, .other: return "value"
        }
    }

    private static func nestedLabel(_ type: ValueType) -> String {
        let label = self.label(type)
        return label.contains(", ") || label.contains(" or ") ? "(\(label))" : label
    }

    private static func sentence(_ rule: KeyTable.Rule) -> String {
        switch rule {
        case .exactlyOne(let groups):
            "Give exactly one of \(Markdown.join(groups.map { Markdown.list($0, "with") }, "or"))."
        case .atLeastOne(let keys) where keys.count == 1: "\(Markdown.list(keys)) is required."
        case .atLeastOne(let keys): "Give at least one of \(Markdown.list(keys, "or"))."
        case .key(let key, let other): "`\(key)` needs `\(other)`."
        case .custom(_, let sentence): sentence
        }
    }
}
