// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVocabulary
import RunbookLanguage

/// Feeds ``TakedownRule`` what a runbook's text does to one node, and asks it about the next.
///
/// The text does not show the size of a role, so this assumes the smallest that can be rolled: two nodes.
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

    /// Whether it violates a rule to take down the next node now, in batches of this size.
    func nextViolates(_ rule: SharedRule, batch: CountSyntax = .number(1)) -> Bool {
        // With enough nodes, any percentage exceeds one.
        let width = if case .number(let number) = batch { number } else { Int.max }
        let role = Self.node | Self.next
        return self.rule.violation(takingDown: Self.next, of: role, isWholeRole: true, width: width)?.rule == rule
    }
}
