// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// The kind of reason for which a run sends no further command.
package enum PauseCause: String, Hashable, Sendable {
    case request = "request"
    case freeze = "freeze"
    /// The run comes from a backup, which may lack its cancellation.
    case restore = "restore"
    /// The run pauses before each command.
    case step = "step"
    /// A retry differs from the earlier run, or the node of the next command has left the inventory.
    case question = "question"
    /// An approval that expired during the pause was not given again.
    case approval = "approval"
    /// An operator or another run holds the node of the next command.
    case hold = "hold"
    /// A triggered run waits until the blast-radius limit of all runs allows its next command.
    case limit = "limit"
    /// Another run has taken a lock that the run had yielded.
    case lock = "lock"
    /// A guard or a stop from before a delay no longer holds.
    case changed = "changed"
    /// The probes leave open whether a node is back, or the runbook whether it may stay down.
    case unconfirmed = "unconfirmed"
    /// The next command takes out the last node of a role, because an earlier run has left the others drained.
    case drain = "drain"
    /// A triggered run that has changed nothing has lost its reason during a delay, and cancels itself.
    case obsolete = "obsolete"

    /// Whether the pause is a routine wait, which needs no operator.
    package var isRoutine: Bool {
        self == .limit || self == .lock
    }
}
