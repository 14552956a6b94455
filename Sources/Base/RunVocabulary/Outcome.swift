// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// The outcome of a step.
///
/// The raw values appear in runbooks, journals and expressions, and never change.
package enum Outcome: String, Hashable, Sendable, Codable, CaseIterable {
    case succeeded = "succeeded"
    /// The step was attempted and failed.
    case failed = "failed"
    case timedOut = "timed_out"
    /// The step was not attempted, because a check refused it.
    case refused = "refused"
    /// Its `when` did not hold.
    case skipped = "skipped"
    /// The action may or may not have happened.
    case inDoubt = "in_doubt"
    case cancelled = "cancelled"
}

/// The outcome of a run.
package enum RunOutcome: String, Hashable, Sendable, Codable, CaseIterable {
    case succeeded = "succeeded"
    case notNeeded = "not_needed"
    case failed = "failed"
    case escalated = "escalated"
    case cancelled = "cancelled"
}

/// A command's effect on its targets, as the guard rails, the verifier and the simulator model it.
package enum EffectClass: String, Hashable, Sendable, Codable, CaseIterable {
    case reads = "reads"
    case starts = "starts"
    case stops = "stops"
    case restarts = "restarts"
    case wipes = "wipes"
    case movesData = "moves_data"
    case promotes = "promotes"
    case fences = "fences"
    case changes = "changes"

    package var isMutating: Bool {
        self != .reads
    }

    /// Whether it takes its targets out of service, temporarily or permanently.
    package var takesDown: Bool {
        switch self {
        case .stops, .restarts, .wipes, .fences: true
        case .reads, .starts, .movesData, .promotes, .changes: false
        }
    }

    /// Whether it can lose data, so that it needs approval.
    package var endangersData: Bool {
        switch self {
        case .wipes, .movesData, .promotes: true
        case .reads, .starts, .stops, .restarts, .fences, .changes: false
        }
    }
}

/// How a command may be repeated.
package enum RepeatPolicy: String, Hashable, Sendable, Codable, CaseIterable {
    /// A receipt on the target makes it happen at most once.
    case guarded = "guarded"
    /// It may be sent again.
    case safe = "safe"
    /// No receipt is possible: after a crash it is in doubt.
    case never = "never"
}

/// The severity of a runbook's failure or of a notification.
package enum Severity: String, Hashable, Sendable, Codable, CaseIterable {
    case info = "info"
    case warning = "warning"
    case critical = "critical"
}
