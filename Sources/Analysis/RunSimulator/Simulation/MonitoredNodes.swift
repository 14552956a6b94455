// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary

/// The monitored nodes by index, with the cached probe result of each.
///
/// The results are recomputed only when the cluster has changed.
struct MonitoredNodes: Sendable {
    struct Snapshot: Sendable {
        /// Whether the probe times out.
        let isSilent: Bool
        let facts: [String: Fact]
    }

    let names: [NodeName]
    private let places: [NodeName: Int]
    private var snapshots: [Snapshot?]
    private var revision = 0

    init(_ inventory: Inventory) {
        self.names = inventory.nodes.filter { $0.monitor != nil }.map(\.name)
        self.places = Dictionary(self.names.enumerated().map { ($1, $0) }) { first, _ in first }
        self.snapshots = Array(repeating: nil, count: self.names.count)
    }

    func place(of node: NodeName) -> Int? {
        self.places[node]
    }

    /// Returns a node's probe result.
    ///
    /// `world` is `inout` only to avoid a copy, and is not changed.
    mutating func snapshot(of place: Int, in clusterState: inout SimulatedCluster) -> Snapshot {
        if self.revision != clusterState.revision {
            self.revision = clusterState.revision
            self.snapshots = Array(repeating: nil, count: self.names.count)
        }
        if let snapshot = self.snapshots[place] {
            return snapshot
        }
        // The scenario's scripted answers never match monitor probes, so nothing here changes with time alone.
        let name = self.names[place]
        let isSilent = clusterState.areMonitorsSilent(of: name)
        let snapshot = Snapshot(
            isSilent: isSilent,
            facts: isSilent ? SimulatedProcess.silence : clusterState.observedFacts(of: name)
        )
        self.snapshots[place] = snapshot
        return snapshot
    }
}
