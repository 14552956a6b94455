// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunVocabulary

/// The definition of one key of a YAML mapping.
package struct Key: Sendable {
    package let name: String
    package let type: ValueType
    package let defaultValue: JSON?
    package let isRequired: Bool
    /// Other names that the reader accepts for this key.
    package let aliases: [String]
    /// The text for the editor and the reference page, in complete sentences.
    package let description: String
    /// The property that stores the value, or `nil` if the reader has its own code for this key.
    package private(set) var binding: SettingBinding?

    package init(
        _ name: String,
        _ type: ValueType,
        default defaultValue: (any SettingValue)? = nil,
        required: Bool = false,
        aliases: [String] = [],
        _ description: String
    ) {
        self.name = name
        self.type = type
        let initial = defaultValue?.settingJSON ?? .null
        self.defaultValue = initial.isNull || initial == .array([]) ? .none : .some(initial)
        self.isRequired = required
        self.aliases = aliases
        self.description = description
    }

    /// Creates a key that is stored in a property, whose initial value is the key's default.
    package init<Root: Settings, Value: SettingValue>(
        _ name: String,
        _ type: ValueType,
        _ property: any WritableKeyPath<Root, Value> & Sendable,
        required: Bool = false,
        _ description: String
    ) {
        self.init(name, type, default: Root()[keyPath: property], required: required, description)
        self.binding = SettingBinding(
            read: { (root: Root) in root[keyPath: property].settingJSON },
            write: { (json: JSON, root: inout Root) in root[keyPath: property] = Value.checked(json, of: name) }
        )
    }

    /// Creates a section whose keys are stored in the settings that `property` holds.
    package init<Root: Settings, Section: Settings>(
        _ name: String,
        section table: KeyTable,
        _ property: any WritableKeyPath<Root, Section> & Sendable,
        _ description: String
    ) {
        self.init(name, .table(table), description)
        self.binding = SettingBinding(
            read: { (root: Root) in table.values(of: root[keyPath: property]) },
            write: { (json: JSON, root: inout Root) in
                root[keyPath: property] = table.applying(json, to: root[keyPath: property])
            }
        )
    }

    /// Creates a section whose settings are `nil` unless the file has the section.
    package init<Root: Settings, Section: Settings>(
        _ name: String,
        optionalSection table: KeyTable,
        _ property: any WritableKeyPath<Root, Section?> & Sendable,
        _ description: String
    ) {
        self.init(name, .table(table), description)
        self.binding = SettingBinding(
            read: { (root: Root) in root[keyPath: property].map { table.values(of: $0) } ?? .null },
            write: { (json: JSON, root: inout Root) in
                root[keyPath: property] = table.applying(json, to: root[keyPath: property] ?? Section())
            }
        )
    }

    /// Whether this key, or a key in its section, is stored in a property.
    package var holdsSettings: Bool {
        self.binding != nil || self.type.table?.keys.contains(where: \.holdsSettings) ?? false
    }
}
