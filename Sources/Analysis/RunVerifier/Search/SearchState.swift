// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// One search state in eight bytes: a run state number and a cluster state number.
struct SearchState: StateKey {
    let desk: UInt32
    let world: UInt32

    var spread: UInt64 {
        spreadBits((UInt64(self.desk) << 32 | UInt64(self.world)) &+ 0x9e37_79b9_7f4a_7c15)
    }

    static var blank: Self {
        Self(desk: 0, world: 0)
    }

    static func == (left: Self, right: Self) -> Bool {
        left.desk == right.desk && left.world == right.world
    }

    func hash(into hasher: inout Hasher) {
        hasher.combine(self.spread)
    }
}

/// The states to expand, ordered by faults and then by depth.
struct SearchQueue: Sendable {
    /// All states with the same number of faults and steps.
    struct Layer: Comparable, Hashable, Sendable {
        var luck: Int
        var depth: Int

        static func < (left: Self, right: Self) -> Bool {
            (left.luck, left.depth) < (right.luck, right.depth)
        }
    }

    private var layers: [[ContiguousArray<UInt32>]] = []
    /// The first non-empty layer.
    private(set) var next: Layer?

    mutating func add(_ index: Int, _ layer: Layer) {
        while self.layers.count <= layer.luck {
            self.layers.append([])
        }
        while self.layers[layer.luck].count <= layer.depth {
            self.layers[layer.luck].append([])
        }
        self.layers[layer.luck][layer.depth].append(UInt32(index))
        self.next = min(self.next ?? layer, layer)
    }

    func waiting(at layer: Layer) -> Int {
        self.next == layer ? self.layers[layer.luck][layer.depth].count : 0
    }

    /// The states of the next layer, in the order in which they were added.
    mutating func takeNext() -> ContiguousArray<UInt32> {
        guard let layer = self.next else {
            return []
        }
        let states = self.layers[layer.luck][layer.depth]
        self.layers[layer.luck][layer.depth] = []
        self.next = self.firstLayer(from: layer)
        return states
    }

    private func firstLayer(from layer: Layer) -> Layer? {
        for luck in layer.luck..<self.layers.count {
            let from = luck == layer.luck ? layer.depth : 0
            if let depth = self.layers[luck].indices.dropFirst(from).first(where: { !self.layers[luck][$0].isEmpty }) {
                return Layer(luck: luck, depth: depth)
            }
        }
        return nil
    }
}
