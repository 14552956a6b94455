// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunVocabulary

/// The assumptions for verifying a runbook.
///
/// The verifier chooses defaults for those that are absent.
///
/// They change no step of a run. Like the properties, they are part of the plan, so an approval also covers what was
/// verified.
package struct PlanAssumptions: Hashable, Sendable, Codable {
    package var faults: Int?
    package var lies: Int?
    package var crashes: Int?
    package var cancels: Int?
    package var approvals: [ApprovalAnswer]?
    /// The number of nodes of each selection.
    package var nodes: [String: Int]?
    /// The possible initial states of each selection's nodes.
    package var begin: [String: [NodeInitialState]]?
    /// The possible command outputs and response bodies, besides empty ones.
    package var prints: [String]?
    /// The roles whose nodes form a quorum, besides the built-in and the configured ones.
    package var quorums: [String]?
    /// The called runbooks that the verifier treats as one command each.
    package var summarized: [String]?
    /// The selections whose nodes the runbook means to have down at the same time.
    package var fullStop: [String]?
    /// The selections whose nodes the runbook may leave stopped.
    package var leftStopped: [String]?
    /// The selections whose nodes the runbook may wipe while they run.
    package var liveWipes: [String]?
    /// The steps of `finally` or `on_failure` that together reverse all changes of a run.
    package var rollback: [String]?
    /// `true` for a building block, whose caller reports its failures.
    package var callerNotifies: Bool?

    package init() {}

    private enum CodingKeys: String, CodingKey {
        case faults = "faults"
        case lies = "lies"
        case crashes = "crashes"
        case cancels = "cancels"
        case approvals = "approvals"
        case nodes = "nodes"
        case begin = "begin"
        case prints = "prints"
        case quorums = "quorums"
        case summarized = "summarized"
        case fullStop = "fullStop"
        case leftStopped = "leftStopped"
        case liveWipes = "liveWipes"
        case rollback = "rollback"
        case callerNotifies = "callerNotifies"
    }
}
