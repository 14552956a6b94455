// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// An operator's request about a run, sent to the engine or applied to an idle store.
///
/// Without `indirect`, an optimized build of Swift 6.3 loses the case, so that the engine reads each request as `question`.
package indirect enum OperatorRequest: Hashable, Sendable, Codable {
    /// Asks for the question of an open gate. Without `step`, the run must have exactly one.
    case question(run: String, step: String?)
    /// Without `step`, the vote is for the gate with this digest, or for the only open one.
    case vote(
        run: String,
        step: String?,
        decision: VoteDecision,
        digest: String?,
        comment: String,
        speakingFor: String?,
        inputs: [String: String] = [:]
    )
    case cancel(run: String, because: String)
    /// Cancels a run, and undoes its completed steps.
    case undo(run: String, because: String)
    case pause(run: String, because: String)
    /// Ends a pause; with `since`, only if it is still the pause that began at that time.
    case resume(run: String, skips: Bool = false, since: Int64? = nil)
    /// Asks what a retry would do; `runbook` replaces the version that the engine would choose.
    case previewRetry(run: String, options: RetryOptions, runbook: RunbookVersion? = nil)
    /// Stops the pages of escalation policies, without voting.
    case acknowledge(run: String, because: String)
    case settle(run: String, step: String, target: String?, happened: Bool, because: String)

    package enum VoteDecision: String, Hashable, Sendable, Codable {
        case granted
        case denied
        case done
        case cannotDo = "cannot_do"
        case retry
        case skip
        case abort

        /// The command that casts it.
        package var command: String {
            switch self {
            case .granted: "approve"
            case .denied: "deny"
            case .done, .cannotDo: "confirm"
            case .retry, .skip, .abort: "answer"
            }
        }

        package var isAboutApproval: Bool {
            self == .granted || self == .denied
        }
    }

    package var run: String {
        switch self {
        case .question(let run, _), .vote(let run, _, _, _, _, _, _), .cancel(let run, _), .acknowledge(let run, _),
            .settle(let run, _, _, _, _), .undo(let run, _), .pause(let run, _), .resume(let run, _, _),
            .previewRetry(let run, _, _):
            run
        }
    }
}
