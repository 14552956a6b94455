// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Monitoring
import Outbox
import ProblemTracking
import RunPlan
import RunStorage
import RunVocabulary
import SelfhealConfiguration

/// Gives the state of a renamed or removed cluster a new owner, so that each of its pages can end.
extension Engine {
    /// Moves the problems and node records of each former cluster to the one that has its nodes, or else to the default one.
    ///
    /// The monitor there closes what it does not monitor. Repeating an interrupted move does no harm.
    package func adoptFormerClusters() async throws {
        let homes = self.configuration.clusters.compactMap(\.home)
        let known = try await self.store.value(for: StateKeys.watchedClusters)
        guard known != homes else {
            return
        }
        // Versions up to 0.3.0 stored no list.
        let paged = try await (self.store.outbox(.latest) + self.store.pendingRows()).compactMap(\.cluster)
        for home in Set(known ?? paged).subtracting(homes).sorted() {
            let heirs = try await self.store.clusters(withNodesOf: home, among: self.configuration.clusters)
            try await self.move(.cluster(home), to: .cluster(heirs?.first?.home))
        }
        if !self.configuration.hasSeveralClusters {
            try await self.move(.spanning, to: .main)
        }
        try await self.store.set(StateKeys.watchedClusters, to: homes)
    }

    private func move(_ former: MonitorScope, to heir: MonitorScope) async throws {
        if let nodes = try await self.nodeRecords(in: former) {
            try await self.store(nodes.added(to: self.nodeRecords(in: heir)), in: heir)
            try await self.store.set(StateKeys.nodes(former), to: nil)
        }
        guard let (running, idle) = try await self.problems(in: former)?.splitByRuns else {
            return
        }
        // The default cluster's monitor continues the unfinished runs.
        for (part, scope) in [(running, .main), (idle, heir)] where !part.problems.isEmpty {
            try await self.store(part.added(to: self.problems(in: scope)), with: OutboxChanges(), in: scope)
        }
        try await self.store.set(StateKeys.problems(former), to: nil)
    }
}

extension Store {
    /// Returns the clusters that have nodes of a former one, or `nil` if no daemon has recorded its nodes.
    func clusters(withNodesOf home: String?, among clusters: [Inventory]) async throws -> [Inventory]? {
        guard let names = try await self.value(for: StateKeys.watchedNodes(.cluster(home))) else {
            return nil
        }
        return clusters.filter { cluster in names.contains { cluster[NodeName($0)] != nil } }
    }
}
