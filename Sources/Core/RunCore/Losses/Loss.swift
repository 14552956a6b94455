// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVocabulary

extension NodeRecord {
    /// The outage of a node that the run's own takedowns do not explain.
    struct Loss: Hashable, Sendable {
        /// Whether it is a node of the run's lists that was serving before the first change.
        var wasSurveyed = false
        /// Whether the run has asked for a probe that must find it serving, although it has not taken it down.
        var mustServe = false
        /// The time of the first failed probe since it came back.
        var since: Instant?
        /// Whether a second probe has confirmed that.
        var isRelapse = false
        /// The time until which a change of the run may be the cause of an outage.
        var excusedUntil = Instant(milliseconds: 0)

        mutating func forget() {
            (self.since, self.isRelapse) = (nil, false)
        }
    }

    /// Whether it served at the start of a roll that has not reached it.
    var isBystander: Bool { self.loss.wasSurveyed && self.takedown.node == nil }

    /// Whether an open question about it still has its reason.
    var needsAnswer: Bool { self.isQuestion || self.loss.isRelapse }
}

/// A pause in a roll, during which the run watches the previous batch.
struct Rest: Hashable, Sendable {
    let nodes: [NodeName]
    let interval: Milliseconds
    let end: Instant

    /// Returns the nodes to poll; those that are not back are awaited anyway.
    func polled(_ context: RunContext) -> [NodeName] {
        context.now < self.end ? self.nodes.filter { context.ledger[$0].state == .back } : []
    }
}
