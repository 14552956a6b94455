// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVocabulary

/// The nodes that were unreachable when the daemon's own connectivity returned, and that no later probe has judged.
struct Reconnection: Hashable, Sendable {
    var pending: Set<NodeName> = []
    /// A probe that fails until then may have been sent before the return.
    var graceEnd = Instant(milliseconds: 0)

    /// Takes the health of a node that has just been probed.
    mutating func see(_ health: HealthModel, of node: NodeName, at moment: Instant) {
        if health.state != .unreachable || health.latest == .unreachable && moment > self.graceEnd {
            self.pending.remove(node)
        }
    }

    /// Returns the reason that an unreachable node is not reported yet, or `nil`.
    func explanation(for node: NodeName) -> String? {
        self.pending.contains(node)
            ? "Selfheal's network connection has returned, and it is probing the node again" : nil
    }
}
