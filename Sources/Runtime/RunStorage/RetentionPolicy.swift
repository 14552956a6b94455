// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVocabulary

/// The retention policy that selects runs for pruning.
package struct RetentionPolicy: Hashable, Sendable {
    /// Only runs that ended before this time, in Unix milliseconds, may be pruned.
    package var endedBefore: Int64
    /// Runs that ended before this time are pruned.
    ///
    /// If it is `nil`, there is no age limit.
    package var olderThan: Int64?
    /// The oldest runs beyond this count are pruned.
    ///
    /// If it is `nil`, there is no count limit.
    package var keeping: Int?
    /// The identifiers of the runs that are kept whatever their age.
    package var sparing: Set<String>

    /// The spared identifiers as a JSON array, for a query.
    package var sparedList: String { JSON.array(self.sparing.map { .string($0) }).text }

    package init(endedBefore: Int64, olderThan: Int64? = nil, keeping: Int? = nil, sparing: Set<String> = []) {
        self.sparing = sparing
        self.endedBefore = endedBefore
        self.olderThan = olderThan
        self.keeping = keeping
    }
}

/// The result of one pruning step.
package struct PruneResult: Hashable, Sendable {
    /// The identifiers of the runs that were completely removed.
    package var forgotten: [String] = []
    /// Whether there is nothing more to prune.
    package var isDone = false

    package init(forgotten: [String] = [], isDone: Bool = false) {
        self.forgotten = forgotten
        self.isDone = isDone
    }
}
