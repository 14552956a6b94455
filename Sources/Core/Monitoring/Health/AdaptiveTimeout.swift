// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunVocabulary

/// How long a look at a node waits, from how long its answers usually take: who is slow is not taken for dead.
///
/// It waits for the usual time and four times its spread, as TCP does before it sends again (RFC 6298), and after silence for twice as long as
/// before; never shorter than `least`, and never longer than `most`.
package struct AdaptiveTimeout: Hashable, Sendable {
    /// In thousandths of a millisecond, so that averages of short times do not stand still.
    private struct Usual: Hashable, Sendable {
        var time: Int64
        var spread: Int64
        /// Looks in a row that nothing was heard of.
        var silences = 0
    }

    private static let scale: Int64 = 1_000
    /// Twice as long so many times is more than any interval.
    private static let mostSilences = 20

    private var usual: [String: [NodeName: Usual]] = [:]

    package init() {}

    /// Takes in how long an answer took, whatever it said.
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

    /// Takes in that nothing was heard in time.
    package mutating func missed(_ node: NodeName, by monitor: String) {
        var usual = self.usual[monitor]?[node] ?? Usual(time: 0, spread: 0)
        usual.silences = min(usual.silences + 1, Self.mostSilences)
        self.usual[monitor, default: [:]][node] = usual
    }

    package func time(for node: NodeName, by monitor: String, least: Milliseconds, most: Milliseconds) -> Milliseconds {
        guard let usual = self.usual[monitor]?[node] else {
            return least
        }
        let enough = max(least, Milliseconds((usual.time + 4 * usual.spread) / Self.scale))
        return max(least, min(most, Milliseconds(enough.count << Int64(usual.silences))))
    }

    /// Forgets the nodes that are gone.
    package mutating func keep(_ nodes: Set<NodeName>) {
        self.usual = self.usual.mapValues { $0.filter { nodes.contains($0.key) } }
    }
}
