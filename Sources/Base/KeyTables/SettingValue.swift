// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunVocabulary

/// A type that a key's default or property can have.
package protocol SettingValue: Sendable {
    init?(settingJSON json: JSON)
    /// The value as a file would give it.
    var settingJSON: JSON { get }
}

extension SettingValue {
    /// Converts a value that was validated against the key's type.
    static func checked(_ json: JSON, of key: String) -> Self {
        guard let value = Self(settingJSON: json) else {
            preconditionFailure("the key table gives '\(key)' a type or default that is not \(Self.self)")
        }
        return value
    }
}

extension SettingValue where Self: RawRepresentable, RawValue == String {
    package init?(settingJSON json: JSON) {
        guard let text = json.stringValue else { return nil }
        self.init(rawValue: text)
    }

    package var settingJSON: JSON { .string(self.rawValue) }
}

extension JSON: SettingValue {
    package init?(settingJSON json: JSON) { self = json }

    package var settingJSON: JSON { self }
}

extension Int: SettingValue {
    package init?(settingJSON json: JSON) {
        guard let number = json.intValue else { return nil }
        self.init(number)
    }

    package var settingJSON: JSON { .int(Int64(self)) }
}

extension Bool: SettingValue {
    package init?(settingJSON json: JSON) {
        guard let flag = json.boolValue else { return nil }
        self = flag
    }

    package var settingJSON: JSON { .bool(self) }
}

extension String: SettingValue {
    package init?(settingJSON json: JSON) {
        guard let text = json.stringValue else { return nil }
        self = text
    }

    package var settingJSON: JSON { .string(self) }
}

extension Milliseconds: SettingValue {
    package init?(settingJSON json: JSON) {
        guard let text = json.stringValue else { return nil }
        self.init(text: text)
    }

    package var settingJSON: JSON { .string(self.description) }
}

extension Optional: SettingValue where Wrapped: SettingValue {
    package init?(settingJSON json: JSON) {
        guard let value = Wrapped(settingJSON: json) else { return nil }
        self = .some(value)
    }

    package var settingJSON: JSON { self?.settingJSON ?? .null }
}

extension Array: SettingValue where Element: SettingValue {
    package init?(settingJSON json: JSON) {
        guard let elements = json.arrayValue else { return nil }
        self = elements.compactMap { Element(settingJSON: $0) }
        guard self.count == elements.count else { return nil }
    }

    package var settingJSON: JSON { .array(self.map(\.settingJSON)) }
}
