// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunCore
import RunPlan
import RunPorts
import RunStorage
import RunVocabulary

/// Decides which run may begin, where runbooks say what they lock.
///
/// A lock is kept in the store and belongs to a run from its first step until it has ended: also while the run rests without an engine,
/// because what it began may still be going on. A run that has ended blocks nobody, however it ended. A run whose journal is damaged
/// can never end and blocks nobody either: a person has been told. All locks of a run are taken at once, or none.
///
/// A run that begins with the question whether it may has done nothing until people agree, and locks nothing: a slow answer holds up nobody.
actor LockManager {
    private struct Conflict {
        let lock: PlanLock
        let holder: RunID

        func text(after wait: Milliseconds) -> String {
            "the lock '\(self.lock.name)' is still held\(wait == .zero ? "" : " after \(wait)") by run "
                + "\(self.holder); see 'selfheal show \(self.holder)'"
        }
    }

    /// Pause between two looks; a holder may end in another process than this.
    private static let pause = Duration.milliseconds(200)

    private let store: any Store
    private let now: @Sendable () -> Instant
    /// Runs that take their locks when people have agreed that they begin.
    private var asked: [RunID: [PlanLock]] = [:]

    init(store: any Store, now: @escaping @Sendable () -> Instant) {
        self.store = store
        self.now = now
    }

    /// Takes the locks of a run, and waits for each as long as its runbook says, or longer; `waits` hears when that begins and when it is over.
    ///
    /// - Returns: why the run must not begin, or nothing when the locks are its own.
    func take(
        for binding: RunBinding,
        waitingAtLeast least: Milliseconds = .zero,
        waits: @Sendable (Bool) -> Void = { _ in }
    ) async throws -> String? {
        let locks = binding.plan.locks
        guard !locks.isEmpty else {
            return nil
        }
        let start = self.now()
        var isShown = false
        while let conflict = try await self.tryToTake(locks, for: binding.run) {
            let wait = max(conflict.lock.wait, least)
            guard self.now() < start + wait, !Task.isCancelled else {
                return conflict.text(after: wait)
            }
            if !isShown {
                try await self.show(.waitingForLock, of: binding.run)
                waits(true)
                isShown = true
            }
            try? await Task.sleep(for: Self.pause, clock: .continuous)
        }
        if isShown {
            try await self.show(.running, of: binding.run)
            waits(false)
        }
        return nil
    }

    /// The run is asking whether it may begin; an earlier engine may have ended between taking its locks and writing the answer down.
    func leaveOpen(_ binding: RunBinding) async throws {
        try await self.giveBack(binding.plan.locks, of: binding.run)
        self.asked[binding.run] = binding.plan.locks
    }

    /// Takes the locks of a run that people are about to let begin; says why they must not yet, if somebody has them.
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

    /// Gives back what an ended run held.
    func giveBack(_ locks: [PlanLock], of run: RunID) async throws {
        self.asked[run] = nil
        guard !locks.isEmpty else {
            return
        }
        try await self.waitForTurn()
        defer { self.isBusy = false }
        for lock in locks where try await self.store.value(for: StateKeys.holder(of: lock)) == run.text {
            try await self.store.set(StateKeys.holder(of: lock), to: nil)
        }
    }

    /// Only one run is looked at at a time, so that no two take the same lock, and none loses what it has just taken over from one that has ended.
    private var isBusy = false

    private func waitForTurn() async throws {
        while self.isBusy {
            try await Task.sleep(for: .milliseconds(5), clock: .continuous)
        }
        self.isBusy = true
    }

    private func tryToTake(_ locks: [PlanLock], for run: RunID) async throws -> Conflict? {
        try await self.waitForTurn()
        defer { self.isBusy = false }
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
        let now = self.now().milliseconds
        let update = RunUpdate(run: run.text, state: state.rawValue, outcome: nil, updatedAt: now)
        try await self.store.append([], runUpdate: update)
    }
}
