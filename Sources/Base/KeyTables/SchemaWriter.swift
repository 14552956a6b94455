// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVocabulary

/// Translates key tables into JSON Schema, with one definition for each table and named type.
struct SchemaWriter {
    private(set) var definitions: [JSONMember] = []

    mutating func keywords(of table: KeyTable) -> [JSONMember] {
        var properties: [JSONMember] = []
        for key in table.keys {
            let type = self.reference(to: key.type)
            let initial = key.defaultValue.map { [JSONMember("default", $0)] } ?? []
            let description = JSONMember("description", .string(key.description))
            properties.append(JSONMember(key.name, .object([description] + type + initial)))
            for alias in key.aliases {
                let description = JSONMember("description", .string("An alias of '\(key.name)'."))
                properties.append(JSONMember(alias, .object([description] + type)))
            }
        }
        var keywords = [
            JSONMember("type", "object"), JSONMember("properties", .object(properties)),
            JSONMember("additionalProperties", false),
        ]
        let required = table.keys.filter(\.isRequired)
        let names = required.filter(\.aliases.isEmpty).map(\.name)
        if !names.isEmpty {
            keywords.append(JSONMember("required", names.settingJSON))
        }
        let aliased = required.filter { !$0.aliases.isEmpty }.map { KeyTable.Rule.atLeastOne([$0.name] + $0.aliases) }
        let rules = (aliased + table.rules).map(\.schema)
        return rules.isEmpty ? keywords : keywords + [JSONMember("allOf", .array(rules))]
    }

    /// Returns a `$ref` if the type has a name, and its keywords otherwise.
    private mutating func reference(to type: ValueType) -> [JSONMember] {
        guard let name = type.name ?? type.table?.name else {
            return self.keywords(of: type)
        }
        if !self.definitions.contains(where: { $0.name == name }) {
            // The placeholder ends the recursion of a type that contains itself.
            let index = self.definitions.count
            self.definitions.append(JSONMember(name, .null))
            let keywords = self.keywords(of: type)
            self.definitions[index].value = .object(keywords)
        }
        return [JSONMember("$ref", .string("#/$defs/\(name)"))]
    }

    private mutating func keywords(of type: ValueType) -> [JSONMember] {
        var keywords = type.keywords
        switch type.kind {
        case .table(let table): return self.keywords(of: table())
        case .list(let element): keywords.append(JSONMember("items", .object(self.reference(to: element))))
        case .map(let value, let keys):
            if let keys {
                keywords.append(JSONMember("propertyNames", .object(self.reference(to: keys))))
            }
            keywords.append(JSONMember("additionalProperties", .object(self.reference(to: value))))
        case .either(let types) where types.count == 1: keywords += self.reference(to: types[0])
        case .either(let types):
            let alternatives = types.map { JSON.object(self.reference(to: $0)) }
            keywords.append(JSONMember("anyOf", .array(alternatives)))
        case .text, .path, .bool, .int, .duration, .word, .other: break
        }
        return keywords
    }
}

extension KeyTable.Rule {
    fileprivate var schema: JSON {
        func each(_ groups: [[String]]) -> JSON {
            .array(groups.map { .object([JSONMember("required", $0.settingJSON)]) })
        }
        switch self {
        case .exactlyOne(let groups): return ["oneOf": each(groups)]
        case .atLeastOne(let keys): return ["anyOf": each(keys.map { [$0] })]
        case .key(let key, let other): return ["dependentRequired": .object([JSONMember(key, [.string(other)])])]
        case .custom(let keywords, _): return keywords
        }
    }
}
