// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary

/// What a look showed of a node, and what is thought of the node by now.
struct NodeObservation: Hashable, Sendable {
    let node: NodeName
    let facts: [String: Fact]
    /// As expressions see it; apart from the facts, which are as the probe told them.
    let health: Fact?
}
