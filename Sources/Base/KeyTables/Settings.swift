// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunVocabulary

/// A value that stores keys in its properties; `init()` gives the defaults.
package protocol Settings: Sendable {
    init()
}

/// Moves the value of a key to and from its property.
package struct SettingBinding: Sendable {
    let read: @Sendable (any Settings) -> JSON
    let write: @Sendable (JSON, any Settings) -> any Settings

    init<Root: Settings>(
        read: @escaping @Sendable (Root) -> JSON,
        write: @escaping @Sendable (JSON, inout Root) -> Void
    ) {
        self.read = { read($0.cast()) }
        self.write = { json, settings in
            var root: Root = settings.cast()
            write(json, &root)
            return root
        }
    }
}

extension Settings {
    fileprivate func cast<Root: Settings>() -> Root {
        guard let root = self as? Root else {
            preconditionFailure("a key of \(Self.self) is stored in a property of \(Root.self)")
        }
        return root
    }
}

extension KeyTable {
    /// Stores validated values, given as an object by key name, in their properties.
    package func applying<Root: Settings>(_ values: JSON, to settings: Root) -> Root {
        var settings = settings
        for key in self.keys {
            guard let value = values[key.name] else { continue }
            if let binding = key.binding {
                settings = binding.write(value, settings).cast()
            } else if let table = key.type.table {
                settings = table.applying(value, to: settings)
            }
        }
        return settings
    }

    /// Returns the current value of each stored key that has a default, as nested objects.
    package func values(of settings: some Settings) -> JSON {
        var members: [JSONMember] = []
        for key in self.keys where key.holdsSettings && (key.defaultValue != nil || key.type.table != nil) {
            let value = key.binding?.read(settings) ?? key.type.table?.values(of: settings) ?? .null
            if !value.isNull, value != .object([]) {
                members.append(JSONMember(key.name, value))
            }
        }
        return .object(members)
    }
}
