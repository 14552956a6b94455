// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// One search state in eight bytes: a run state number and a cluster state number.
struct SearchState: StateKey {
    let runState: UInt32
    let clusterState: UInt32

    var spread: UInt64 {
        spreadBits((UInt64(self.runState) << 32 | UInt64(self.clusterState)) &+ 0x9e37_79b9_7f4a_7c15)
    }

    static var blank: Self {
        Self(runState: 0, clusterState: 0)
    }

    static func == (left: Self, right: Self) -> Bool {
        left.runState == right.runState && left.clusterState == right.clusterState
    }

    func hash(into hasher: inout Hasher) {
        hasher.combine(self.spread)
    }
}

/// The states to expand, ordered by faults and then by depth.
struct SearchQueue: Sendable {
    /// All states with the same number of faults and steps.
    struct Layer: Comparable, Hashable, Sendable {
        var budget: Int
        var depth: Int

        static func < (left: Self, right: Self) -> Bool {
            (left.budget, left.depth) < (right.budget, right.depth)
        }
    }

    private var layers: [[ContiguousArray<UInt32>]] = []
    /// The first non-empty layer.
    private(set) var next: Layer?

    mutating func add(_ index: Int, _ layer: Layer) {
        while self.layers.count <= layer.budget {
            self.layers.append([])
        }
        while self.layers[layer.budget].count <= layer.depth {
            self.layers[layer.budget].append([])
        }
        self.layers[layer.budget][layer.depth].append(UInt32(index))
        self.next = min(self.next ?? layer, layer)
    }

    func waiting(at layer: Layer) -> Int {
        self.next == layer ? self.layers[layer.budget][layer.depth].count : 0
    }

    /// The states of the next layer, in the order in which they were added.
    mutating func takeNext() -> ContiguousArray<UInt32> {
        guard let layer = self.next else {
            return []
        }
        let states = self.layers[layer.budget][layer.depth]
        self.layers[layer.budget][layer.depth] = []
        self.next = self.firstLayer(from: layer)
        return states
    }

    private func firstLayer(from layer: Layer) -> Layer? {
        for budget in layer.budget..<self.layers.count {
            let from = budget == layer.budget ? layer.depth : 0
            if let depth = self.layers[budget].indices.dropFirst(from).first(where: { !self.layers[budget][$0].isEmpty }
            ) {
                return Layer(budget: budget, depth: depth)
            }
        }
        return nil
    }
}
