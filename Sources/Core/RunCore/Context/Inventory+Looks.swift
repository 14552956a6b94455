// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunPlan
package import RunVocabulary

/// What a run's look at nodes may take: the probes keep to it, and the longest time of a run counts on it.
extension Inventory {
    /// For a monitor that has no time-out of its own.
    package static let lookTimeout = Milliseconds.seconds(3)
    /// How many nodes are asked at once.
    package static let lookWidth = 256

    /// Until the last answer has come or was given up, when all nodes are asked.
    var longestLook: Milliseconds {
        let timeout = self.nodes.flatMap(\.allMonitors).compactMap(\.timeout).reduce(Self.lookTimeout, max)
        // A silent node is asked for a bare connection, too; then others are asked about it, in whole seconds and with as long for the way there.
        let one = self.vantage == nil ? timeout : timeout * 4 + .seconds(1)
        return one * ((self.nodes.count + Self.lookWidth - 1) / Self.lookWidth)
    }
}
