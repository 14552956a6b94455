// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// Which runs may be forgotten.
package struct RetentionPolicy: Hashable, Sendable {
    /// Nothing that ended since this moment (milliseconds UTC) is forgotten, whatever else holds.
    package var endedBefore: Int64
    /// Runs that ended before this moment are forgotten; without it age alone forgets nothing.
    package var olderThan: Int64?
    /// Beyond so many, the oldest are forgotten; without it number alone forgets nothing.
    package var keeping: Int?

    package init(endedBefore: Int64, olderThan: Int64? = nil, keeping: Int? = nil) {
        self.endedBefore = endedBefore
        self.olderThan = olderThan
        self.keeping = keeping
    }
}

/// What one slice of forgetting did.
package struct PruneResult: Hashable, Sendable {
    /// The runs of which nothing is left, by their identifiers.
    package var forgotten: [String] = []
    /// Whether there is nothing more to forget.
    package var isDone = false

    package init(forgotten: [String] = [], isDone: Bool = false) {
        self.forgotten = forgotten
        self.isDone = isDone
    }
}
