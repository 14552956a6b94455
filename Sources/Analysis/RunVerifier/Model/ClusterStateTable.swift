// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary

/// The cluster states that a search has reached, with their cached transitions.
///
/// Many search states share few cluster states, so each one's transitions are computed once.
struct ClusterStateTable: Sendable {
    /// One transition of a cluster state, stored without references.
    struct Change: Sendable {
        var move: Move
        /// A bit mask of the nodes whose probes can observe it.
        var seenBy: UInt16
        var world: UInt32
        /// The index of its violations in ``findings``, or -1 for none.
        var findings: Int32
    }

    /// A wrong appearance of a node.
    struct Appearance: Sendable {
        /// Its index among the node's appearances.
        var number: Int
        var seen: UInt16
    }

    private struct Outlook: Sendable {
        var start: UInt32
        var progress: UInt16
        var faults: UInt16
        var starting: UInt16
    }

    private struct Completion: Hashable {
        var world: UInt32
        var node: UInt16
        var effect: UInt16
    }

    private let setting: SearchSetting
    private var worlds: ContiguousArray<AbstractCluster> = []
    private var table = ContiguousArray<UInt32>(repeating: .max, count: 1 << 8)
    private var outlooks: ContiguousArray<Outlook?> = []
    private(set) var changes: ContiguousArray<Change> = []
    private var completions: [Completion: (world: UInt32, findings: Int32)] = [:]
    private(set) var findings: [[Finding]] = []
    /// The wrong appearances, by node kind and state bits.
    private var guises: [UInt32: [Appearance]] = [:]
    /// The relevance masks, and the reduced cluster states by mask and state number.
    private var keepings: [RelevanceMask] = [.everything]
    private var settledWorlds: [ContiguousArray<UInt32>] = [[]]

    init(_ setting: SearchSetting) {
        self.setting = setting
    }

    var count: Int {
        self.worlds.count
    }

    subscript(number: UInt32) -> AbstractCluster {
        self.worlds[Int(number)]
    }

    mutating func number(of world: AbstractCluster) -> UInt32 {
        let mask = self.table.count - 1
        var slot = Int(truncatingIfNeeded: world.spread) & mask
        while self.table[slot] != .max {
            let number = self.table[slot]
            if self.worlds[Int(number)] == world {
                return number
            }
            slot = (slot + 1) & mask
        }
        let number = UInt32(self.worlds.count)
        self.table[slot] = number
        self.worlds.append(world)
        self.outlooks.append(nil)
        if self.worlds.count * 2 >= self.table.count {
            self.grow()
        }
        return number
    }

    private mutating func grow() {
        self.table = ContiguousArray(repeating: .max, count: self.table.count * 2)
        let mask = self.table.count - 1
        for (number, world) in self.worlds.enumerated() {
            var slot = Int(truncatingIfNeeded: world.spread) & mask
            while self.table[slot] != .max {
                slot = (slot + 1) & mask
            }
            self.table[slot] = UInt32(number)
        }
    }

    // MARK: Transitions

    /// Returns the ranges in ``changes`` of a state's progress and fault transitions, and a bit mask of the starting
    /// brokers.
    mutating func outlook(of number: UInt32) -> (progress: Range<Int>, faults: Range<Int>, starting: UInt16) {
        let outlook = self.outlooks[Int(number)] ?? self.lookOut(from: number)
        let start = Int(outlook.start)
        let middle = start + Int(outlook.progress)
        return (start..<middle, middle..<middle + Int(outlook.faults), outlook.starting)
    }

    private mutating func lookOut(from number: UInt32) -> Outlook {
        let (rules, world) = (self.setting.rules, self.worlds[Int(number)])
        var found: [(move: Move, seenBy: UInt16, world: AbstractCluster)] = []
        for progress in rules.progress(world) {
            var next = world
            rules.happen(progress, in: &next)
            let seenBy: UInt16 =
                switch progress {
                case .starts(let node), .joins(let node), .catchesUp(let node), .sessionExpires(let node),
                    .getsRoom(let node):
                    1 << UInt16(node)
                case .election, .elects: self.setting.membersMask
                }
            found.append((.progress(progress), seenBy, next))
        }
        let progress = found.count
        if self.setting.assumptions.faults > 0 {
            for node in rules.kinds.indices {
                for fault in rules.faults(at: node, in: world) {
                    var next = world
                    rules.strike(fault, at: node, in: &next)
                    found.append((.fault(fault, node: node), 1 << UInt16(node), next))
                }
            }
        }
        let start = self.changes.count
        for (move, seenBy, next) in found {
            let findings = self.note(self.setting.findings(world, next))
            let change = Change(move: move, seenBy: seenBy, world: self.number(of: next), findings: findings)
            self.changes.append(change)
        }
        let outlook = Outlook(
            start: UInt32(start),
            progress: UInt16(progress),
            faults: UInt16(found.count - progress),
            starting: rules.mask(rules.brokers.filter { world[$0].phase == .starting })
        )
        self.outlooks[Int(number)] = outlook
        return outlook
    }

    /// Returns the cluster state after one of our actions took effect.
    mutating func complete(
        _ effect: EffectClass,
        _ effectNumber: UInt16,
        at node: Int,
        in number: UInt32
    ) -> (world: UInt32, findings: Int32) {
        let key = Completion(world: number, node: UInt16(node), effect: effectNumber)
        if let known = self.completions[key] {
            return known
        }
        let before = self.worlds[Int(number)]
        var world = before
        self.setting.rules.complete(effect, at: node, in: &world)
        let findings = self.note(self.setting.findings(before, world))
        let result = (self.number(of: world), findings)
        self.completions[key] = result
        return result
    }

    // MARK: Reduction

    /// Returns the number of a relevance mask.
    mutating func keeping(_ keeping: RelevanceMask) -> Int {
        if let known = self.keepings.firstIndex(of: keeping) {
            return known
        }
        self.keepings.append(keeping)
        self.settledWorlds.append([])
        return self.keepings.count - 1
    }

    /// Returns the cluster state without its irrelevant parts.
    mutating func settled(_ number: UInt32, _ keeping: Int) -> UInt32 {
        guard keeping != 0 else {
            return number
        }
        while self.settledWorlds[keeping].count <= Int(number) {
            self.settledWorlds[keeping].append(.max)
        }
        let known = self.settledWorlds[keeping][Int(number)]
        guard known == .max else {
            return known
        }
        let settled = self.number(of: self.settled(self.worlds[Int(number)], keeping))
        self.settledWorlds[keeping][Int(number)] = settled
        return settled
    }

    func settled(_ world: AbstractCluster, _ keeping: Int) -> AbstractCluster {
        self.keepings[keeping].settled(world)
    }

    private mutating func note(_ findings: [Finding]) -> Int32 {
        guard !findings.isEmpty else {
            return -1
        }
        self.findings.append(findings)
        return Int32(self.findings.count - 1)
    }

    /// Returns the distinct wrong appearances of a node that differ from its true one.
    mutating func guises(of node: Int, in number: UInt32) -> [Appearance] {
        let world = self.worlds[Int(number)]
        let key = UInt32(node) << 16 | UInt32(world[node].bits)
        if let known = self.guises[key] {
            return known
        }
        // Ignore a member's data if no expression reads it.
        let shown = world[node].isDataForgotten ? ~NodeState.diskBits : .max
        var seen = [world[node].visible & shown]
        var found: [Appearance] = []
        for (place, guise) in self.setting.rules.guises(of: node, in: world).enumerated() {
            let look = guise.state.visible & shown
            if !seen.contains(look) {
                seen.append(look)
                found.append(Appearance(number: place, seen: look))
            }
        }
        self.guises[key] = found
        return found
    }
}

extension ClusterModel {
    /// A bit for each of these nodes.
    func mask(_ nodes: some Sequence<Int>) -> UInt16 {
        nodes.reduce(0) { $0 | 1 << UInt16($1) }
    }
}
