// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary

/// The monitored nodes by index, with the cached probe result of each.
///
/// The results are recomputed only when the cluster has changed.
struct MonitoredNodes: Sendable {
    struct Sight: Sendable {
        /// Whether the probe times out.
        let isSilent: Bool
        let facts: [String: Fact]
    }

    let names: [NodeName]
    private let places: [NodeName: Int]
    private var sights: [Sight?]
    private var revision = 0

    init(_ inventory: Inventory) {
        self.names = inventory.nodes.filter { $0.monitor != nil }.map(\.name)
        self.places = Dictionary(self.names.enumerated().map { ($1, $0) }) { first, _ in first }
        self.sights = Array(repeating: nil, count: self.names.count)
    }

    func place(of node: NodeName) -> Int? {
        self.places[node]
    }

    /// Returns a node's probe result.
    ///
    /// `world` is `inout` only to avoid a copy, and is not changed.
    mutating func sight(of place: Int, in world: inout SimulatedCluster) -> Sight {
        if self.revision != world.revision {
            self.revision = world.revision
            self.sights = Array(repeating: nil, count: self.names.count)
        }
        if let sight = self.sights[place] {
            return sight
        }
        // The scenario's scripted answers never match monitor probes, so nothing here changes with time alone.
        let name = self.names[place]
        let isSilent = world.areMonitorsSilent(of: name)
        let sight = Sight(
            isSilent: isSilent,
            facts: isSilent ? SimulatedProcess.silence : world.observedFacts(of: name)
        )
        self.sights[place] = sight
        return sight
    }
}
