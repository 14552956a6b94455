// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// An approver's answer at a gate, as an assumption for verification.
///
/// The raw values are the names used in runbooks.
package enum ApprovalAnswer: String, Hashable, Sendable, Codable, CaseIterable {
    case granted = "granted"
    case denied = "denied"
    /// The gate times out without a vote.
    case expired = "expired"
}

/// A node's initial state, as an assumption for verification.
///
/// The raw values are the names used in runbooks and on the command line.
package enum NodeInitialState: String, Hashable, Sendable, Codable, CaseIterable {
    case up = "up"
    case down = "down"
    /// Down, and behind the others.
    case behind = "behind"
    /// Down, and its disk is empty.
    case lost = "lost"
    /// Wiped, and then started by its service manager, so that it runs without a record and can vote.
    case wiped = "wiped"
    /// A voter that is down, and lacks records that the daemon saw committed. A majority of these is a stale majority.
    case restored = "restored"
    /// A broker that is down and in sync, and whose logs lack committed records, as after a power failure.
    case shortLog = "short_log"
    /// Unreachable.
    case cut = "cut"
}
