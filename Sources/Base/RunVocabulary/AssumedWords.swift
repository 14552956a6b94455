// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// What people say at a gate, as a proof assumes it.
///
/// Raw values are what runbooks say.
package enum ApprovalAnswer: String, Hashable, Sendable, Codable, CaseIterable {
    case granted = "granted"
    case denied = "denied"
    /// Nobody says anything in time.
    case expired = "expired"
}

/// How a node is when the run begins, as a proof assumes it.
///
/// Raw values are what runbooks and the command line say.
package enum NodeInitialState: String, Hashable, Sendable, Codable, CaseIterable {
    case up = "up"
    case down = "down"
    /// Down, and behind the others.
    case behind = "behind"
    /// Down, and its disk is empty.
    case lost = "lost"
    /// Nobody reaches it.
    case cut = "cut"
}
