// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary
import WatchSettings

/// Detects flapping nodes.
///
/// Healing a flapping node is unsafe, because its facts would change during the run. Triggers treat its facts as
/// unknown until it is stable.
struct FlapDetector: Hashable, Sendable {
    private var changes: [NodeName: [Instant]] = [:]
    private(set) var flapping: Set<NodeName> = []

    /// Discards the state of all other nodes.
    mutating func adjust(to nodes: Set<NodeName>) {
        self.changes = self.changes.filter { nodes.contains($0.key) }
        self.flapping.formIntersection(nodes)
    }

    /// The change times of flapping nodes, up to `memoryLimit` nodes, to persist across a restart.
    var memory: [String: ConditionSnapshot] {
        self.flapping.sorted().prefix(Self.memoryLimit).reduce(into: [:]) { memory, node in
            memory[Self.key(node)] = ConditionSnapshot(since: self.changes[node]?.last)
        }
    }

    mutating func inherit(_ memory: [String: ConditionSnapshot], of nodes: [NodeName]) {
        for node in nodes {
            if let last = memory[Self.key(node)]?.since {
                self.changes[node] = [last]
                self.flapping.insert(node)
            }
        }
    }

    private static let memoryLimit = 200

    private static func key(_ node: NodeName) -> String { "flaps: \(node)" }

    /// Records a health change, and returns whether the node has just started flapping.
    mutating func changed(_ node: NodeName, at moment: Instant, _ settings: MonitorSettings) -> Bool {
        var times = (self.changes[node] ?? []).filter { moment.elapsed(since: $0) < settings.flapWindow }
        times.append(moment)
        // One change above the threshold is enough to detect flapping.
        self.changes[node] = Array(times.suffix(settings.flapChanges + 1))
        return times.count > settings.flapChanges && self.flapping.insert(node).inserted
    }

    /// Clears and returns the flapping nodes that have not changed for half of the window.
    mutating func settled(at moment: Instant, _ settings: MonitorSettings) -> [NodeName] {
        guard !self.flapping.isEmpty else {
            return []
        }
        let calm = self.flapping.filter { node in
            self.changes[node]?.last.map { moment.elapsed(since: $0).count * 2 >= settings.flapWindow.count } ?? true
        }
        self.flapping.subtract(calm)
        for node in calm {
            self.changes[node] = nil
        }
        return calm.sorted { $0.text < $1.text }
    }

    func wakeAt(_ settings: MonitorSettings) -> Instant? {
        self.flapping.lazy.compactMap { self.changes[$0]?.last }.min().map {
            $0 + Milliseconds((settings.flapWindow.count + 1) / 2)
        }
    }

    /// Describes a node's flapping, or returns `nil` if it is stable.
    func text(_ node: NodeName, _ settings: MonitorSettings) -> String? {
        self.flapping.contains(node)
            ? "\(node) is flapping: its health changed more than \(settings.flapChanges.counted("time")) within \(settings.flapWindow)"
            : nil
    }
}
