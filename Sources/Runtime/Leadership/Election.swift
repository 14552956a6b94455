// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import ControlAPI
package import PostgresStorage
package import RunStorage
import RunVocabulary
package import SelfhealConfiguration
import Synchronization

/// One process's part in electing the leader of a shared store.
package final class Election: Sendable {
    /// What a follower learned in one round.
    package enum Round: Sendable {
        case following(InstanceView)
        /// The store or etcd cannot be reached.
        case failed(String)
        /// This standby considers the primary site lost, and waits for an operator.
        case awaitingConfirmation
        /// Older daemons keep this instance from migrating the store, and so from leading.
        case awaitingUpgrade(InstanceView, advice: String)
    }

    /// The longest time between two renewals, or two looks at the lease.
    private static let maxInterval = Duration.seconds(1)

    let identity: InstanceIdentity
    let table: LeaseTable
    let etcd: EtcdLease?
    let duration: Duration
    private let configuration: SelfhealConfiguration
    private let isDaemon: Bool
    /// Returns the digests of the files that this instance has in effect.
    private let digests: @Sendable () -> FileDigests?
    private let latest: Mutex<InstanceView>

    package init(
        _ configuration: SelfhealConfiguration,
        as identity: InstanceIdentity,
        in database: PostgresDatabase,
        isDaemon: Bool,
        digests: @escaping @Sendable () -> FileDigests? = { nil }
    ) {
        self.digests = digests
        (self.configuration, self.identity, self.isDaemon) = (configuration, identity, isDaemon)
        self.duration = configuration.highAvailability.lease.duration
        self.table = LeaseTable(database, timeout: self.duration / 2)
        self.etcd = isDaemon ? EtcdLease(configuration) : nil
        self.latest = Mutex(InstanceView(own: identity.instance.id, storeProblem: "the store has not been read yet"))
    }

    var interval: Duration {
        min(Self.maxInterval, self.duration / 8)
    }

    /// The instances as this follower last saw them.
    package var view: InstanceView {
        self.latest.withLock { $0 }
    }

    /// Takes the lease for a command, which does not wait for it.
    package func claim(onEnd: @escaping @Sendable (Lease.End) -> Void) async throws(StoreError) -> Lease {
        let state = try await self.table.read()
        if let refusal = self.migrationRefusal(in: state) {
            throw refusal
        }
        let isFree = !state.isHeld || state.seemsExpired || state.place == self.identity.place
        guard isFree, let lease = try await self.acquire(after: state, onEnd: onEnd) else {
            throw StoreError(
                .heldByAnotherEngine(pid: nil),
                "the store \(self.table.database.name) is in use by \(state.holder ?? "another engine"); run the "
                    + "command on a machine with a daemon, or use --server"
            )
        }
        return lease
    }

    /// Follows the leader until this instance has the lease.
    ///
    /// `prepare` runs until it has succeeded once. An unreachable store is retried without limit. So is a refused
    /// login if the daemon has used the store, in this process or, with `hasRestarted`, in the previous one.
    ///
    /// - Throws: ``StoreError`` for a problem that only an operator can fix, or `CancellationError`.
    package func campaign(
        hasRestarted: Bool,
        prepare: () async throws(StoreError) -> Void,
        observe: (Round) -> Void,
        onEnd: @escaping @Sendable (Lease.End) -> Void
    ) async throws -> Lease {
        var (isPrepared, hasReported) = (false, false)
        var (timer, lastRead) = (LeaseTimer(), ContinuousClock.now)
        var standby = StandbyWatch(
            self.configuration.takeover,
            every: self.configuration.highAvailability.healthCheckInterval
        )
        let (own, origin) = (self.identity.instance, ContinuousClock.now)
        while true {
            do throws(StoreError) {
                if !isPrepared {
                    try await prepare()
                    try await self.table.prepare()
                    isPrepared = true
                }
                let state = try await self.table.report(self.identity, digests: self.digests(), duration: self.duration)
                try self.requireUniqueID(in: state, after: hasReported)
                (hasReported, lastRead) = (true, .now)
                let age = timer.age(of: state.revision, at: .now)
                let isFree = !state.isHeld || age >= state.duration || state.place == self.identity.place
                let view = state.view(of: own.id, isExpired: isFree)
                self.latest.withLock { $0 = view }
                standby.record(hasLeader: !isFree, at: .now - origin)
                // After stepping down, an instance gives the others one lease time to take over.
                let isYielding = state.isSteppingDown && state.holder == own.id && age < state.duration
                let isAllowed = !own.isStandby || state.confirmed == own.id || standby.mayTakeOver
                let refusal = self.migrationRefusal(in: state)
                if isFree, isAllowed, !isYielding, refusal == nil,
                    let lease = try await self.acquire(after: state, onEnd: onEnd)
                {
                    return lease
                }
                observe(refusal.map { .awaitingUpgrade(view, advice: $0.message) } ?? .following(view))
                if !isAllowed, standby.isPrimaryLost {
                    observe(.awaitingConfirmation)
                }
            } catch {
                guard error.mayPass || error.isRefusedLogin && (hasRestarted || hasReported) else {
                    throw error
                }
                self.latest.withLock { view in
                    view.storeProblem = error.message
                    view.leader = ContinuousClock.now - lastRead < self.duration ? view.leader : nil
                }
                standby.record(hasLeader: false, at: .now - origin)
                observe(.failed(error.message))
            }
            try await Task.sleep(for: self.interval)
        }
    }

    func migrationRefusal(in state: LeaseState) -> StoreError? {
        state.migrationRefusal(for: self.identity, store: self.table.database.name)
    }

    private func requireUniqueID(in state: LeaseState, after hasReported: Bool) throws(StoreError) {
        let id = self.identity.instance.id
        if hasReported, let place = state.places[id], place != self.identity.place {
            throw .invalid(
                "another daemon uses the instance id '\(id)'; give each its own with SELFHEAL_INSTANCE or "
                    + "'high_availability.instance'"
            )
        }
    }

    private func acquire(
        after state: LeaseState,
        onEnd: @escaping @Sendable (Lease.End) -> Void
    ) async throws(StoreError) -> Lease? {
        if state.schema < PostgresSchema.version {
            try await PostgresSchema.prepareLease(self.table.database)
        }
        let (own, start) = (self.identity.instance, ContinuousClock.now)
        if let etcd = self.etcd {
            let store = ContentDigest(of: (state.peerKey?.reveal() ?? "").utf8).short
            do {
                guard try await etcd.acquire(store: store, as: own.id) else {
                    return nil
                }
            } catch {
                throw StoreError(.unreachable, error.message)
            }
        }
        let acquired = try await self.table.acquire(
            after: state,
            as: self.identity,
            duration: self.duration,
            isLossless: self.configuration.hasLosslessPromotions
        )
        guard var grant = acquired else {
            await self.etcd?.release()
            return nil
        }
        if state.isHeld, !state.isSteppingDown, state.holder != own.id, state.place != self.identity.place {
            grant.failedLeader = state.instances.first { $0.id == state.holder }?.id
        }
        var view = state.view(of: own.id, isExpired: true)
        (view.leader, view.term) = (own, grant.term)
        return Lease(grant, requestedAt: start, view: view, in: self, onEnd: onEnd)
    }

    /// Renews both leases, and returns `nil` if one of them is gone.
    func renew() async throws(StoreError) -> LeaseState? {
        do {
            guard try await self.etcd?.renew() != false else {
                return nil
            }
        } catch {
            throw StoreError(.unreachable, error.message)
        }
        return try await self.table.renew(
            as: self.identity,
            digests: self.digests(),
            duration: self.duration,
            isDaemon: self.isDaemon
        )
    }
}

/// Measures on this machine's clock how long the lease has not been renewed, so that no two clocks are compared.
private struct LeaseTimer {
    private var seen: (revision: String, since: ContinuousClock.Instant)?

    mutating func age(of revision: String, at now: ContinuousClock.Instant) -> Duration {
        guard let seen, seen.revision == revision else {
            self.seen = (revision, now)
            return .zero
        }
        return now - seen.since
    }
}

extension StoreError {
    /// Whether the error can end without a change to the configuration, unlike a wrong password, database or grant.
    package var mayPass: Bool {
        switch self.code {
        case .unreachable, .writeFailed(.unreachable), .writeFailed(.fenced), .schemaTooOld: true
        case .rejected: !self.isRefusedLogin
        default: false
        }
    }

    /// Whether the database refuses the password, the role, its own name or a privilege.
    package var isRefusedLogin: Bool {
        guard case .rejected(let sqlState) = self.code else {
            return false
        }
        return ["28", "3D", "42"].contains(String(sqlState.prefix(2)))
    }
}
