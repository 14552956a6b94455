// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunVocabulary

/// Decides ``SharedRule/fewAtOnce`` and ``SharedRule/backBeforeNext`` for one path.
package struct TakedownRule: Hashable, Sendable {
    /// A set with one bit for each node: a node of the model in `verify`, and an assumed one in `check`.
    package typealias Nodes = UInt16

    package struct Violation: Sendable {
        package let rule: SharedRule
        /// The nodes of the group that are down already.
        package let others: Nodes
        /// Whether no node of the role is left.
        package let isTotal: Bool
    }

    /// The nodes on which a command that takes them down is running.
    package private(set) var busy: Nodes = 0
    /// The nodes that the run has stopped and has not tried to start.
    package private(set) var stopped: Nodes = 0
    /// The nodes that it has started, or whose command failed, and that it has not seen to be up since.
    package private(set) var away: Nodes = 0

    package init() {}

    /// The nodes that are down, or have not been seen to be back.
    package var down: Nodes { self.busy | self.stopped | self.away }

    package mutating func beginTakedown(of nodes: Nodes) {
        self.busy |= nodes
    }

    /// Records that the command was never sent.
    package mutating func withdrawTakedown(of nodes: Nodes) {
        self.busy &= ~nodes
    }

    package mutating func endTakedown(of targets: Nodes, by effect: EffectClass, isDone: Bool) {
        let nodes = targets & (self.busy | self.away)
        self.busy &= ~nodes
        if effect == .stops, isDone {
            self.stopped |= nodes
            self.away &= ~nodes
        } else {
            self.away |= nodes & ~self.stopped
        }
    }

    package mutating func start(_ nodes: Nodes) {
        self.away |= self.stopped & nodes
        self.stopped &= ~nodes
    }

    /// Records a check that has passed, which says nothing about a node that is still stopped.
    package mutating func see(_ nodes: Nodes) {
        self.away &= ~nodes
    }

    /// Records that these nodes, if they are stopped, are not meant to come back.
    package mutating func retire(_ nodes: Nodes) {
        self.stopped &= ~nodes
    }

    /// Whether a role loses its service with this many nodes down; one with a single node cannot be rolled.
    package static func isTooMany(_ down: Int, of size: Int) -> Bool {
        size > 1 && down >= size
    }

    /// Judges the takedown of a node by a step that is written to take down `width` nodes of its group at once.
    package func violation(
        takingDown node: Nodes,
        of group: Nodes,
        isWholeRole: Bool,
        width: @autoclosure () -> Int
    ) -> Violation? {
        let others = group & self.down
        guard group & node != 0, others != 0 else {
            return nil
        }
        let isTotal = isWholeRole && Self.isTooMany((others | node).nonzeroBitCount, of: group.nonzeroBitCount)
        guard width() > others.nonzeroBitCount else {
            return Violation(rule: .backBeforeNext, others: others, isTotal: isTotal)
        }
        return isTotal ? Violation(rule: .fewAtOnce, others: others, isTotal: true) : nil
    }
}
