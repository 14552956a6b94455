// Selfheal
// SPDX-License-Identifier: Apache-2.0

internal import RunVocabulary

/// Fills the body templates of channels.
extension JSON {
    /// Replaces each `{NAME}` in its texts; a value stays text, and placeholders in it are left as they are.
    func filled(with values: [String: String]) -> JSON {
        switch self {
        case .string(let template):
            let parts = template.utf8.split(separator: UInt8(ascii: "{"), omittingEmptySubsequences: false)
            let bytes = parts.enumerated().flatMap { index, part -> [UInt8] in
                let name = part.prefix { $0 != UInt8(ascii: "}") }
                guard index > 0, name.count < part.count, let value = values[String(decoding: name, as: UTF8.self)]
                else {
                    return (index > 0 ? [UInt8(ascii: "{")] : []) + part
                }
                return Array(value.utf8) + part.dropFirst(name.count + 1)
            }
            return .string(String(decoding: bytes, as: UTF8.self))
        case .array(let elements): return .array(elements.map { $0.filled(with: values) })
        case .object(let members): return .object(members.map { JSONMember($0.name, $0.value.filled(with: values)) })
        default: return self
        }
    }

    /// The texts without a placeholder, any of which may be a secret.
    var templateSecrets: [Secret<String>] {
        if let text = self.stringValue {
            return text.contains("{") ? [] : [Secret(text)]
        }
        return (self.arrayValue ?? self.members?.map(\.value) ?? []).flatMap(\.templateSecrets)
    }
}
