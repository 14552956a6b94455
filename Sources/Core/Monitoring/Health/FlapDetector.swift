// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary

/// Which nodes change too often to be believed.
///
/// A node that goes up and down is worse off than one that is down: each heal would begin on other facts than it ends on. Until it is steady, what
/// is seen of it counts as unknown for triggers.
struct FlapDetector: Hashable, Sendable {
    private var changes: [NodeName: [Instant]] = [:]
    private(set) var flapping: Set<NodeName> = []

    /// Goes on with these nodes alone.
    mutating func adjust(to nodes: Set<NodeName>) {
        self.changes = self.changes.filter { nodes.contains($0.key) }
        self.flapping.formIntersection(nodes)
    }

    /// What the next watch has to know: when the nodes changed that flap, as far as there is room for them.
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

    /// Its health is another one; says whether that makes it one that flaps.
    mutating func changed(_ node: NodeName, at moment: Instant, _ settings: MonitorSettings) -> Bool {
        var times = (self.changes[node] ?? []).filter { moment.elapsed(since: $0) < settings.flapWindow }
        times.append(moment)
        // More need not be remembered to say that there are too many.
        self.changes[node] = Array(times.suffix(settings.flapChanges + 1))
        return times.count > settings.flapChanges && self.flapping.insert(node).inserted
    }

    /// Those that have not changed for half of the window, and so are believed again.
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

    /// Why a node is not believed, if it is not.
    func text(_ node: NodeName, _ settings: MonitorSettings) -> String? {
        self.flapping.contains(node)
            ? "\(node) is flapping: its health changed more than \(settings.flapChanges.counted("time")) within \(settings.flapWindow)"
            : nil
    }
}
