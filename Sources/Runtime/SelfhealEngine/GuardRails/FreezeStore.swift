// Selfheal
// SPDX-License-Identifier: Apache-2.0

import AuditLog
package import ControlAPI
import Monitoring
package import RunPlan
package import RunStorage
package import RunVocabulary
package import SelfhealConfiguration
import Synchronization
import SystemIO

/// Persists the freezes in the store, so that they outlive the engine.
///
/// Only the store's holder writes to it, so a value that was read stays valid until it is changed here.
package final class FreezeStore: Sendable {
    /// A longer reason is cut, because it is repeated in every refusal and a freeze must never be refused.
    private static let maxReasonLength = 1_000

    /// The number of the daemon's own freezes that are kept; a further one replaces the newest.
    private static let ownLimit = 20

    /// The key under which all changes take turns, because the freezes of single clusters share one stored value.
    private static let turn: RunID = "freezes"

    private let store: any Store
    private let audit: AuditTrail?
    private let clusters: [Inventory]?
    /// `nil` until the store has been read.
    private let knowledge = Mutex<Freezes?>(nil)
    private let turns = RunTurns()

    /// Creates a view of the freezes; `audit` is needed only to change them.
    ///
    /// With the configured `clusters`, a freeze follows its cluster through a rename.
    package init(store: any Store, clusters: [Inventory]? = nil, audit: AuditTrail? = nil) {
        self.clusters = clusters
        self.audit = audit
        self.store = store
    }

    package func current() async throws -> Freezes {
        if self.knowledge.withLock({ $0 == nil }) {
            var stored = Freezes(
                all: try await self.store.value(for: StateKeys.freeze) ?? [],
                single: try await self.store.value(for: StateKeys.clusterFreezes) ?? [:]
            )
            if let clusters = self.clusters {
                stored.inherited = try await self.inheritance(of: stored.single, by: clusters)
            }
            // A value that was stored in the meantime is newer.
            self.knowledge.withLock { [stored] in $0 = $0 ?? stored }
        }
        return self.known
    }

    /// Gives the freeze of a former cluster to each cluster that has one of its nodes, or is newer than the freeze.
    private func inheritance(of freezes: [String: Freeze], by clusters: [Inventory]) async throws -> [String: [String]]
    {
        var inherited = Dictionary(uniqueKeysWithValues: clusters.map { ($0.home ?? "", [String]()) })
        for (key, freeze) in freezes.sorted(by: { $0.key < $1.key })
        where !clusters.contains(where: { $0.home ?? "" == key && !$0.nodes.isEmpty }) {
            let heirs = try await self.store.clusters(withNodesOf: key.isEmpty ? nil : key, among: clusters)
            for cluster in clusters where !cluster.nodes.isEmpty {
                let mayBeIt =
                    switch freeze.knownClusters {
                    case let known?: !known.contains(cluster.home ?? "")
                    case nil: heirs == nil && !key.isEmpty || cluster.clusterName == freeze.cluster
                    }
                if mayBeIt || heirs?.contains(where: { $0.home == cluster.home }) == true {
                    inherited[cluster.home ?? ""]?.append(key)
                }
            }
        }
        return inherited
    }

    /// The active freezes for synchronous callers.
    ///
    /// They are valid once ``current()`` has been called.
    var known: Freezes {
        self.knowledge.withLock { $0 } ?? Freezes()
    }

    /// Freezes or unfreezes for an operator, and calls `changed` once the change is durable.
    package func perform(
        _ request: DaemonRequest,
        by person: PersonName,
        in configuration: SelfhealConfiguration,
        changed: @Sendable (_ old: Freezes, _ new: Freezes) -> Void = { _, _ in }
    ) async throws -> ControlResult {
        try await self.takingTurn { old in
            defer { changed(old, self.known) }
            return try await self.apply(request, to: old, by: person, in: configuration)
        }
    }

    private func apply(
        _ request: DaemonRequest,
        to old: Freezes,
        by person: PersonName,
        in configuration: SelfhealConfiguration
    ) async throws -> ControlResult {
        switch request {
        case .freeze(let because, let name):
            let cluster = try name.map { try configuration.cluster(named: $0).inventory }
            if let current = cluster.map({ old.single[$0.home ?? ""] }) ?? old.all.first(where: { !$0.isOfDaemon }) {
                throw ControlFailure(.conflict, "already \(current.refusal)")
            }
            let reason = because.prefix(Self.maxReasonLength).printable
            var freeze = Freeze(
                by: person,
                because: reason,
                since: SystemWallClock().now,
                cluster: cluster?.clusterName
            )
            if let cluster {
                freeze.knownClusters = configuration.clusters.filter { !$0.nodes.isEmpty }.map { $0.home ?? "" }
                try await self.keep(freeze, under: cluster.home ?? "", by: person)
            } else {
                try await self.keep(old.all + [freeze], by: person)
            }
            let runs = await self.store.describeRuns(meeting: cluster.map { [$0.home] })
            return .frozen(cluster: cluster?.clusterName, runs: runs)
        case .unfreeze:
            guard !old.all.isEmpty else {
                throw Self.noFreeze("all clusters", beside: old)
            }
            try await self.keep([], by: person)
            return await self.unfrozen(old.all, remaining: self.known.list)
        case .unfreezeCluster(let name):
            // The cluster may have been renamed or removed since.
            let key =
                try old.single.first { $0.value.cluster == name }?.key
                ?? configuration.cluster(named: name).inventory.home ?? ""
            guard let current = old.single[key] else {
                throw Self.noFreeze("cluster \(name) alone", beside: old)
            }
            try await self.keep(nil, under: key, by: person)
            return await self.unfrozen([current], remaining: old.all)
        case .why, .status, .closeProblem, .maintenance, .debug: throw ControlFailure.noDaemon
        }
    }

    private static func noFreeze(_ subject: String, beside others: Freezes) -> ControlFailure {
        let list = others.list.map { "\($0.text) ('\($0.remedy)' lifts it)" }.joined(separator: "; ")
        return ControlFailure(
            .conflict,
            list.isEmpty ? "there is no freeze" : "there is no freeze of \(subject); \(list)"
        )
    }

    private func unfrozen(_ lifted: [Freeze], remaining: [Freeze]) async -> ControlResult {
        .unfrozen(
            previousState: lifted.map(\.text).joined(separator: "; "),
            remaining: remaining.map(\.text),
            runs: await self.store.describeRuns(releasedUnder: self.known)
        )
    }

    /// Freezes all clusters for one of the daemon's own reasons, beside any other freeze.
    @discardableResult
    func freezeAll(because reason: String, at moment: Instant) async throws -> Freeze {
        try await self.takingTurn { old in
            var all = old.all
            all.removeAll { $0.isOfDaemon && $0.because == reason }
            if all.count >= Self.ownLimit, let newest = all.lastIndex(where: \.isOfDaemon) {
                all.remove(at: newest)
            }
            let freeze = Freeze(by: Engine.daemonName, because: reason, since: moment)
            try await self.keep(all + [freeze], by: freeze.by)
            return freeze
        }
    }

    /// Lifts one freeze of all clusters and no other, and returns whether it was still active.
    func lift(_ freeze: Freeze) async throws -> Bool {
        try await self.takingTurn { old in
            guard old.all.contains(freeze) else {
                return false
            }
            try await self.keep(old.all.filter { $0 != freeze }, by: freeze.by)
            return true
        }
    }

    /// Calls `body` with the freezes once no other change is in progress.
    private func takingTurn<Value: Sendable>(_ body: @Sendable (Freezes) async throws -> Value) async throws -> Value {
        try await self.turns.takingTurn(in: Self.turn) { try await body(self.current()) }
    }

    /// Persists the freezes of all clusters, which then take effect.
    private func keep(_ all: [Freeze], by person: PersonName) async throws {
        let old = self.known.all
        let audit =
            try old.filter { !all.contains($0) }.flatMap { try self.rows(from: $0, to: nil, by: person) }
            + all.filter { !old.contains($0) }.flatMap { try self.rows(from: nil, to: $0, by: person) }
        try await self.store.set(StateKeys.freeze, to: all.isEmpty ? nil : all, audit: audit)
        self.knowledge.withLock { $0?.all = all }
    }

    private func keep(_ freeze: Freeze?, under key: String, by person: PersonName) async throws {
        var single = self.known.single
        let audit = try self.rows(from: single[key], to: freeze, by: person)
        single[key] = freeze
        try await self.store.set(StateKeys.clusterFreezes, to: single.isEmpty ? nil : single, audit: audit)
        self.knowledge.withLock { [single] in $0?.single = single }
    }

    private func rows(from old: Freeze?, to new: Freeze?, by person: PersonName) throws -> [AuditRow] {
        let freeze = new ?? old
        let event = AuditEvent(
            new == nil ? .freezeLifted : .freezeSet,
            at: SystemWallClock().now,
            by: person.text,
            ["cluster": freeze?.cluster, "reason": freeze?.because]
        )
        return try self.audit?.rows([event]) ?? []
    }
}

extension SelfhealConfiguration {
    /// Selects the cluster that an operator named.
    package func cluster(named name: String?) throws(ControlFailure) -> SelfhealConfiguration {
        do {
            return try self.selecting(name)
        } catch {
            throw ControlFailure(.notFound, error.message)
        }
    }
}
