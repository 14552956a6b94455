// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunPlan
package import RunVocabulary

/// A runbook to execute.
///
/// The engine supplies the nodes, the settings and the defaults of parameters.
package struct ManualRunOrder: Hashable, Sendable, Codable {
    package var plan: Plan
    package var parameters: [String: Fact]
    /// The secret references, which the engine resolves as its own user.
    package var secrets: [String: SecretReference]?
    /// The runbook's source text.
    package var source: String
    /// Whether to start even if another run of the runbook is active or has left something in doubt.
    package var isAnyway: Bool
    /// The name of the run's own cluster, or `nil` for the default one.
    package var cluster: String?
    /// Whether the run pauses before each command.
    package var isStepwise = false
    package var holds = HoldChoices()
    package var retry: RetryOrder?
    /// The commit of a plan that the caller has compiled.
    package var revision: ProjectRevision?
    /// The digest of the preview that the caller has confirmed, if any.
    package var confirmation: String?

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

/// A progress update for the requester of a run.
package enum RunProgress: Hashable, Sendable, Codable {
    /// The run was persisted and is starting.
    ///
    /// `notice` describes the holds that it overrides, and any active freeze with how to lift it.
    case began(RunBinding, notice: String?)
    /// A journal event.
    ///
    /// The client derives its effects with its own copy of the machine.
    case happened(kind: String, at: Instant, body: String)
    case printed(effect: EffectID, isError: Bool, text: String)
    /// The run ended, with a description of anything left in doubt.
    case ended(RunOutcome, doubt: String?)
    /// The run was interrupted and needs an operator.
    case stopped(because: String)
    /// The run did not start.
    case refused(ControlFailure)
}
