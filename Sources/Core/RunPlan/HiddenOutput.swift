// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunVocabulary

/// The part that a run records of the output of a step that makes a secret.
package struct HiddenOutput: Hashable, Sendable, Codable {
    /// The most bytes that the declared outputs of such a step can have together.
    package static let limit = 64 << 10

    /// The attempt under which the engine keeps the secrets.
    package var effect: EffectID
    /// The reason that the secrets were not kept, or `nil` if they were.
    package var problem: String?
    /// The other declared outputs as a JSON object, or `nil` if a preview has not determined them.
    package var plain: String?

    package init(of effect: EffectID, problem: String?, plain: String?) {
        (self.effect, self.problem, self.plain) = (effect, problem, plain)
    }

    /// Whether the texts of a step's outputs are within the limit.
    package static func admits(_ texts: [String: String]) -> Bool {
        texts.values.reduce(0) { $0 + $1.utf8.count } <= self.limit
    }

    private enum CodingKeys: String, CodingKey {
        case effect = "effect"
        case problem = "problem"
        case plain = "plain"
    }
}

/// Identifies the value of a secret output among those of a run and of the runs that it retries.
package struct SecretOutputName: Hashable, Sendable {
    package let output: String
    package let effect: EffectID

    package init(_ output: String, of effect: EffectID) {
        (self.output, self.effect) = (output, effect)
    }

    /// Returns `nil` for the name of a secret parameter.
    package init?(_ text: String) {
        guard let separator = text.firstIndex(of: "@") else {
            return nil
        }
        self.init(String(text[..<separator]), of: EffectID(String(text[separator...].dropFirst())))
    }

    /// The form in which actions store it.
    package var text: String {
        "\(self.output)@\(self.effect.text)"
    }
}

extension PlanState {
    package var makesSecret: Bool {
        self.outputs?.contains(where: \.isSecret) ?? false
    }
}

extension EarlierWork {
    /// Whether the retry skips the step that has made these secrets, and so depends on them.
    package func reusesSecrets(of effect: EffectID) -> Bool {
        let read = (self.trace?.readings.values.flatMap(\.results) ?? []).filter(\.isBaseline).map(\.output)
        return (read + self.commands.filter(\.state.isCompleted).map(\.output)).contains {
            $0?.hidden?.effect == effect
        }
    }
}
