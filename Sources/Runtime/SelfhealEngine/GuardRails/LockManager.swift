// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunCore
import RunExecutor
import RunPlan
import RunStorage
import RunVocabulary

/// Manages the locks that runbooks declare.
///
/// A lock is stored and belongs to a run from its first step until its end, even while no engine is running, because
/// its commands may still be running. An ended run holds no locks, and neither does a run with a corrupt journal, which
/// can never end and has been reported. A run takes all its locks atomically.
///
/// A run that waits for approval to start holds no locks, so a slow approver blocks no other run.
///
/// A lock that its holder has yielded is free only for runs with `sharing`. The stored holder stays until one of them takes
/// it, which tells the first run whether the cluster may have been changed.
actor LockManager {
    private struct Conflict {
        let lock: PlanLock
        let holder: RunID

        func text(after wait: Milliseconds, awaiting answer: AwaitedAnswer? = nil) -> String {
            "the lock '\(self.lock.name)' is still held\(wait == .zero ? "" : " after \(wait)") by run "
                + "\(self.holder)\(answer.map { ", which \($0.text)" } ?? "; see 'selfheal show \(self.holder)'")"
        }
    }

    /// The polling interval.
    ///
    /// The holder may end in another process.
    static let pause = Milliseconds(200)
    /// The key under which all changes take turns.
    private static let turn: RunID = "locks"

    private let store: any Store
    private let clock: any WallClock
    /// Serializes lock operations, so that two runs never take the same lock, and none loses a lock that it has just
    /// taken over.
    private let turns = RunTurns()
    /// The runs that take their locks once their start is approved.
    private var asked: [RunID: [PlanLock]] = [:]
    /// The requests that wait for their turn, in their order, each with the time at which it last tried.
    private var line: [(run: RunID, turns: Set<String>, triedAt: Instant)] = []
    /// The time after which a request that has stopped trying loses its place.
    private static let placeLifetime = Milliseconds.seconds(5)

    init(store: any Store, clock: any WallClock) {
        self.store = store
        self.clock = clock
    }

    /// Takes a run's locks, waiting at least as long as its runbook allows.
    ///
    /// `waits` is called when the wait starts and ends.
    ///
    /// - Returns: The reason that the run must not start, or `nil` if it holds the locks.
    func take(
        for binding: RunBinding,
        waitingAtLeast least: Milliseconds = .zero,
        waits: @Sendable (Bool) -> Void = { _ in }
    ) async throws -> String? {
        let locks = binding.clusterLocks
        guard !locks.isEmpty else {
            return nil
        }
        let start = self.clock.now
        var isShown = false
        while let conflict = try await self.tryToTake(locks, for: binding.run) {
            let wait = max(conflict.lock.wait, least)
            guard self.clock.now < start + wait, !Task.isCancelled else {
                return conflict.text(after: wait, awaiting: await self.store.answer(awaitedBy: conflict.holder))
            }
            if !isShown {
                try await self.show(.waitingForLock, of: binding.run)
                waits(true)
                isShown = true
            }
            await self.clock.sleep(for: Self.pause)
        }
        if isShown {
            try await self.show(.running, of: binding.run)
            waits(false)
        }
        return nil
    }

    /// Releases the locks of a run that waits for approval, because a previous engine may have crashed between taking
    /// them and journaling the vote.
    func leaveOpen(_ binding: RunBinding) async throws {
        let locks = binding.clusterLocks
        try await self.releaseLocks(locks, of: binding.run)
        self.asked[binding.run] = locks
    }

    /// Takes the locks of a run whose start is being approved, or returns the reason that they are unavailable.
    func begin(_ run: RunID) async throws -> String? {
        guard let locks = self.asked[run] else {
            return nil
        }
        if let conflict = try await self.tryToTake(locks, for: run) {
            return conflict.text(after: .zero, awaiting: await self.store.answer(awaitedBy: conflict.holder))
        }
        self.asked[run] = nil
        return nil
    }

    /// Takes the locks of a new request, unless another request of its runbook has one of them.
    ///
    /// - Returns: Whether that is so, in which case it gets them with its turn.
    func isLeftToOtherRequest(_ binding: RunBinding) async throws -> Bool {
        guard let conflict = try await self.tryToTake(binding.clusterLocks, for: binding.run) else {
            return false
        }
        return try await self.isRequest(conflict.holder, like: binding)
    }

    /// Gives a request its turn and its locks, or returns the reason that it must wait.
    ///
    /// Another request that holds one of the locks has not had its turn, and so has changed nothing.
    func takeTurn(for binding: RunBinding) async throws -> String? {
        try await self.turns.takingTurn(in: Self.turn) {
            let (turns, locks) = (binding.turnLocks, binding.clusterLocks)
            let ahead = await self.joinLine(binding.run, for: Set(turns.map(\.name)))
            for lock in turns {
                if let holder = try await self.rival(for: lock, of: binding.run) {
                    return "run \(holder) of the same runbook is making its changes first"
                }
            }
            for lock in locks {
                if let holder = try await self.rival(for: lock, of: binding.run),
                    try await !self.isRequest(holder, like: binding)
                {
                    return Conflict(lock: lock, holder: holder).text(after: .zero)
                }
            }
            if let ahead {
                return "run \(ahead) of the same runbook makes its changes first"
            }
            for lock in turns + locks {
                try await self.store.set(StateKeys.holder(of: lock), to: binding.run.text)
            }
            await self.leaveLine(binding.run)
            return nil
        }
    }

    /// Keeps a request's place, and returns a request before it that needs one of the same turns.
    private func joinLine(_ run: RunID, for turns: Set<String>) -> RunID? {
        let now = self.clock.now
        self.line.removeAll { $0.run != run && $0.triedAt + Self.placeLifetime < now }
        if let place = self.line.firstIndex(where: { $0.run == run }) {
            self.line[place].triedAt = now
        } else {
            self.line.append((run, turns, now))
        }
        return self.line.prefix { $0.run != run }.first { !$0.turns.isDisjoint(with: turns) }?.run
    }

    private func leaveLine(_ run: RunID) {
        self.line.removeAll { $0.run == run }
    }

    private func isRequest(_ run: RunID, like binding: RunBinding) async throws -> Bool {
        let other = try await self.store.binding(of: run)
        return other.isRequest && other.plan.runbook == binding.plan.runbook
    }

    /// Returns the reason that one of these locks is unavailable, or `nil`.
    func conflict(over locks: [PlanLock]) async throws -> String? {
        for lock in locks {
            if let holder = try await self.rival(for: lock, of: nil) {
                return "run \(holder) holds the lock '\(lock.name)'; see 'selfheal show \(holder)'"
            }
        }
        return nil
    }

    /// Describes what the locks of other runs would do to a new manual run now, and takes none.
    func forecast(for binding: RunBinding) async throws -> [(text: String, isWait: Bool)] {
        var found: [(text: String, isWait: Bool)] = []
        for lock in binding.clusterLocks {
            guard let holder = try await self.rival(for: lock, of: nil) else {
                continue
            }
            let other = try await self.store.run(holder.text).summary
            let text = "run \(holder) of '\(other.runbook)' by \(other.requestedBy) holds the lock '\(lock.name)'"
            if binding.isRequest, try await self.isRequest(holder, like: binding) {
                found.append(("\(text); the two requests would make their changes in turn", true))
            } else if lock.wait > .zero {
                found.append(("\(text); the run would wait up to \(lock.wait) for it, and then fail", true))
            } else {
                found.append((text, false))
            }
        }
        return found
    }

    /// Releases an ended run's locks.
    func releaseLocks(_ locks: [PlanLock], of run: RunID) async throws {
        self.asked[run] = nil
        guard !locks.isEmpty else {
            return
        }
        try await self.turns.takingTurn(in: Self.turn) {
            for lock in locks where try await self.store.value(for: StateKeys.holder(of: lock)) == run.text {
                try await self.store.set(StateKeys.holder(of: lock), to: nil)
            }
            for lock in locks where lock.sharing == .yields {
                try await self.updateYields(of: lock) { $0.runs.removeAll { $0 == run } }
            }
        }
    }

    /// Lets runs with `sharing` take those of the locks that the run holds.
    func yield(_ locks: [PlanLock], of run: RunID) async throws {
        try await self.turns.takingTurn(in: Self.turn) {
            for lock in locks where try await self.lastHolder(of: lock) == run {
                try await self.updateYields(of: lock) { yields in
                    yields.runs += yields.runs.contains(run) ? [] : [run]
                    yields.latest = run
                }
            }
        }
    }

    /// Takes back the locks that a run may have yielded, or returns the reason that its next change must wait.
    ///
    /// A takedown also waits for the runs that yielded before this one, because their nodes may not be back.
    func takeBack(_ locks: [PlanLock], for run: RunID, isTakedown: Bool, willRecheck: Bool) async throws -> String? {
        try await self.turns.takingTurn(in: Self.turn) {
            for lock in locks {
                let earlier = isTakedown ? Array(try await self.yields(of: lock).runs.prefix { $0 != run }) : []
                if let rival = try await self.rival(for: lock, of: run, including: earlier) {
                    return Conflict(lock: lock, holder: rival).text(after: .zero)
                }
                if !willRecheck, try await self.lastHolder(of: lock) != run {
                    return "another run has held the lock '\(lock.name)' in the meantime"
                }
            }
            for lock in locks {
                if willRecheck {
                    try await self.store.set(StateKeys.holder(of: lock), to: run.text)
                }
                try await self.updateYields(of: lock) { $0.latest = nil }
            }
            return nil
        }
    }

    private func tryToTake(_ locks: [PlanLock], for run: RunID) async throws -> Conflict? {
        try await self.turns.takingTurn(in: Self.turn) {
            var needed: [PlanLock] = []
            // A resumed run takes back what it has yielded only before its next change.
            for lock in locks where try await !self.yields(of: lock).runs.contains(run) {
                if let holder = try await self.rival(for: lock, of: run) {
                    return Conflict(lock: lock, holder: holder)
                }
                needed.append(lock)
            }
            for lock in needed {
                try await self.store.set(StateKeys.holder(of: lock), to: run.text)
            }
            return nil
        }
    }

    /// Returns an unfinished run that keeps `run` from taking a lock.
    private func rival(for lock: PlanLock, of run: RunID?, including others: [RunID] = []) async throws -> RunID? {
        let yields = try await self.yields(of: lock)
        var rivals = lock.sharing == nil ? yields.runs : others
        if let holder = try await self.lastHolder(of: lock), holder != yields.latest {
            rivals.insert(holder, at: 0)
        }
        for rival in rivals where rival != run {
            if try await self.isUnfinished(rival) {
                return rival
            }
        }
        return nil
    }

    private func lastHolder(of lock: PlanLock) async throws -> RunID? {
        try await self.store.value(for: StateKeys.holder(of: lock)).map { RunID($0) }
    }

    private func yields(of lock: PlanLock) async throws -> LockYields {
        try await self.store.value(for: StateKeys.yields(of: lock)) ?? LockYields()
    }

    private func updateYields(of lock: PlanLock, _ change: @Sendable (inout LockYields) -> Void) async throws {
        let stored = try await self.yields(of: lock)
        var yields = stored
        change(&yields)
        if yields != stored {
            try await self.store.set(StateKeys.yields(of: lock), to: yields.runs.isEmpty ? nil : yields)
        }
    }

    private func isUnfinished(_ run: RunID) async throws -> Bool {
        do throws(StoreError) {
            let summary = try await self.store.run(run.text).summary
            return summary.outcome == nil && summary.state != RunState.stopped.rawValue
        } catch {
            if case .unknownRun = error.code {
                return false
            }
            throw error
        }
    }

    private func show(_ state: RunState, of run: RunID) async throws {
        let now = self.clock.now.milliseconds
        let update = RunUpdate(run: run.text, state: state.rawValue, outcome: nil, updatedAt: now)
        try await self.store.append([], runUpdate: update, audit: [])
    }
}
