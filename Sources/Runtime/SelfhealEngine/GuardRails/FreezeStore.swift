// Selfheal
// SPDX-License-Identifier: Apache-2.0

import AuditLog
package import ControlAPI
package import Monitoring
import RunPlan
package import RunStorage
package import RunVocabulary
package import SelfhealConfiguration
import Synchronization
import SystemIO

/// The active freezes.
package struct Freezes: Hashable, Sendable {
    /// The freeze of all clusters.
    package var all: Freeze?
    /// The freezes of single clusters, in the format of ``StateKeys/clusterFreezes``.
    fileprivate var single: [String: Freeze] = [:]

    /// Returns a freeze that applies to one of the clusters with these homes.
    package func freeze(of homes: [String?]) -> Freeze? {
        self.all ?? homes.lazy.compactMap { self.single[$0 ?? ""] }.first
    }

    /// All of them, the freeze of all clusters first.
    package var list: [Freeze] {
        [self.all].compactMap { $0 } + self.single.sorted { $0.key < $1.key }.map(\.value)
    }
}

/// Persists the freezes in the store, so that they outlive the engine.
///
/// Only the store's holder writes to it, so a value that was read stays valid until it is changed here.
package final class FreezeStore: Sendable {
    /// A longer reason is cut, because it is repeated in every refusal and a freeze must never be refused.
    private static let maxReasonLength = 1_000

    private let store: any Store
    private let audit: AuditTrail?
    /// `nil` until the store has been read.
    private let knowledge = Mutex<Freezes?>(nil)
    /// Whether a request is being performed; the freezes of single clusters share one stored value.
    private let isBusy = Atomic(false)

    /// Creates a view of the freezes; `audit` is needed only to change them.
    package init(store: any Store, audit: AuditTrail? = nil) {
        self.audit = audit
        self.store = store
    }

    package func current() async throws -> Freezes {
        if self.knowledge.withLock({ $0 == nil }) {
            let stored = Freezes(
                all: try await self.store.value(for: StateKeys.freeze),
                single: try await self.store.value(for: StateKeys.clusterFreezes) ?? [:]
            )
            // A value that was stored in the meantime is newer.
            self.knowledge.withLock { $0 = $0 ?? stored }
        }
        return self.known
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
        changed: (_ old: Freezes, _ new: Freezes) -> Void = { _, _ in }
    ) async throws -> ControlResult {
        while self.isBusy.exchange(true, ordering: .acquiring) {
            try await Task.sleep(for: .milliseconds(5), clock: .continuous)
        }
        defer { self.isBusy.store(false, ordering: .releasing) }
        let old = try await self.current()
        defer { changed(old, self.known) }
        switch request {
        case .freeze(let because, let name):
            let cluster = try name.map { try configuration.cluster(named: $0).inventory }
            if let current = cluster.map({ old.single[$0.home ?? ""] }) ?? old.all {
                throw ControlFailure(.conflict, "already \(current.refusal)")
            }
            let reason = because.prefix(Self.maxReasonLength).printable
            let now = SystemWallClock().now
            let freeze = Freeze(by: person, because: reason, since: now, cluster: cluster?.clusterName)
            guard let cluster else {
                try await self.keep(freeze, by: person)
                return .frozen
            }
            try await self.keep(freeze, under: cluster.home ?? "", by: person)
            return .frozenCluster(cluster.clusterName)
        case .unfreeze:
            guard let current = old.all else {
                throw Self.noFreeze("all clusters", beside: old)
            }
            try await self.keep(nil, by: person)
            return .unfrozen(previousState: current.text, remaining: self.known.list.map(\.text))
        case .unfreezeCluster(let name):
            // The cluster may have been renamed or removed since.
            let key =
                try old.single.first { $0.value.cluster == name }?.key
                ?? configuration.cluster(named: name).inventory.home ?? ""
            guard let current = old.single[key] else {
                throw Self.noFreeze("cluster \(name) alone", beside: old)
            }
            try await self.keep(nil, under: key, by: person)
            return .unfrozen(previousState: current.text, remaining: [old.all?.text].compactMap { $0 })
        case .why, .status, .closeProblem, .debug: throw ControlFailure.noDaemon
        }
    }

    private static func noFreeze(_ subject: String, beside others: Freezes) -> ControlFailure {
        let list = others.list.map { "\($0.text) ('\($0.remedy)' lifts it)" }.joined(separator: "; ")
        return ControlFailure(
            .conflict,
            list.isEmpty ? "there is no freeze" : "there is no freeze of \(subject); \(list)"
        )
    }

    /// Persists a freeze of all clusters or its end, which then takes effect.
    ///
    /// The caller must have called ``current()``.
    func keep(_ freeze: Freeze?, by person: PersonName) async throws {
        try await self.store.set(
            StateKeys.freeze,
            to: freeze,
            audit: self.rows(from: self.known.all, to: freeze, by: person)
        )
        self.knowledge.withLock { $0?.all = freeze }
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
