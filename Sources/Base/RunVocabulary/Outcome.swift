// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// How a step came out.
///
/// Raw values are what runbooks, the journal and expressions say; they are never changed.
package enum Outcome: String, Hashable, Sendable, Codable, CaseIterable {
    case succeeded = "succeeded"
    /// It was tried and could not be done.
    case failed = "failed"
    case timedOut = "timed_out"
    /// It was decided not to do it.
    case refused = "refused"
    /// Its `when` did not hold.
    case skipped = "skipped"
    /// It may or may not have happened.
    case inDoubt = "in_doubt"
    case cancelled = "cancelled"
}

/// How a run came out.
package enum RunOutcome: String, Hashable, Sendable, Codable, CaseIterable {
    case succeeded = "succeeded"
    case notNeeded = "not_needed"
    case failed = "failed"
    case escalated = "escalated"
    case cancelled = "cancelled"
}

/// What a command does to its targets, as the guard rails, the verifier and the simulated world understand it.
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

    package var changesTheWorld: Bool {
        self != .reads
    }

    /// Whether its targets serve nobody meanwhile, or not any more.
    package var takesDown: Bool {
        switch self {
        case .stops, .restarts, .wipes, .fences: true
        case .reads, .starts, .movesData, .promotes, .changes: false
        }
    }

    /// Whether data can be lost by it, so that a person must have agreed.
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

/// How much a runbook's failure matters, and how loudly a notice speaks.
package enum Severity: String, Hashable, Sendable, Codable, CaseIterable {
    case info = "info"
    case warning = "warning"
    case critical = "critical"
}
