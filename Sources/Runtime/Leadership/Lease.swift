// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import ControlAPI
import HostCommands
import PostgresStorage
package import RunStorage
import Synchronization

/// The right to act for a shared store, which renews itself until it ends.
///
/// It is valid by this machine's monotonic clock, counted from before each renewal request. The other instances count
/// from after they saw the renewal, so they wait longer than the holder acts.
package final class Lease: Sendable {
    package enum End: Hashable, Sendable, CustomStringConvertible {
        /// It could not be renewed in time, with the last error if there was one.
        case expired(String?)
        /// Another process has it, or the database was promoted.
        case revoked
        case steppedDown
        /// The holder has given it up.
        case released

        package var description: String {
            switch self {
            case .expired(let problem?): "the lease could not be renewed: \(problem)"
            case .expired(nil): "the lease was not renewed in time"
            case .revoked: "another instance has the lease, or the database was promoted"
            case .steppedDown: "an operator asked this instance to step down"
            case .released: "the lease was released"
            }
        }
    }

    private struct State {
        var validUntil: ContinuousClock.Instant
        var view: InstanceView
        /// Set before another instance can get the lease; from then on nothing is sent.
        var ending: End?
        var tasks: [Task<Void, Never>] = []
    }

    /// The part of the lease time in which the holder acts; the rest allows for clocks that run at different rates.
    private static let usablePart = 0.9

    package let grant: LeaseGrant
    private let election: Election
    private let onEnd: @Sendable (End) -> Void
    private let state: Mutex<State>

    /// `onEnd` must stop all actions before it returns, which a process does by exiting.
    init(
        _ grant: LeaseGrant,
        requestedAt start: ContinuousClock.Instant,
        view: InstanceView,
        in election: Election,
        onEnd: @escaping @Sendable (End) -> Void
    ) {
        (self.grant, self.election, self.onEnd) = (grant, election, onEnd)
        self.state = Mutex(State(validUntil: start + election.duration * Self.usablePart, view: view))
        let tasks = [Task { await self.keepRenewing() }, Task { await self.watchExpiry() }]
        self.state.withLock { $0.tasks = tasks }
    }

    package var view: InstanceView {
        self.state.withLock { $0.view }
    }

    /// Ends the lease if its time is over or it is being given up; call it immediately before anything is sent.
    ///
    /// After a pause of the process, a timer may fire later than the next command is sent.
    package func enforce() {
        let state = self.state.withLock { $0 }
        guard Fencing.isEnabled else {
            return
        }
        if let ending = state.ending {
            self.onEnd(ending)
        } else if ContinuousClock.now >= state.validUntil {
            self.onEnd(.expired(state.view.storeProblem))
        }
    }

    /// Does what ``enforce()`` does, but first lets a handover that has begun free the lease.
    package func enforceAfterHandover() async {
        if self.state.withLock({ $0.ending != nil }) {
            // The process normally ends during this wait.
            try? await Task.sleep(for: self.election.duration)
        }
        self.enforce()
    }

    /// Migrates the schema of ``grant``, unless an older daemon has started or the lease was lost since.
    package func migrateStore() async throws(StoreError) {
        let table = self.election.table
        if let refusal = self.election.migrationRefusal(in: try await table.read()) {
            throw refusal
        }
        try await PostgresSchema.migrate(table.database, from: self.grant.schema, term: self.grant.term)
    }

    /// Records that the work which ``grant`` asks for is durable.
    package func finishRecovery() async throws(StoreError) {
        try await self.election.table.finishRecovery(as: self.election.identity)
    }

    /// Stops all sending, and then lets another instance take over at once; if the store is unreachable, the lease expires instead.
    package func release() async {
        let tasks = self.state.withLock { state in
            state.ending = .released
            defer { state.tasks = [] }
            return state.tasks
        }
        for task in tasks {
            task.cancel()
        }
        await self.vacate()
    }

    private func stopActing(_ reason: End) {
        self.state.withLock { $0.ending = $0.ending ?? reason }
    }

    private func vacate() async {
        await self.election.etcd?.release()
        try? await self.election.table.release(as: self.election.identity)
    }

    private func end(_ reason: End) {
        if self.state.withLock({ $0.ending != .released }) {
            self.onEnd(reason)
        }
    }

    private func watchExpiry() async {
        while (try? await Task.sleep(until: self.state.withLock { $0.validUntil })) != nil {
            guard ContinuousClock.now < self.state.withLock({ $0.validUntil }) else {
                return self.end(.expired(self.view.storeProblem))
            }
        }
    }

    private func keepRenewing() async {
        let election = self.election
        while (try? await Task.sleep(for: election.interval)) != nil {
            let start = ContinuousClock.now
            do {
                guard let found = try await election.renew() else {
                    self.stopActing(.revoked)
                    await election.etcd?.release()
                    return self.end(.revoked)
                }
                guard !found.isSteppingDown else {
                    self.stopActing(.steppedDown)
                    await self.vacate()
                    return self.end(.steppedDown)
                }
                self.state.withLock { state in
                    state.validUntil = start + election.duration * Self.usablePart
                    state.view = found.view(of: election.identity.instance.id, isExpired: false)
                }
            } catch {
                self.state.withLock { $0.view.storeProblem = error.message }
            }
        }
    }
}
