// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// One command for the nodes that match all given conditions, from which the engine builds a plan with one step.
///
/// Durations and counts are written as in runbooks.
package struct AdHocOrder: Hashable, Sendable, Codable {
    /// The program and its arguments, which are sent literally.
    package var command: [String]
    package var effect: String
    package var nodes: [String]?
    package var role: String?
    package var labels: [String: String]?
    package var cluster: String?
    /// The number of nodes at once, such as `2` or `25%`.
    package var batch: String?
    package var pause: String?
    package var maxFailures: String?
    package var timeout: String?
    /// Whether to start even if another ad-hoc command is unfinished or in doubt.
    package var force: Bool?
    /// Whether to leave out the nodes that are held.
    package var skipHeld: Bool?
    /// The names of nodes to leave out.
    package var exclude: [String]?

    package init(command: [String], effect: String) {
        self.command = command
        self.effect = effect
    }

    private enum CodingKeys: String, CodingKey {
        case command = "command"
        case effect = "effect"
        case nodes = "nodes"
        case role = "role"
        case labels = "labels"
        case cluster = "cluster"
        case batch = "batch"
        case pause = "pause"
        case maxFailures = "max_failures"
        case timeout = "timeout"
        case force = "force"
        case skipHeld = "skip_held"
        case exclude = "exclude"
    }
}
