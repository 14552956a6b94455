// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunCore
package import RunPlan
package import RunVocabulary

/// The recent changes of all runs together: which nodes are being taken down, and when each target last changed.
package struct ChangeLedger: Sendable {
    /// One announced action.
    package struct Ticket: Sendable {
        let act: Action
        let nodes: [Node]
        /// The nodes that other actions were taking down when this one was announced.
        let inProgress: Set<NodeName>
        /// Those nodes, and the nodes that were stopped a moment before.
        let absent: Set<NodeName>
        /// The change that was counted for it, and the time of the target's previous change.
        fileprivate(set) var counted: (target: NodeName, at: Instant, previous: Instant?)?
    }

    /// A stopped node may keep answering for a moment, so it counts as absent for this long whatever it answers.
    private static let stopMemory = Milliseconds.seconds(10)

    private var inProgress: [NodeName: Int] = [:]
    private var stopped: [NodeName: Instant] = [:]
    private(set) var lastChanges: [NodeName: Instant] = [:]

    package init() {}

    /// Adds changes that were read from journals.
    ///
    /// Adding the same changes twice has no effect.
    package mutating func add(_ changes: [NodeName: Instant]) {
        self.lastChanges.merge(changes) { max($0, $1) }
    }

    /// Registers an action before its checks run, so that a concurrent action does not count on a node that this one takes down.
    package mutating func announce(_ act: Action, in inventory: Inventory, at moment: Instant) -> Ticket {
        self.stopped = self.stopped.filter { moment.elapsed(since: $0.value) < Self.stopMemory }
        let inProgress = Set(self.inProgress.keys)
        let nodes = act.changedNodes(in: inventory)
        for node in nodes where act.effectClass.takesDown {
            self.inProgress[node.name, default: 0] += 1
        }
        return Ticket(act: act, nodes: nodes, inProgress: inProgress, absent: inProgress.union(self.stopped.keys))
    }

    mutating func count(_ ticket: inout Ticket, changing target: NodeName, at moment: Instant) {
        ticket.counted = (target, moment, self.lastChanges.updateValue(moment, forKey: target))
    }

    mutating func close(_ ticket: Ticket, wasSent: Bool, at moment: Instant) {
        let effect = ticket.act.effectClass
        for node in ticket.nodes.map(\.name) {
            if effect.takesDown {
                let left = (self.inProgress[node] ?? 1) - 1
                self.inProgress[node] = left > 0 ? left : nil
            }
            if wasSent, effect == .starts {
                self.stopped[node] = nil
            } else if wasSent, effect.takesDown, effect != .restarts {
                self.stopped[node] = moment
            }
        }
        if !wasSent, let counted = ticket.counted, self.lastChanges[counted.target] == counted.at {
            self.lastChanges[counted.target] = counted.previous
        }
    }
}
