// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// A phase or a step of a runbook, with the steps inside it.
///
/// Unlike a ``PlanOutline``, it needs no cluster or parameters.
package struct OutlineItem: Hashable, Sendable {
    package var title: String
    /// `nil` for a phase.
    package var verb: String?
    /// The effect of its command or request, if that changes something.
    package var effect: String?
    /// Whether it can lose data and has no undo.
    package var isIrreversible = false
    /// Its condition, its undo and cleanup, and the step that follows if that is not the next one.
    package var remarks: [String] = []
    /// The steps of a phase, a loop or a called runbook, or those that a condition selects if it holds.
    package var children: [OutlineItem]

    package init(title: String, verb: String? = nil, children: [OutlineItem] = []) {
        self.title = title
        self.verb = verb
        self.children = children
    }

    /// The steps at any depth, itself included.
    package var steps: [OutlineItem] {
        (self.verb == nil ? [] : [self]) + self.children.flatMap(\.steps)
    }
}
