// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary

/// The nodes that monitors look at, by number, and what a look at each of them shows.
///
/// What it shows is worked out again when the world has changed; until then every look shows the same.
struct MonitoredNodes: Sendable {
    struct Sight: Sendable {
        /// Nothing is heard until the look's time is up.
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

    /// The world is not changed; it is large, and would be copied for whoever only reads it.
    mutating func sight(of place: Int, in world: inout SimulatedCluster) -> Sight {
        if self.revision != world.revision {
            self.revision = world.revision
            self.sights = Array(repeating: nil, count: self.names.count)
        }
        if let sight = self.sights[place] {
            return sight
        }
        // No answer of the scenario fits what monitors ask, so that nothing here changes with time alone.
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
