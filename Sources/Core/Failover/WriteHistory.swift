// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunVocabulary

/// Tells a topic with steady writes from one that is written in bursts.
///
/// A topic is steady if it got records in each of the last three intervals, or in four of the last six. A stall of less
/// than a minute empties at most two intervals.
package struct WriteHistory: Sendable {
    package static let interval = Milliseconds.seconds(20)

    private var total = 0.0
    private var written = 0
    private var empty = 0

    package init() {}

    /// Adds the next older interval, by the number of offsets from its start until now.
    package mutating func extend(toTotal total: Double) {
        if total > self.total { self.written += 1 } else { self.empty += 1 }
        self.total = total
    }

    /// `nil` while an older interval is needed.
    package var isSteady: Bool? {
        if self.empty > 2 {
            return false
        }
        return self.written >= (self.empty == 0 ? 3 : 4) ? true : nil
    }
}
