// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVocabulary

/// Feeds ``TakedownRule`` what a runbook's text does to one node, and asks it about the next.
///
/// The first stands for all nodes that may be down together, and the next for one more.
struct NodeTurn: Equatable {
    private static let node: TakedownRule.Nodes = 0b01
    private static let next: TakedownRule.Nodes = 0b10

    private var rule = TakedownRule()

    init(during effect: EffectClass) {
        self.rule.beginTakedown(of: effect.takesDown ? Self.node : 0)
    }

    init(after effect: EffectClass, isDone: Bool = true) {
        self.init(during: effect)
        self.rule.endTakedown(of: Self.node, by: effect, isDone: isDone)
    }

    /// Returns the turn after a step that may start the node, and then may see it to be back.
    func then(starts: Bool = false, sees: Bool = false) -> NodeTurn {
        var turn = self
        turn.rule.start(starts ? Self.node : 0)
        turn.rule.see(sees ? Self.node : 0)
        return turn
    }

    /// Whether it violates a rule to take down the next node now.
    func nextViolates(_ rule: SharedRule) -> Bool {
        let role = Self.node | Self.next
        return self.rule.violation(takingDown: Self.next, of: role, isWholeRole: true, width: 1)?.rule == rule
    }
}
