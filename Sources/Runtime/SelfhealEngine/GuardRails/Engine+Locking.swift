// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Monitoring
import RunCore
import RunPlan
import RunStorage
import RunVocabulary

/// Takes a run's locks before its first step, or once its start is approved.
extension Engine {
    /// The minimum lock wait of a triggered run.
    ///
    /// It starts only when the lock is free, but another run may take it at the same moment.
    private static let minLockWait = Milliseconds.minutes(10)
    /// The lock wait of an approved run, which can no longer be refused as never started.
    private static let maxWait = Milliseconds.minutes(365 * 24 * 60)

    /// Takes a run's locks, and returns the reason that it must not start, or `nil`.
    func takeLocks(
        for binding: RunBinding,
        isNew: Bool,
        waits: @Sendable (Bool) -> Void
    ) async throws -> String? {
        guard !binding.plan.locks.isEmpty else {
            return nil
        }
        if isNew, binding.isRequest, try await self.locks.isLeftToOtherRequest(binding) {
            return nil
        }
        guard binding.plan.hasEntryGate else {
            let least = binding.requestedBy == Self.daemonName ? Self.minLockWait : .zero
            return isNew ? try await self.locks.take(for: binding, waitingAtLeast: least, waits: waits) : nil
        }
        let journal = isNew ? nil : try await self.store.journal(of: binding.run, boundTo: binding)
        if journal?.awaitsStartApproval ?? true {
            try await self.locks.leaveOpen(binding)
            return nil
        }
        // The start may have been approved while no engine was running to take the locks.
        guard journal?.state.outcome == nil, journal?.difference == nil,
            try await self.locks.take(for: binding, waitingAtLeast: Self.maxWait, waits: waits) != nil
        else {
            return nil
        }
        throw CancellationError()
    }
}
