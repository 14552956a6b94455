// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunCore
package import RunPlan
package import RunVocabulary

/// Decides what the holds of others allow one run to do.
///
/// A triggered run changes no held node. An operator's run is checked only at its start, and their own hold is no
/// obstacle: holding a node and then running a runbook on it is the usual way to maintain it.
package struct HoldRules: Sendable {
    private let binding: RunBinding
    private let isTriggered: Bool

    package init(_ binding: RunBinding, isTriggered: Bool) {
        self.binding = binding
        self.isTriggered = isTriggered
    }

    /// Returns the reason that the run must not start, or `nil`.
    package func refusalToStart(under holds: [Hold], at moment: Instant) -> String? {
        let obstacles = self.obstacles(among: holds, at: moment)
        guard !obstacles.isEmpty else {
            return nil
        }
        return self.refusal(of: self.binding.nodesThatMayChange, obstacles, at: moment)
            .map { "the runbook may change a node that is out of service: \($0)" }
    }

    /// Returns the reason that a command must not change these nodes, or `nil`.
    package func refusalToChange(_ nodes: [NodeName], under holds: [Hold], at moment: Instant) -> String? {
        self.isTriggered ? self.refusal(of: Set(nodes), self.obstacles(among: holds, at: moment), at: moment) : nil
    }

    /// Returns the nodes that count as down for this run although they may be serving, because others hold them.
    func absentNodes(under holds: [Hold], at moment: Instant) -> Set<NodeName> {
        Set(self.obstacles(among: holds, at: moment).filter { $0.isActive(at: moment) }.flatMap(\.nodes))
    }

    private func obstacles(among holds: [Hold], at moment: Instant) -> [Hold] {
        holds.filter { hold in
            guard hold.runbook == nil, hold.run != self.binding.run else {
                return false
            }
            return hold.isActive(at: moment)
                ? self.isTriggered || hold.run != nil || hold.by != self.binding.requestedBy
                : self.isTriggered && !self.binding.plan.hasEntryGate
        }
    }

    private func refusal(of nodes: Set<NodeName>, _ obstacles: [Hold], at moment: Instant) -> String? {
        for hold in obstacles {
            if let node = hold.nodes.intersection(nodes).min() {
                let rule = hold.isActive(at: moment) ? "" : ", so a triggered run needs approval to change it"
                return hold.text(for: node, at: moment) + rule
            }
        }
        return nil
    }
}

extension RunBinding {
    /// The nodes that a command of the run may change, including every candidate of a computed target.
    ///
    /// A local command or a request names no node, so it counts for the nodes of the loops around it.
    var nodesThatMayChange: Set<NodeName> {
        var nodes: Set<NodeName> = []
        var loops: [PlanPreview.Step] = []
        for step in PlanPreview(of: self).steps {
            loops.removeAll { $0.depth >= step.depth }
            if case .forEach = step.state.action {
                loops.append(step)
            } else if step.state.action.acting?.effect.isMutating == true {
                nodes.formUnion(step.targets?.candidates ?? loops.flatMap { $0.targets?.candidates ?? [] })
            }
        }
        return nodes
    }
}
