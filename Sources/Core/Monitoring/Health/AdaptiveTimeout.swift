// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunVocabulary

/// Adapts each probe's timeout to the node's usual latency, so that a slow node is not mistaken for a dead one.
///
/// The timeout is the smoothed latency plus four times its variation, as in TCP's retransmission timer (RFC 6298). It
/// doubles after each timeout, and stays between `least` and `most`.
package struct AdaptiveTimeout: Hashable, Sendable {
    /// Latency estimates in microseconds, so that averages of short times are not lost to rounding.
    private struct Usual: Hashable, Sendable {
        var time: Int64
        var spread: Int64
        /// The number of consecutive timeouts.
        var silences = 0
    }

    private static let scale: Int64 = 1_000
    /// This many doublings exceed any interval.
    private static let maxTimeouts = 20

    private var usual: [String: [NodeName: Usual]] = [:]

    package init() {}

    /// Records the latency of a response, whatever its content.
    package mutating func heard(_ node: NodeName, by monitor: String, after time: Milliseconds) {
        let time = max(0, time.count) * Self.scale
        guard var usual = self.usual[monitor]?[node] else {
            self.usual[monitor, default: [:]][node] = Usual(time: time, spread: time / 2)
            return
        }
        usual.spread += (abs(time - usual.time) - usual.spread) / 4
        usual.time += (time - usual.time) / 8
        usual.silences = 0
        self.usual[monitor]?[node] = usual
    }

    /// Records a timeout.
    package mutating func missed(_ node: NodeName, by monitor: String) {
        var usual = self.usual[monitor]?[node] ?? Usual(time: 0, spread: 0)
        usual.silences = min(usual.silences + 1, Self.maxTimeouts)
        self.usual[monitor, default: [:]][node] = usual
    }

    package func time(for node: NodeName, by monitor: String, least: Milliseconds, most: Milliseconds) -> Milliseconds {
        guard let usual = self.usual[monitor]?[node] else {
            return least
        }
        let enough = max(least, Milliseconds((usual.time + 4 * usual.spread) / Self.scale))
        return max(least, min(most, Milliseconds(enough.count << Int64(usual.silences))))
    }

    /// Discards the state of all other nodes.
    package mutating func keep(_ nodes: Set<NodeName>) {
        self.usual = self.usual.mapValues { $0.filter { nodes.contains($0.key) } }
    }
}
