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
    /// Moves the problems, silences and node records of each former cluster to the one that has its nodes, or else to the default one.
    ///
    /// The monitor there closes what it does not monitor. Repeating an interrupted move does no harm.
    package func adoptFormerClusters() async throws {
        let homes = self.configuration.clusters.compactMap(\.home)
        let known = try await self.store.value(for: StateKeys.watchedClusters)
        guard known != homes else {
            return
        }
        var former: [String?] = Set(known ?? []).subtracting(homes).sorted()
        if self.configuration.clusters[0].nodes.isEmpty {
            former.insert(nil, at: 0)
        }
        for home in former {
            let heir = try await self.store.clusters(withNodesOf: home, among: self.configuration.clusters)?.first
            if let home, let heir {
                try await self.holds.moveSilences(from: home, to: heir.clusterName)
            }
            if heir?.home != home {
                try await self.move(.cluster(home), to: .cluster(heir?.home))
            }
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
        guard let parts = try await self.problems(in: former)?.parts else {
            return
        }
        for (part, scope) in [(parts.ofDaemon, .main), (parts.ofCluster, heir)]
        where scope != former && !part.problems.isEmpty {
            try await self.store(part.added(to: self.problems(in: scope)), with: OutboxChanges(), in: scope)
        }
        try await self.store.set(StateKeys.problems(former), to: former == .main ? parts.ofDaemon : nil)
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
