// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ShellSyntax

/// A rule that `check` applies to a plan's routes, and `verify` to every state of a run.
///
/// ``ApprovalRule``, ``TakedownRule`` and ``ReportingRule`` keep the state and give the verdict. Both commands feed them
/// events, and differ only in the paths and nodes that they know.
package enum SharedRule: CaseIterable, Sendable, Codable {
    /// An approval precedes a step that can lose data.
    case approvalFirst
    /// One step does not take too many nodes down at once.
    case fewAtOnce
    /// A node is seen to be back before the next one goes down.
    case backBeforeNext
    /// A run that fails sends a notification.
    case failureIsReported

    /// The warnings of `check`; a comment that allows one of them waives the rule.
    var codes: Set<UInt16> {
        switch self {
        case .approvalFirst: [401]
        case .fewAtOnce: [410, 411, 416]
        case .backBeforeNext: [412, 413, 414, 415, 416]
        case .failureIsReported: [442]
        }
    }

    /// Whether a command only deletes old files that are no service's data, so that its node may keep running.
    package static func onlyPrunes(_ arguments: [String]) -> Bool {
        KnownCommand(ShellCall(arguments: arguments))?.prunesOldFiles ?? false
    }
}
