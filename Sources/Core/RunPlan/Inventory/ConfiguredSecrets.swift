// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunVocabulary

/// The secrets of the configuration.
///
/// Inventories and plans hold a reference (see ``ReferenceText``) in the place of each secret in a URL, header, command,
/// label or setting. The value stays in memory, and replaces the reference immediately before a probe, a request or a
/// command is sent.
package struct ConfiguredSecrets: Hashable, Sendable {
    /// A reference without a value.
    package struct Missing: Error {
        package let name: String

        package var message: String {
            "the secret '\(self.name)' is not in the current configuration"
        }
    }

    private var values: [String: Secret<String>] = [:]
    /// The secrets that have no reference because no run stores them, such as those of channels.
    package var unreferenced: Set<Secret<String>> = []
    /// The secrets that are read only when they are needed, such as the tokens of endpoints.
    package var sources: Set<SecretSource> = []

    package init() {}

    /// Keeps a value, and returns the reference to it; a name that has another value gets a number.
    package mutating func add(_ value: String, named name: String) -> String {
        let bytes = name.utf8.map { ReferenceText.isNameByte($0) ? $0 : UInt8(ascii: "_") }
        let base = String(decoding: bytes, as: UTF8.self)
        var name = base
        var number = 1
        while let known = self.values[name], known.reveal() != value {
            number += 1
            name = "\(base).\(number)"
        }
        self.values[name] = Secret(value)
        return ReferenceText.reference(to: name)
    }

    /// Returns the text with values in the place of its references, and appends the values to `used`.
    ///
    /// The text must be from the configuration itself, or from ``ReferenceText/outgoing(_:sealed:)``.
    package func reveal(_ text: String, used: inout [Secret<String>]) throws(Missing) -> String {
        try ReferenceText.replacing(in: text) { (reference: String) throws(Missing) -> String? in
            guard !reference.isEmpty else {
                return ReferenceText.prefix
            }
            let place = ReferenceText.PlaceInURL(of: reference)
            let name = String(reference.dropLast(place?.rawValue.count ?? 0))
            guard let value = self.values[name] else {
                throw Missing(name: name)
            }
            used.append(value)
            return place?.encoding(value.reveal()) ?? value.reveal()
        }
    }

    /// The values of all secrets except the ``sources``.
    package var all: [Secret<String>] {
        Array(self.unreferenced.union(self.values.values))
    }

    /// Returns the secrets that the steps of a run can send: those in its settings, defaults, labels and services.
    package func values(usableBy binding: RunBinding) -> [Secret<String>] {
        guard !self.values.isEmpty else {
            return []
        }
        let (plan, inventory) = (binding.plan, binding.inventory)
        let services = inventory.services + inventory.nodes.flatMap(\.services)
        var texts = plan.allSettings.map(\.setting.value.text)
        texts += plan.parameters.compactMap { $0.defaultValue?.text }
        for case .call(let action) in plan.regions.flatMap(\.states).map(\.action) {
            texts += action.parameters.compactMap { $0.defaultValue?.text }
        }
        texts += inventory.nodes.flatMap { node in node.labels.filter { node.isSecretLabel($0.key) }.values }
        texts += services.flatMap { Array($0.commands.values.joined()) }
        var used: [Secret<String>] = []
        for text in texts {
            // A step that needs a missing secret reports it.
            _ = try? self.reveal(text, used: &used)
        }
        return used
    }
}
