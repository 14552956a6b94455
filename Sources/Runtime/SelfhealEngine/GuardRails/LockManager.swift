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
actor LockManager {
    private struct Conflict {
        let lock: PlanLock
        let holder: RunID

        func text(after wait: Milliseconds) -> String {
            "the lock '\(self.lock.name)' is still held\(wait == .zero ? "" : " after \(wait)") by run "
                + "\(self.holder); see 'selfheal show \(self.holder)'"
        }
    }

    /// The polling interval.
    ///
    /// The holder may end in another process.
    private static let pause = Milliseconds(200)
    /// The key under which all changes take turns.
    private static let turn: RunID = "locks"

    private let store: any Store
    private let clock: any WallClock
    /// Serializes lock operations, so that two runs never take the same lock, and none loses a lock that it has just
    /// taken over.
    private let turns = RunTurns()
    /// The runs that take their locks once their start is approved.
    private var asked: [RunID: [PlanLock]] = [:]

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
                return conflict.text(after: wait)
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
            return conflict.text(after: .zero)
        }
        self.asked[run] = nil
        return nil
    }

    /// Returns the reason that one of these locks is unavailable, or `nil`.
    func conflict(over locks: [PlanLock]) async throws -> String? {
        for lock in locks {
            if let holder = try await self.holder(of: lock) {
                return "run \(holder) holds the lock '\(lock.name)'; see 'selfheal show \(holder)'"
            }
        }
        return nil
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
        }
    }

    private func tryToTake(_ locks: [PlanLock], for run: RunID) async throws -> Conflict? {
        try await self.turns.takingTurn(in: Self.turn) {
            for lock in locks {
                if let holder = try await self.holder(of: lock), holder != run {
                    return Conflict(lock: lock, holder: holder)
                }
            }
            for lock in locks {
                try await self.store.set(StateKeys.holder(of: lock), to: run.text)
            }
            return nil
        }
    }

    private func holder(of lock: PlanLock) async throws -> RunID? {
        guard let text = try await self.store.value(for: StateKeys.holder(of: lock)) else {
            return nil
        }
        do throws(StoreError) {
            let summary = try await self.store.run(text).summary
            let isOver = summary.outcome != nil || summary.state == RunState.stopped.rawValue
            return isOver ? nil : RunID(text)
        } catch {
            if case .unknownRun = error.code {
                return nil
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
