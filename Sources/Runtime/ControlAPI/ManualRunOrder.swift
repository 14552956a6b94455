// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunPlan
package import RunVocabulary

/// What is to be carried out; the nodes and the settings are those that the engine knows.
package struct ManualRunOrder: Hashable, Sendable, Codable {
    package var plan: Plan
    package var parameters: [String: Fact]
    /// Read where the engine is, as its user.
    package var secrets: [String: SecretReference]?
    /// The runbook as its author wrote it.
    package var source: String
    /// Whether it begins although another run of it has not ended, or left something in doubt.
    package var isAnyway: Bool

    package init(
        plan: Plan,
        parameters: [String: Fact],
        secrets: [String: SecretReference]?,
        source: String,
        isAnyway: Bool
    ) {
        self.plan = plan
        self.parameters = parameters
        self.secrets = secrets
        self.source = source
        self.isAnyway = isAnyway
    }
}

/// What whoever asked for a run is told of it, from its beginning to its end.
package enum RunProgress: Hashable, Sendable, Codable {
    /// It is written down and begins; somebody may hold everything back.
    case began(RunBinding, freeze: String?)
    /// An event as the journal has it. What follows from it the same machine works out at the other end.
    case happened(kind: String, at: Instant, body: String)
    case printed(effect: EffectID, isError: Bool, text: String)
    /// With what it left in doubt, if it did.
    case ended(RunOutcome, doubt: String?)
    /// It stops where it is, and a person has to look.
    case stopped(because: String)
    /// It does not begin.
    case refused(ControlFailure)
}
