// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunActions
package import RunPlan
package import RunVocabulary

/// The declared outputs of one attempt of a step that makes a secret.
package struct KeptOutputs: Sendable {
    package let effect: EffectID
    /// The exit status or HTTP status.
    package let status: Int
    /// The texts by name.
    package let texts: Secret<[String: String]>
    /// The names of the secret outputs.
    package let secrets: [String]

    package init(of effect: EffectID, status: Int, texts: Secret<[String: String]>, secrets: [String]) {
        (self.effect, self.status, self.texts, self.secrets) = (effect, status, texts, secrets)
    }

    package var secretTexts: [String: Secret<String>] {
        self.texts.reveal().filter { self.secrets.contains($0.key) }.mapValues { Secret($0) }
    }
}

/// Keeps a run's secret outputs across restarts.
package protocol SecretKeeper: Sendable {
    /// Throws if a secret could not be kept, so that none is made.
    func prepare() async throws
    /// Returns once the outputs are durable.
    func keep(_ outputs: KeptOutputs) async throws
    /// Returns the outputs that this engine or an earlier one has kept.
    func outputs(of effect: EffectID) async -> KeptOutputs?
    /// Removes a command's output from its receipt, and returns whether the host has confirmed that.
    func removeOutput(of act: Action, on node: Node?) async -> Bool
}
