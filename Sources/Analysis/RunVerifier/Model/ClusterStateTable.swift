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
        var clusterState: UInt32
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
        var clusterState: UInt32
        var node: UInt16
        var effect: UInt16
    }

    private let setting: SearchSetting
    private var clusterStates: ContiguousArray<AbstractCluster> = []
    private var table = ContiguousArray<UInt32>(repeating: .max, count: 1 << 8)
    private var outlooks: ContiguousArray<Outlook?> = []
    private(set) var changes: ContiguousArray<Change> = []
    private var completions: [Completion: (clusterState: UInt32, findings: Int32)] = [:]
    private(set) var findings: [[Finding]] = []
    /// The wrong appearances, by node kind and state bits.
    private var appearances: [UInt32: [Appearance]] = [:]
    /// The relevance masks, and the reduced cluster states by mask and state number.
    private var relevanceMasks: [RelevanceMask] = [.everything]
    private var reducedClusterStates: [ContiguousArray<UInt32>] = [[]]

    init(_ setting: SearchSetting) {
        self.setting = setting
    }

    var count: Int {
        self.clusterStates.count
    }

    subscript(number: UInt32) -> AbstractCluster {
        self.clusterStates[Int(number)]
    }

    mutating func number(of clusterState: AbstractCluster) -> UInt32 {
        let mask = self.table.count - 1
        var slot = Int(truncatingIfNeeded: clusterState.spread) & mask
        while self.table[slot] != .max {
            let number = self.table[slot]
            if self.clusterStates[Int(number)] == clusterState {
                return number
            }
            slot = (slot + 1) & mask
        }
        let number = UInt32(self.clusterStates.count)
        self.table[slot] = number
        self.clusterStates.append(clusterState)
        self.outlooks.append(nil)
        if self.clusterStates.count * 2 >= self.table.count {
            self.grow()
        }
        return number
    }

    private mutating func grow() {
        self.table = ContiguousArray(repeating: .max, count: self.table.count * 2)
        let mask = self.table.count - 1
        for (number, clusterState) in self.clusterStates.enumerated() {
            var slot = Int(truncatingIfNeeded: clusterState.spread) & mask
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
        let outlook = self.outlooks[Int(number)] ?? self.computeTransitions(from: number)
        let start = Int(outlook.start)
        let middle = start + Int(outlook.progress)
        return (start..<middle, middle..<middle + Int(outlook.faults), outlook.starting)
    }

    private mutating func computeTransitions(from number: UInt32) -> Outlook {
        let (rules, clusterState) = (self.setting.rules, self.clusterStates[Int(number)])
        var found: [(move: Move, seenBy: UInt16, clusterState: AbstractCluster)] = []
        for progress in rules.progress(clusterState) {
            var next = clusterState
            rules.happen(progress, in: &next)
            let seenBy: UInt16 =
                switch progress {
                case .starts(let node), .joins(let node), .catchesUp(let node), .sessionExpires(let node),
                    .freesDisk(let node):
                    1 << UInt16(node)
                case .election, .elects: self.setting.membersMask
                }
            found.append((.progress(progress), seenBy, next))
        }
        let progress = found.count
        if self.setting.assumptions.faults > 0 {
            for node in rules.kinds.indices {
                for fault in rules.faults(at: node, in: clusterState, of: self.setting.assumptions.faults) {
                    var next = clusterState
                    rules.inject(fault, at: node, in: &next)
                    found.append((.fault(fault, node: node), 1 << UInt16(node), next))
                }
            }
        }
        let start = self.changes.count
        for (move, seenBy, next) in found {
            let findings = self.note(self.setting.findings(clusterState, next))
            let change = Change(move: move, seenBy: seenBy, clusterState: self.number(of: next), findings: findings)
            self.changes.append(change)
        }
        let outlook = Outlook(
            start: UInt32(start),
            progress: UInt16(progress),
            faults: UInt16(found.count - progress),
            starting: rules.mask(rules.brokers.filter { clusterState[$0].phase == .starting })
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
    ) -> (clusterState: UInt32, findings: Int32) {
        let key = Completion(clusterState: number, node: UInt16(node), effect: effectNumber)
        if let known = self.completions[key] {
            return known
        }
        let before = self.clusterStates[Int(number)]
        var clusterState = before
        self.setting.rules.complete(effect, at: node, in: &clusterState)
        let findings = self.note(self.setting.findings(before, clusterState))
        let result = (self.number(of: clusterState), findings)
        self.completions[key] = result
        return result
    }

    // MARK: Reduction

    /// Returns the number of a relevance mask.
    mutating func keeping(_ keeping: RelevanceMask) -> Int {
        if let known = self.relevanceMasks.firstIndex(of: keeping) {
            return known
        }
        self.relevanceMasks.append(keeping)
        self.reducedClusterStates.append([])
        return self.relevanceMasks.count - 1
    }

    /// Returns the cluster state without its irrelevant parts.
    mutating func settled(_ number: UInt32, _ keeping: Int) -> UInt32 {
        guard keeping != 0 else {
            return number
        }
        while self.reducedClusterStates[keeping].count <= Int(number) {
            self.reducedClusterStates[keeping].append(.max)
        }
        let known = self.reducedClusterStates[keeping][Int(number)]
        guard known == .max else {
            return known
        }
        let settled = self.number(of: self.settled(self.clusterStates[Int(number)], keeping))
        self.reducedClusterStates[keeping][Int(number)] = settled
        return settled
    }

    func settled(_ clusterState: AbstractCluster, _ keeping: Int) -> AbstractCluster {
        self.relevanceMasks[keeping].settled(clusterState)
    }

    private mutating func note(_ findings: [Finding]) -> Int32 {
        guard !findings.isEmpty else {
            return -1
        }
        self.findings.append(findings)
        return Int32(self.findings.count - 1)
    }

    /// Returns the distinct wrong appearances of a node that differ from its true one.
    mutating func appearances(of node: Int, in number: UInt32) -> [Appearance] {
        let clusterState = self.clusterStates[Int(number)]
        let key = UInt32(node) << 16 | UInt32(clusterState[node].bits)
        if let known = self.appearances[key] {
            return known
        }
        // Ignore a member's data if no expression reads it.
        let isAbstracted = self.setting.rules.kinds[node] == .member && clusterState[node].isDataAbstracted
        let shown = isAbstracted ? ~NodeState.diskBits : .max
        var seen = [clusterState[node].visible & shown]
        var found: [Appearance] = []
        for (place, appearance) in self.setting.rules.appearances(of: node, in: clusterState).enumerated() {
            let visibility = appearance.state.visible & shown
            if !seen.contains(visibility) {
                seen.append(visibility)
                found.append(Appearance(number: place, seen: visibility))
            }
        }
        self.appearances[key] = found
        return found
    }
}

extension ClusterModel {
    /// A bit for each of these nodes.
    func mask(_ nodes: some Sequence<Int>) -> UInt16 {
        nodes.reduce(0) { $0 | 1 << UInt16($1) }
    }
}
