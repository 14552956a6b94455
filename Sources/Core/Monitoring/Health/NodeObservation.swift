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
}
