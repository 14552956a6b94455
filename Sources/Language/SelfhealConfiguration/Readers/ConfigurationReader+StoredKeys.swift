// Selfheal
// SPDX-License-Identifier: Apache-2.0

import KeyTables
import RunVocabulary
import RunbookSource
import RunbookYAML

/// Reads the keys whose table entries name a property, so that they need no code of their own.
///
/// Other code may read the same section or key again, for checks across keys. Equal diagnostics are reported once.
extension ConfigurationReader {
    /// Returns the valid values as nested objects, for ``KeyTable/applying(_:to:)``.
    func storedKeys(_ reader: inout MappingReader) -> JSON {
        var members: [JSONMember] = []
        for key in reader.table.keys where key.holdsSettings {
            if key.type.table != nil {
                reader.section(key.name) { section, _ in
                    members.append(JSONMember(key.name, self.storedKeys(&section)))
                }
            } else if let value = self.value(of: key, &reader) {
                members.append(JSONMember(key.name, value))
            }
        }
        return .object(members)
    }

    private func value(of key: Key, _ reader: inout MappingReader) -> JSON? {
        let (name, types) = (key.name, key.type.alternatives)
        if let element = types.lazy.compactMap(\.elements).first {
            let texts = reader.texts(name)
            return texts.map { .array($0.compactMap { self.value($0, of: element, name, reader) }) }
        }
        switch types[0].kind {
        case .bool: return reader.bool(name)?.value.settingJSON
        case .int: return reader.int(name)?.value.settingJSON
        case .duration: return self.span(name, &reader)?.value.settingJSON
        default:
            let text = reader.text(name)
            return text.flatMap { self.value($0, of: types[0], name, reader) }
        }
    }

    private func value(_ text: Spanned<String>, of type: ValueType, _ key: String, _ reader: MappingReader) -> JSON? {
        switch type.kind {
        case .text: return .string(text.value)
        case .path: return .string(self.directories.resolve(text))
        case .word(let words, let ignoringCase):
            let word = ignoringCase ? text.value.lowercased() : text.value
            guard words.contains(word) else {
                reader.refuse(text, for: key, known: words)
                return nil
            }
            return .string(word)
        default: preconditionFailure("the type of '\(key)' cannot be stored in a property; read it with its own code")
        }
    }
}
