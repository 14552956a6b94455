// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunVocabulary

/// The secrets that the configuration has in URLs, headers, commands, labels and settings.
///
/// Inventories and plans hold a reference, `<secret:NAME>`, in the place of each one. The value stays in memory, and
/// replaces the reference immediately before a probe, a request or a command is sent.
package struct ConfiguredSecrets: Hashable, Sendable {
    /// A reference without a value.
    package struct Missing: Error {
        package let name: String

        package var message: String {
            "the secret '\(self.name)' is not in the current configuration, or this run may not use it"
        }
    }

    package static let referencePrefix = "<secret:"

    private var values: [String: Secret<String>] = [:]
    /// The names that may be resolved; `nil` for all.
    private var allowed: Set<String>?

    package init() {}

    /// Keeps a value, and returns the reference to it; a name that has another value gets a number.
    package mutating func add(_ value: String, named name: String) -> String {
        let base = String(decoding: name.utf8.map { Self.isNameByte($0) ? $0 : UInt8(ascii: "_") }, as: UTF8.self)
        var name = base
        var number = 1
        while let known = self.values[name], known.reveal() != value {
            number += 1
            name = "\(base).\(number)"
        }
        self.values[name] = Secret(value)
        return "\(Self.referencePrefix)\(name)>"
    }

    /// The text with values in the place of its references; the values are appended to `used`, for masking the reply.
    package func reveal(_ text: String, used: inout [Secret<String>]) throws(Missing) -> String {
        var revealed = ""
        var rest = text.startIndex
        for (name, range) in Self.references(in: text) {
            guard let value = self.values[name], self.allowed?.contains(name) ?? true else {
                throw Missing(name: name)
            }
            used.append(value)
            revealed += String(text[rest..<range.lowerBound]) + value.reveal()
            rest = range.upperBound
        }
        return revealed.isEmpty ? text : revealed + text[rest...]
    }

    /// Only the secrets that the steps of this run can read: those in its settings, defaults, labels and services.
    ///
    /// A parameter can come from an alert, so a reference in one is never resolved, unless it is the configured default.
    package func limited(to binding: RunBinding) -> Self {
        guard !self.values.isEmpty else {
            return self
        }
        let (plan, inventory) = (binding.plan, binding.inventory)
        let services = inventory.services + inventory.nodes.flatMap(\.services)
        var texts = plan.allSettings.map(\.setting.value.text)
        texts += plan.parameters.compactMap { $0.defaultValue?.text }
        texts += inventory.nodes.flatMap { Array($0.labels.values) }
        texts += services.flatMap { Array($0.commands.values.joined()) }
        let given = binding.parameters.filter { name, value in
            !plan.parameters.contains { $0.name == name && $0.defaultValue == value }
        }
        var limited = self
        limited.allowed = Self.names(in: texts).subtracting(Self.names(in: given.values.map(\.text)))
        return limited
    }

    /// All secrets, for text that comes from the configuration itself, such as monitors and endpoints.
    package var unlimited: Self {
        var all = self
        all.allowed = nil
        return all
    }

    private static func names(in texts: [String]) -> Set<String> {
        Set(texts.flatMap { self.references(in: $0).map(\.name) })
    }

    private static func references(in text: String) -> [(name: String, range: Range<String.Index>)] {
        let bytes = text.utf8
        guard bytes.contains(UInt8(ascii: "<")) else {
            return []
        }
        return bytes.ranges(of: self.referencePrefix.utf8).compactMap { start in
            let name = bytes[start.upperBound...].prefix(while: self.isNameByte)
            guard !name.isEmpty, bytes[name.endIndex...].first == UInt8(ascii: ">") else {
                return nil
            }
            return (String(decoding: name, as: UTF8.self), start.lowerBound..<bytes.index(after: name.endIndex))
        }
    }

    private static func isNameByte(_ byte: UInt8) -> Bool {
        let character = Character(Unicode.Scalar(byte))
        return character.isASCII && (character.isLetter || character.isNumber || "._-".contains(character))
    }
}
