// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary

/// A probe result together with the node's current health.
struct NodeObservation: Hashable, Sendable {
    let node: NodeName
    let facts: [String: Fact]
    /// The health as expressions see it, kept separate from the probe's facts.
    let health: Fact?

    /// The observation of a held node, which is down if it cannot be shown to be up.
    var withoutUnknownHealth: NodeObservation {
        guard self.health == nil else {
            return self
        }
        let facts = self.facts.merging(["serving": .bool(false), "answered": .bool(false)]) { known, _ in known }
        return NodeObservation(node: self.node, facts: facts, health: HealthModel.Health.down.fact)
    }
}
