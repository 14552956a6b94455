// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunActions
import RunPlan
package import RunVocabulary

/// A node that one command of a run has drained, and that the run has not returned.
package struct DrainedNode: Hashable, Sendable {
    package let node: NodeName
    package let step: StepKey
    /// The target of the command, such as one of several load balancers.
    let through: NodeName?
    /// Whether the command has succeeded.
    package fileprivate(set) var isCertain = false

    /// Describes the node; `name` replaces the step's key.
    func text(naming name: String?, isBrief: Bool = false) -> String {
        let step = name ?? "'\(self.step)'"
        return self.isCertain
            ? "\(self.node) is drained\(isBrief ? "" : " (by \(step))")"
            : "\(self.node) may be drained (\(step) did not succeed)"
    }
}

/// Tracks the drained nodes, which the run holds like those that it has stopped.
extension RunContext {
    /// Evaluates a step's `drains` and `returns`, or returns `nil` if a node is unknown.
    func traffic(of state: PlanState, on target: NodeName?) -> Action.Traffic? {
        guard state.drains != nil || state.returns != nil else {
            return Action.Traffic()
        }
        let extra: NamedValues = target.map { ["target": NodeValue.value(of: $0, in: self)] } ?? [:]
        func nodes(_ expression: Expression?) -> [NodeName]? {
            guard let value = expression.map({ self.evaluate($0.cel, with: extra) }), !self.isUndecided(value) else {
                return []
            }
            return self.uncertainty(of: value) == nil ? NodeValue.names(in: value) : nil
        }
        guard let drained = nodes(state.drains), let returned = nodes(state.returns) else {
            return nil
        }
        return Action.Traffic(drained: drained, returned: returned)
    }

    /// Records that an action is about to drain its nodes.
    mutating func beginDrain(by act: Action) {
        for node in act.traffic.drained
        where !self.stopped.drained.contains(where: { $0.node == node && $0.through == act.target }) {
            if !self.stopped.holds(node) {
                self.note(.tookDown(node, act.step))
            }
            self.stopped.drained.append(DrainedNode(node: node, step: act.step, through: act.target))
        }
    }

    /// Records that an action has succeeded.
    mutating func completeTraffic(of act: Action) {
        for (index, entry) in self.stopped.drained.enumerated()
        where entry.through == act.target && act.traffic.drained.contains(entry.node) {
            self.stopped.drained[index].isCertain = true
        }
        for node in act.traffic.returned {
            // One balancer returns the node only for itself; another way of returning it counts for all.
            let isOneOfSeveral = self.stopped.drained.contains { $0.node == node && $0.through == act.target }
            self.endDrains(of: node) { !isOneOfSeveral || $0.through == act.target }
        }
    }

    /// Records that a step's command has not reached a target.
    mutating func withdrawDrains(by step: StepKey, through target: NodeName?) {
        for entry in self.stopped.drained where entry.step == step && entry.through == target && !entry.isCertain {
            self.endDrains(of: entry.node) { $0 == entry }
        }
    }

    mutating func endDrains(of node: NodeName, where isEnded: (DrainedNode) -> Bool) {
        self.stopped.drained.removeAll { $0.node == node && isEnded($0) }
        if !self.stopped.holds(node) {
            self.note(.returned(node))
        }
    }
}

extension RunMachine {
    package var drainedNodes: [DrainedNode] {
        self.knowledge.stopped.drained
    }
}
