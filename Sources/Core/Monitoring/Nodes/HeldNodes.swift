// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary

/// The holds as one monitor sees them.
///
/// ```
///     held ──ends or lapses──▶ settling ──seen up, or the probes have had their time──▶ free, or left down
/// ```
///
/// A settling node is treated as held, because its health still reflects the time of the hold.
struct HeldNodes: Hashable, Sendable {
    private struct Settling: Hashable, Sendable {
        let hold: Hold
        let until: Instant
    }

    /// The holds as the store has them.
    var all: [Hold] = []
    /// The active hold of each node; that of an operator comes before that of a run.
    private(set) var active: [NodeName: Hold] = [:]
    private(set) var lapsed: [NodeName: Hold] = [:]
    private(set) var silences: [String: Hold] = [:]
    private var settling: [NodeName: Settling] = [:]
    /// The nodes whose lapsed holds the store may forget.
    var recovered: Set<NodeName> = []
    /// The next expiry.
    private(set) var wakeAt: Instant?

    var isEmpty: Bool {
        self.active.isEmpty && self.lapsed.isEmpty && self.settling.isEmpty
    }

    /// The nodes that are held or settling.
    var excused: [NodeName: Hold] {
        self.active.merging(self.settling.mapValues(\.hold)) { active, _ in active }
    }

    func excuse(of node: NodeName) -> Hold? {
        self.isEmpty ? nil : self.active[node] ?? self.settling[node]?.hold
    }

    /// Describes why a node is excused, or returns `nil` if it is not.
    func text(of node: NodeName, at moment: Instant) -> String? {
        self.active[node]?.text(for: node, at: moment)
            ?? self.settling[node].map { _ in "the hold on \(node) has just ended, and it is being probed again" }
    }

    /// Applies ``all`` at this time.
    mutating func update(for inventory: Inventory, settleTime: Milliseconds, at moment: Instant) {
        let before = self.active
        let isMonitored = Dictionary(inventory.nodes.lazy.map { ($0.name, !$0.allMonitors.isEmpty) }) { $1 }
        (self.active, self.lapsed, self.silences) = ([:], [:], [:])
        for hold in self.all {
            let isActive = hold.isActive(at: moment)
            if let runbook = hold.runbook, isActive, hold.cluster ?? inventory.clusterName == inventory.clusterName {
                self.silences[runbook] = hold
            }
            for node in hold.nodes where isMonitored[node] != nil {
                if isActive {
                    self.active[node] = self.active[node].flatMap { $0.run == nil ? $0 : nil } ?? hold
                } else if hold.run == nil, isMonitored[node] == false {
                    // Nothing shows that it is down.
                    self.recovered.insert(node)
                } else if !self.recovered.contains(node) {
                    self.lapsed[node] = hold
                }
            }
        }
        self.lapsed = self.lapsed.filter { self.active[$0.key] == nil }
        self.recovered = self.recovered.filter { self.active[$0] == nil }
        for (node, hold) in before {
            self.settling[node] = Settling(hold: hold, until: moment + settleTime)
        }
        self.settling = self.settling.filter { self.active[$0.key] == nil && isMonitored[$0.key] == true }
        self.wakeAt = self.all.filter { $0.isActive(at: moment) }.compactMap(\.until).min()
    }

    /// Records a probe result, and returns whether it ends the node's settling.
    mutating func see(_ node: NodeName, _ health: HealthModel, at moment: Instant) -> Bool {
        let wasSeenUp = health.wasLastSeenUp(node)
        let isUp = wasSeenUp && health.health(of: node) == .up
        let settling = self.settling[node]
        if let settling {
            // A node that a run has just stopped may still answer.
            let isEarly = moment < settling.until && (!isUp || self.lapsed[node]?.run != nil)
            guard !isEarly, isUp || !wasSeenUp && health.health(of: node) != .up else {
                return false
            }
            self.settling[node] = nil
        }
        if isUp, self.lapsed.removeValue(forKey: node) != nil {
            self.recovered.insert(node)
        }
        return settling != nil
    }
}
