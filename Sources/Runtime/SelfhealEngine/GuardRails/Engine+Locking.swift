// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Monitoring
import RunCore
import RunPlan
import RunVocabulary

/// When a run takes what it locks: before its first step, or when people have agreed that it begins.
extension Engine {
    /// A triggered run is started when nobody has the lock; whoever has taken it in the same moment is waited for at least so long.
    private static let leastWait = Milliseconds.minutes(10)
    /// What people have agreed to has no way back to not having begun.
    private static let longestWait = Milliseconds.minutes(365 * 24 * 60)

    /// - Returns: why the run must not begin, if it must not.
    func takeLocks(
        for binding: RunBinding,
        isNew: Bool,
        waits: @Sendable (Bool) -> Void
    ) async throws -> String? {
        guard !binding.plan.locks.isEmpty else {
            return nil
        }
        guard binding.plan.asksWhetherToBegin else {
            let least = binding.requestedBy == Self.watchName ? Self.leastWait : .zero
            return isNew ? try await self.locks.take(for: binding, waitingAtLeast: least, waits: waits) : nil
        }
        let machine = isNew ? nil : try await StoredRun(id: binding.run, store: self.store).machine()
        if machine?.isAskedWhetherToBegin ?? true {
            try await self.locks.leaveOpen(binding)
            return nil
        }
        // People may have agreed while no engine was there to take them.
        guard machine?.outcome == nil,
            try await self.locks.take(for: binding, waitingAtLeast: Self.longestWait, waits: waits) != nil
        else {
            return nil
        }
        throw CancellationError()
    }
}

extension RunMachine {
    /// Whether people have not answered yet if the run may begin.
    package var isAskedWhetherToBegin: Bool {
        let plan = self.binding.plan
        return self.outcome == nil && plan.asksWhetherToBegin
            && self.stepsUnderWay.map(\.text) == plan[Plan.main].states.prefix(1).map(\.step.text)
    }
}
